namespace DEngine.Protocol.Log;

/// <summary>
/// Copies short log payloads into shared arrays (slabs). An entry lives until a snapshot covers it, and if each had its own array, the garbage collector would
/// move that array twice in that time. A slab is never reused: the collector frees it together with its last entry. Not thread-safe.
/// </summary>
internal sealed class PayloadSlabs
{
    /// <summary>A payload of at least this length gets its own array, in which the store can leave a large value.</summary>
    public const int OwnArrayBytesMin = 2 << 10;

    /// <summary>Slabs grow up to this size, which is below the threshold of the large object heap.</summary>
    private const int SlabBytesMax = 64 << 10;

    private byte[] _slab = [];
    private int _used;

    /// <summary>
    /// Whether full-size slabs are allocated on the pinned heap, where the collector never copies them. That halves the pauses of a busy leader.
    /// </summary>
    public bool IsPinned { get; set; }

    /// <returns>A copy that never changes.</returns>
    public ReadOnlyMemory<byte> Copy(ReadOnlySpan<byte> payload)
    {
        if (payload.Length is 0 or >= OwnArrayBytesMin) return payload.ToArray();
        if (payload.Length > _slab.Length - _used) (_slab, _used) = (Allocate(Math.Clamp(2 * _slab.Length, payload.Length, SlabBytesMax)), 0);
        payload.CopyTo(_slab.AsSpan(_used));
        _used += payload.Length;
        return _slab.AsMemory(_used - payload.Length, payload.Length);
    }

    private byte[] Allocate(int bytes) => GC.AllocateUninitializedArray<byte>(bytes, pinned: IsPinned && bytes == SlabBytesMax);
}
