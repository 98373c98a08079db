using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Asks the processor for memory that will soon be read, so that cache misses overlap. It is only a hint: nothing is read through the address, so a null or
/// an object that the collector has just moved does no harm.
/// </summary>
internal static class Prefetch
{
    private const int LineBytes = 64, WordShift = 3;

    /// <summary>The processor follows a longer run by itself.</summary>
    private const int RunBytesMax = 512;

    public static bool IsSupported => Sse.IsSupported;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Object(object? target, int bytes) => Lines(Unsafe.As<object?, nint>(ref target), bytes);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Array(byte[] array, int length) => Object(array, Math.Min(length, RunBytesMax) + LineBytes);

    /// <summary>In words. It holds until the collector moves one of the two, and keeps neither alive.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int Distance(object from, object to) => (int)((Unsafe.As<object, nint>(ref to) - Unsafe.As<object, nint>(ref from)) >> WordShift);

    /// <summary>What lay at a <see cref="Distance"/> from an object.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Beside(object from, int distance, int bytes) => Lines(Unsafe.As<object, nint>(ref from) + ((nint)distance << WordShift), bytes);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static unsafe void Lines(nint address, int bytes)
    {
        if (!Sse.IsSupported) return;
        for (int offset = 0; offset < bytes; offset += LineBytes) Sse.Prefetch0((void*)(address + offset));
        Sse.Prefetch0((void*)(address + bytes - 1));
    }
}
