using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Prefetches memory that will soon be read, so that cache misses overlap. A prefetch is only a hint and never dereferences the address, so it is harmless if
/// the garbage collector has just moved the object.
/// </summary>
internal static class Prefetch
{
    private const int LineBytes = 64;

    /// <summary>The offset of an array's first element from the start of the array object.</summary>
    private const int ArrayHeadBytes = 16;

    public static bool IsSupported => Sse.IsSupported;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Object(object target, int bytes) => Lines(Unsafe.As<object, nint>(ref target), bytes);

    /// <summary>Prefetches an array's length, and the given number of bytes starting at an element.</summary>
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
