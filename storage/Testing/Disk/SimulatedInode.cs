using System.Runtime.InteropServices;
using DEngine.Protocol.Primitives;

namespace DEngine.Testing.Disk;

/// <summary>
/// A file of a <see cref="SimulatedDisk"/>, whatever its names: what the platter holds, what the operating system shows, and the operations
/// between the two. The platter plus all pending operations is what is shown, but for what a failed sync has lost.
/// </summary>
internal sealed class SimulatedInode(string name)
{
    public const int SectorBytes = 512;

    /// <summary>So many operations that wait are looked at together: a file that is written in one place only would keep all it ever said.</summary>
    private const int RewritesKeptMax = 256;

    private readonly FileImage _durable = new();
    private readonly FileImage _shown = new();
    private readonly List<Pending> _pending = [];
    private byte[] _pendingBytes = [];
    private int _pendingBytesUsed;
    private long _durableLength;
    private bool _lostBySync;

    /// <summary>The name it was last known under; for faults and reports.</summary>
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

    /// <summary>Whether the platter has what is shown. It may still have damage whose repair is not synced, for that loses nothing that was there.</summary>
    public bool IsOnPlatter()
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

        // Zeros at the end are not kept: room is made of them, and small records are padded with them.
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

    /// <summary>A failed sync: the pages stay readable and count as clean, but they never reach the platter.</summary>
    public void LosePending()
    {
        _lostBySync |= _pending.Count > 0;
        ForgetPending();
    }

    /// <summary>What a failed sync has left in memory only is not shown any more; what was written since still is.</summary>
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
            // Sectors are the file's, not the write's: a write in the middle of one shares it with its neighbours.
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
    /// Where all that waits was written to one place, the first half of it goes: that any of it would outlast so many later writes at a power loss is as good
    /// as impossible.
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

    /// <param name="Offset">Where; the new length for <see cref="Cut"/>.</param>
    /// <param name="Length">Bytes.</param>
    /// <param name="Bytes">Where its bytes are kept; or <see cref="Cut"/>.</param>
    /// <param name="Kept">How many are: behind them there are zeros.</param>
    private readonly record struct Pending(long Offset, int Length, int Bytes, int Kept)
    {
        public const int Cut = -1;
    }
}
