using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Asks the processor for memory that will soon be read, so that cache misses overlap. It is only a hint: nothing is read through the address, so an object that
/// the collector has just moved does no harm.
/// </summary>
internal static class Prefetch
{
    private const int LineBytes = 64;

    /// <summary>From the start of an array to its first element.</summary>
    private const int ArrayHeadBytes = 16;

    public static bool IsSupported => Sse.IsSupported;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Object(object target, int bytes) => Lines(Unsafe.As<object, nint>(ref target), bytes);

    /// <summary>So many bytes of an array from an element on, and the array's length.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Elements<T>(T[] array, int index, int bytes)
    {
        nint start = Unsafe.As<T[], nint>(ref array);
        Lines(start + ArrayHeadBytes - 1, 1);
        Lines(start + ArrayHeadBytes + ((nint)index * Unsafe.SizeOf<T>()), bytes);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static unsafe void Lines(nint address, int bytes)
    {
        if (!Sse.IsSupported) return;
        for (int offset = 0; offset < bytes; offset += LineBytes) Sse.Prefetch0((void*)(address + offset));
        Sse.Prefetch0((void*)(address + bytes - 1));
    }
}
