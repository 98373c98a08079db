namespace DEngine.Core.Memory;

/// <summary>What a part of the store takes. The overheads are those of a 64-bit process.</summary>
/// <param name="IndexBytes">Keys, leases and the objects around them, which are always in memory.</param>
/// <param name="ValueBytes">Values, which may lie on a disk.</param>
internal readonly record struct StoreSize(long IndexBytes, long ValueBytes)
{
    /// <summary>A record, its array, what that keeps of a log entry, and its share of the tree.</summary>
    public const int KeyOverheadBytes = 176;

    /// <summary>A lease, and its places among the ids and the deadlines.</summary>
    public const int LeaseBytes = 256;

    /// <summary>Beside a second copy of the key, in its lease's set.</summary>
    public const int AttachmentOverheadBytes = 80;

    public static StoreSize operator +(StoreSize left, StoreSize right) => new(left.IndexBytes + right.IndexBytes, left.ValueBytes + right.ValueBytes);

    public static StoreSize operator -(StoreSize left, StoreSize right) => new(left.IndexBytes - right.IndexBytes, left.ValueBytes - right.ValueBytes);
}
