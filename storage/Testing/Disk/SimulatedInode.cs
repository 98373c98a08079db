using System.Runtime.InteropServices;
using DEngine.Protocol.Primitives;

namespace DEngine.Testing.Disk;

/// <summary>
/// A file of a <see cref="SimulatedDisk"/>, independent of its names. It tracks the durable content, the content that the operating system shows, and the
/// unsynced operations that separate the two. The visible content is the durable content plus all pending operations, plus any writes that a failed sync left
/// only in the cache.
/// </summary>
internal sealed class SimulatedInode(string name)
{
    public const int SectorBytes = 512;

    /// <summary>
    /// The number of pending operations at which old rewrites are discarded. Otherwise, a file that is always written at the same offset would keep every
    /// unsynced write.
    /// </summary>
    private const int RewritesKeptMax = 256;

    private readonly FileImage _durable = new();
    private readonly FileImage _shown = new();
    private readonly List<Pending> _pending = [];
    private byte[] _pendingBytes = [];
    private int _pendingBytesUsed;
    private long _durableLength;
    private bool _lostBySync;

    /// <summary>The file's most recent name, which is used for faults and reports.</summary>
    public string Name { get; set; } = name;

    public long Length { get; private set; }

    public bool HasUnsynced => _pending.Count > 0 || _lostBySync;

    public bool HasPending => _pending.Count > 0;

    public IReadOnlyDictionary<long, byte> Flips => _shown.Flips;

    public int Read(long offset, Span<byte> buffer)
    {
        int count = (int)Math.Clamp(Length - offset, 0, buffer.Length);
        _shown.Read(offset, buffer[..count]);
        return count;
    }

    /// <summary>
    /// Returns true if the durable content equals the visible content. Durable corruption whose repair is not synced yet is ignored, because losing that repair
    /// loses no data that was on the disk.
    /// </summary>
    public bool IsDurable()
    {
        if (!HasUnsynced) return true;
        if (_durableLength != Length) return false;
        (byte[] durable, byte[] shown) = (new byte[Length], new byte[Length]);
        _durable.Read(0, durable);
        _shown.Read(0, shown);
        foreach (long at in _durable.Flips.Keys.Where(at => at < Length)) durable[at] = shown[at];
        return durable.AsSpan().SequenceEqual(shown);
    }

    public void Write(long offset, ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty) return;

        // Trailing zeros are not stored, because preallocated space consists of zeros and small records are padded with them.
        ReadOnlySpan<byte> kept = bytes[..(bytes.LastIndexOfAnyExcept((byte)0) + 1)];
        if (_pending.Count == RewritesKeptMax) ForgetOldRewrites();
        _pending.Add(new Pending(offset, bytes.Length, Keep(kept), kept.Length));
        _shown.Write(offset, kept, bytes.Length);
        Length = Math.Max(Length, offset + bytes.Length);
    }

    public void SetLength(long length)
    {
        _pending.Add(new Pending(length, 0, Pending.Cut, 0));
        if (length < Length) _shown.Zero(length, Length - length);
        Length = length;
    }

    public void Sync()
    {
        foreach (Pending operation in _pending) ApplyDurably(operation, 0, operation.Length);
        ForgetPending();
    }

    /// <summary>Simulates a failed sync. The pages stay readable and count as clean, but they never reach the disk.</summary>
    public void LosePending()
    {
        _lostBySync |= _pending.Count > 0;
        ForgetPending();
    }

    /// <summary>Discards the data that a failed sync left only in the cache. Later writes stay visible.</summary>
    public void DropUnwritten()
    {
        if (!_lostBySync) return;
        _lostBySync = false;
        _shown.CopyFrom(_durable);
        Length = _durableLength;
        foreach (Pending operation in _pending)
        {
            if (operation.Bytes == Pending.Cut)
            {
                if (operation.Offset < Length) _shown.Zero(operation.Offset, Length - operation.Offset);
                Length = operation.Offset;
                continue;
            }

            _shown.Write(operation.Offset, _pendingBytes.AsSpan(operation.Bytes, operation.Kept), operation.Length);
            Length = Math.Max(Length, operation.Offset + operation.Length);
        }
    }

    public void PowerLoss(ref DeterministicRandom random, in PowerLossPolicy policy)
    {
        if (!HasUnsynced) return;
        foreach (Pending operation in _pending)
        {
            double roll = random.NextDouble();
            if (roll < policy.KeepWrite) ApplyDurably(operation, 0, operation.Length);
            else if (roll < policy.KeepWrite + policy.TearWrite) Tear(operation, ref random);
        }
        ForgetPending();
        _lostBySync = false;
        _shown.CopyFrom(_durable);
        Length = _durableLength;
    }

    public void FlipBit(long offset, int bit)
    {
        _durable.Flip(offset, bit);
        _shown.Flip(offset, bit);
    }

    public SimulatedInode Copy()
    {
        var copy = new SimulatedInode(Name)
        {
            Length = Length,
            _durableLength = _durableLength,
            _lostBySync = _lostBySync,
            _pendingBytes = _pendingBytes.AsSpan(0, _pendingBytesUsed).ToArray(),
            _pendingBytesUsed = _pendingBytesUsed,
        };
        copy._durable.CopyFrom(_durable);
        copy._shown.CopyFrom(_shown);
        copy._pending.AddRange(_pending);
        return copy;
    }

    private void Tear(Pending operation, ref DeterministicRandom random)
    {
        for (int start = 0; start < operation.Length;)
        {
            // Sectors are aligned to the file, not to the write. A write that starts in the middle of a sector shares it with neighboring data.
            int end = (int)Math.Min(operation.Length, ((operation.Offset + start) / SectorBytes + 1) * SectorBytes - operation.Offset);
            if (random.Chance(0.5)) ApplyDurably(operation, start, end - start);
            start = end;
        }
    }

    private void ApplyDurably(in Pending operation, int start, int length)
    {
        if (operation.Bytes == Pending.Cut)
        {
            if (operation.Offset < _durableLength) _durable.Zero(operation.Offset, _durableLength - operation.Offset);
            _durableLength = operation.Offset;
            return;
        }
        long offset = operation.Offset + start;
        int kept = Math.Clamp(operation.Kept - start, 0, length);
        _durable.Write(offset, _pendingBytes.AsSpan(operation.Bytes + Math.Min(start, operation.Kept), kept), length);
        _durableLength = Math.Max(_durableLength, offset + length);
    }

    private int Keep(ReadOnlySpan<byte> bytes)
    {
        int start = _pendingBytesUsed;
        int needed = start + bytes.Length;
        if (needed > _pendingBytes.Length) Array.Resize(ref _pendingBytes, Math.Max(needed, _pendingBytes.Length * 2));
        bytes.CopyTo(_pendingBytes.AsSpan(start));
        _pendingBytesUsed += bytes.Length;
        return start;
    }

    /// <summary>
    /// Discards the older half of the pending writes if all of them cover the same range. It is practically impossible that a power loss would keep one of them
    /// and lose all the later ones.
    /// </summary>
    private void ForgetOldRewrites()
    {
        Pending last = _pending[^1];
        if (!_pending.TrueForAll(write => write.Offset == last.Offset && write.Length == last.Length && write.Bytes != Pending.Cut)) return;
        _pending.RemoveRange(0, RewritesKeptMax / 2);
        int forgotten = _pending[0].Bytes;
        _pendingBytes.AsSpan(forgotten, _pendingBytesUsed - forgotten).CopyTo(_pendingBytes);
        _pendingBytesUsed -= forgotten;
        foreach (ref Pending write in CollectionsMarshal.AsSpan(_pending)) write = write with { Bytes = write.Bytes - forgotten };
    }

    private void ForgetPending()
    {
        _pending.Clear();
        _pendingBytesUsed = 0;
    }

    /// <param name="Offset">The offset of the write, or the new file length for <see cref="Cut"/>.</param>
    /// <param name="Length">The length of the write, in bytes.</param>
    /// <param name="Bytes">The position of the write's bytes in the pending buffer, or <see cref="Cut"/> for a length change.</param>
    /// <param name="Kept">The number of bytes that are stored in the buffer. The rest of the write is zeros.</param>
    private readonly record struct Pending(long Offset, int Length, int Bytes, int Kept)
    {
        public const int Cut = -1;
    }
}
