using System.Buffers.Binary;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Migration;

namespace DEngine.Storage.Snapshots;

/// <summary>Receives each chunk of a snapshot, in order.</summary>
internal delegate void SnapshotChunkReader(in SnapshotChunkFound chunk, ReadOnlySpan<byte> payload);

/// <summary>
/// Verifies a snapshot as a stream of pieces of any size, while it is written to a file or read from one. Verification continues after a chunk with a wrong
/// checksum, as long as the start of the next chunk can be determined. Use it from one thread at a time.
/// </summary>
/// <param name="onChunk">Called for each chunk, whether it is intact or not. The payload is valid only during the call.</param>
internal sealed class SnapshotVerifier(SnapshotChunkReader? onChunk = null)
{
    private readonly List<string> _corruption = [];
    private byte[] _pending = new byte[4 << 10];
    private int _count;
    private uint _checksum;
    private bool _isLost;

    /// <summary>
    /// Gets the position of the last entry that the snapshot includes. It is the origin until the header has been read, and if the header is corrupted.
    /// </summary>
    public LogPosition Last { get; private set; }

    /// <summary>Gets the number of header and chunk bytes that have been checked.</summary>
    public long Bytes { get; private set; }

    /// <summary>Gets the number of chunks so far, including the end marker.</summary>
    public long Chunks { get; private set; }

    /// <summary>Gets a value that indicates whether the end has been read and no corruption was found. It is set by <see cref="Complete"/>.</summary>
    public bool IsWhole { get; private set; }

    /// <summary>Gets descriptions of the corruption that was found, with offsets. The list is final after <see cref="Complete"/>.</summary>
    public IReadOnlyList<string> Damage => _corruption;

    /// <summary>Gets the ID of the snapshot. It is meaningful only if <see cref="IsWhole"/> is true.</summary>
    public SnapshotId Id => new(Last, Math.Max(1, Bytes), _checksum);

    /// <summary>Whether the snapshot has format 1. Its chunks are framed in the same way, and <see cref="OldContent"/> translates them.</summary>
    internal bool IsOld { get; private set; }

    private bool HasEnded { get; set; }

    /// <summary>Verifies the next bytes of the snapshot.</summary>
    /// <exception cref="InvalidDataException">The snapshot is intact, but has a format that this version does not support.</exception>
    public void Add(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty && !_isLost)
        {
            if (HasEnded)
            {
                TakeTrailer(bytes);
                return;
            }

            int taken = Math.Min(Wanted() - _count, bytes.Length);
            if (_pending.Length < _count + taken) Array.Resize(ref _pending, Math.Max(_count + taken, Math.Min(Wanted(), _pending.Length * 2)));
            bytes[..taken].CopyTo(_pending.AsSpan(_count));
            _count += taken;
            bytes = bytes[taken..];
            if (HasBadLength())
                StopWithCorruption($"The chunk at offset {Bytes} has an invalid length ({SnapshotFormat.LengthOf(_pending)} bytes), so the rest is unreadable");
            else if (_count == Wanted()) Take();
        }
    }

    /// <summary>Completes the verification. Call it after the last bytes have been added.</summary>
    public void Complete()
    {
        if (_isLost) return;
        if (Last == LogPosition.Origin) StopWithCorruption("The file is not a DEngine snapshot: it does not start with a snapshot header (ENGSNAP1)");
        else if (!HasEnded) StopWithCorruption($"The snapshot is truncated: it ends {_count} bytes after offset {Bytes}");
        else if (_count > 0 && !EtcdTrailer.Is(_pending.AsSpan(0, _count), Bytes)) ReportTrailingData();
        IsWhole = _corruption.Count == 0;
    }

    /// <summary>Returns the length of the header or chunk that is being read, as far as it is known yet.</summary>
    private int Wanted()
    {
        if (Last == LogPosition.Origin) return SnapshotFormat.HeaderBytes;
        return _count < SnapshotFormat.ChunkHeaderBytes ? SnapshotFormat.ChunkHeaderBytes : SnapshotFormat.ChunkHeaderBytes + SnapshotFormat.LengthOf(_pending);
    }

    private bool HasBadLength() =>
        Last != LogPosition.Origin && _count == SnapshotFormat.ChunkHeaderBytes && SnapshotFormat.LengthOf(_pending) is (< 0 or > SnapshotFormat.ChunkBytesMax);

    private void Take()
    {
        if (Last == LogPosition.Origin) TakeHeader();
        else TakeChunk();
    }

    private void TakeHeader()
    {
        ReadOnlySpan<byte> header = _pending.AsSpan(0, _count);
        IsOld = OldSnapshot.TryReadHeader(header, out LogPosition last, out _checksum);
        if (!(IsOld || SnapshotFormat.TryReadHeader(header, out last, out _checksum)) || last == LogPosition.Origin)
        {
            StopWithCorruption("The file is not a DEngine snapshot: it does not start with a snapshot header (ENGSNAP1)");
            return;
        }

        Last = last;
        Bytes = _count;
        _count = 0;
    }

    private void TakeChunk()
    {
        ReadOnlySpan<byte> chunk = _pending.AsSpan(0, _count);
        ReadOnlySpan<byte> payload = chunk[SnapshotFormat.ChunkHeaderBytes..];
        SnapshotSection section = SnapshotFormat.SectionOf(chunk);
        uint stored = SnapshotFormat.ChecksumIn(chunk);
        var found = new SnapshotChunkFound(Bytes, section, payload.Length, stored, SnapshotFormat.ChecksumOf(chunk, _checksum) == stored);
        if (!found.IsSound)
            _corruption.Add($"The chunk at offset {Bytes} ({section.ToString().ToLowerInvariant()}, {payload.Length} bytes) has a checksum mismatch");
        onChunk?.Invoke(found, payload);
        if (section == SnapshotSection.End && found.IsSound)
        {
            HasEnded = true;
            long announced = payload.Length == sizeof(long) ? BinaryPrimitives.ReadInt64LittleEndian(payload) : -1;
            if (announced != Chunks) _corruption.Add($"The snapshot's end marker specifies {announced} chunks, but there are {Chunks}");
        }

        // The next chunk's checksum is chained from the stored checksum, even if this chunk's payload is corrupted.
        _checksum = stored;
        Chunks++;
        Bytes += _count;
        _count = 0;
    }

    private void TakeTrailer(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length > EtcdTrailer.LengthAfter(Bytes) - _count)
        {
            ReportTrailingData();
            return;
        }

        bytes.CopyTo(_pending.AsSpan(_count));
        _count += bytes.Length;
    }

    private void ReportTrailingData() => StopWithCorruption($"Unexpected data follows the end of the snapshot, at offset {Bytes}");

    private void StopWithCorruption(string why)
    {
        _corruption.Add(why);
        _isLost = true;
    }
}

/// <summary>Describes a chunk that was found in a snapshot.</summary>
/// <param name="Offset">The offset at which the chunk begins.</param>
/// <param name="Section">The section that the chunk belongs to.</param>
/// <param name="Length">The length of the payload, in bytes.</param>
/// <param name="Checksum">The checksum that is stored in the chunk.</param>
/// <param name="IsSound">True if the stored checksum matches the chunk's content.</param>
internal readonly record struct SnapshotChunkFound(long Offset, SnapshotSection Section, int Length, uint Checksum, bool IsSound);
