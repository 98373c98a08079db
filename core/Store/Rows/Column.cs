using System.Runtime.CompilerServices;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Resizes the arrays of a slab. A reader may use either the old array or the new one, because both hold all published data at the same positions.
/// </summary>
internal static class Column
{
    /// <summary>An array is trimmed only if its unused part exceeds its length divided by this number.</summary>
    private const int UnusedDivisor = 16;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Reserve<T>(ref T[] array, int length)
    {
        if (length > array.Length) Resize(ref array, Math.Max(length, array.Length + (array.Length / 2)));
    }

    public static void Trim<T>(ref T[] array, int length)
    {
        if (array.Length - length > array.Length / UnusedDivisor) Resize(ref array, length);
    }

    private static void Resize<T>(ref T[] array, int length)
    {
        var resized = new T[length];
        array.AsSpan(0, Math.Min(length, array.Length)).CopyTo(resized);
        Volatile.Write(ref array, resized);
    }
}
