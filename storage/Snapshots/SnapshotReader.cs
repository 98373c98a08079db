using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal;

namespace DEngine.Storage.Snapshots;

/// <summary>Reads a snapshot file sequentially, and stops at the first corruption.</summary>
internal sealed class SnapshotReader
{
    private IDiskFile _file;
    private readonly long _length;
    private readonly List<(long Offset, byte Value)> _repairs = [];
    private readonly bool _mayRepair;
    private byte[] _chunk = new byte[4 << 10];

    /// <summary>Creates a reader that has not read anything yet. See <see cref="Rewind"/>.</summary>
    public SnapshotReader(IDiskFile file, bool mayRepair)
    {
        _mayRepair = mayRepair;
        _file = file;
        _length = file.Length;
    }

    /// <summary>The position of the snapshot's last entry, or the origin if the header is corrupted.</summary>
    public LogPosition Last { get; private set; }

    /// <summary>The feature level in the snapshot's header.</summary>
    public FeatureLevel Level { get; private set; }

    /// <summary>The offsets of the bytes that had a flipped bit, with their original values.</summary>
    public IReadOnlyList<(long Offset, byte Value)> Repairs => _repairs;

    /// <summary>Whether part of the state has had a repair that can be trusted only if the state's digest matches.</summary>
    public bool NeedsDigest { get; private set; }

    /// <summary>The offset before which all bytes have been verified.</summary>
    public long VerifiedBytes { get; private set; }

    /// <summary>The checksum of the last chunk that was read. Checksums are chained, so it covers everything read so far.</summary>
    public uint Checksum { get; private set; }

    /// <summary>Whether the end of the snapshot has been read.</summary>
    public bool IsComplete { get; private set; }

    public SnapshotMark Mark => new(VerifiedBytes, Checksum, Chunks, IsComplete);

    private long Chunks { get; set; }

    /// <param name="file">The snapshot file, which the reader does not modify.</param>
    /// <param name="mayRepair">
    /// True to correct chunks that have a single flipped bit. <see cref="Repairs"/> lists the bytes that should be written back.
    /// </param>
    /// <exception cref="InvalidDataException">The snapshot has another format version.</exception>
    public static SnapshotReader Open(IDiskFile file, bool mayRepair = false)
    {
        var reader = new SnapshotReader(file, mayRepair);
        reader.Rewind();
        return reader;
    }

    /// <summary>Returns true if the reader has read exactly this snapshot, to its end.</summary>
    public bool Is(SnapshotId snapshot) => IsComplete && Last == snapshot.Last && Checksum == snapshot.Checksum && VerifiedBytes == snapshot.Bytes;

    /// <summary>Continues with another handle to the same file.</summary>
    internal void Reopen(IDiskFile file) => _file = file;

    /// <summary>Restarts at the beginning of the file, and forgets everything that was verified before.</summary>
    /// <exception cref="InvalidDataException">The snapshot has another format version.</exception>
    public void Rewind()
    {
        // Read before resetting the state, so that a failed read does not make the header look corrupted.
        Span<byte> header = stackalloc byte[SnapshotFormat.HeaderBytes];
        int count = _file.Read(0, header);
        (Last, VerifiedBytes, Checksum, IsComplete, Chunks, NeedsDigest) = (LogPosition.Origin, 0, 0, false, 0, false);
        _repairs.Clear();
        int flipped = -1;
        if (!SnapshotFormat.TryReadHeader(header[..count], out LogPosition last, out uint checksum)
            && !(_mayRepair && SnapshotRepair.TryRepairHeader(header[..count], out last, out checksum, out flipped))) return;
        (Last, VerifiedBytes, Checksum) = (last, SnapshotFormat.HeaderBytes, checksum);
        Level = SnapshotFormat.LevelIn(header);
        if (flipped >= 0) _repairs.Add((flipped, header[flipped]));
    }

    /// <summary>Continues from where another reader of the same file stopped, unless the header has since become corrupted.</summary>
    public void ResumeFrom(SnapshotMark mark)
    {
        if (VerifiedBytes > 0) (VerifiedBytes, Checksum, Chunks, IsComplete) = mark;
    }

    /// <summary>Reads the next chunk, unless it is the end marker.</summary>
    /// <param name="section">The section that the chunk belongs to.</param>
    /// <param name="payload">The chunk's payload, which is valid until the next call.</param>
    /// <returns>False if the end has been read, or the next chunk is corrupted or incomplete.</returns>
    public bool TryRead(out SnapshotSection section, out ReadOnlySpan<byte> payload)
    {
        section = default;
        payload = default;
        if (VerifiedBytes == 0 || IsComplete || !TryReadChunk(out int length)) return false;
        ReadOnlySpan<byte> chunk = _chunk.AsSpan(0, length);
        section = SnapshotFormat.SectionOf(chunk);
        payload = chunk[SnapshotFormat.ChunkHeaderBytes..];
        if (section == SnapshotSection.End)
        {
            bool counts = payload.Length == sizeof(long) && BitConverter.ToInt64(payload) == Chunks;
            if (!counts) return false;
            IsComplete = true;
        }

        VerifiedBytes += length;
        Checksum = SnapshotFormat.ChecksumIn(chunk);
        Chunks++;
        return !IsComplete;
    }

    private bool TryReadChunk(out int length)
    {
        length = 0;
        if (_file.Read(VerifiedBytes, _chunk.AsSpan(0, SnapshotFormat.ChunkHeaderBytes)) < SnapshotFormat.ChunkHeaderBytes) return false;
        int stated = SnapshotFormat.LengthOf(_chunk);
        if (TryReadChunk(stated, out length))
        {
            uint difference = SnapshotFormat.ChecksumOf(_chunk.AsSpan(0, length), Checksum) ^ SnapshotFormat.ChecksumIn(_chunk);
            if (difference == 0) return true;
            if (_mayRepair && SnapshotRepair.FindFlippedBit(length, difference) is >= 0 and long flip) return TryRepair(flip, length);
        }

        // The flipped bit may be in the length field itself. With the correct length, the checksum matches.
        for (int bit = 0; _mayRepair && bit < 32; bit++)
        {
            if (!TryReadChunk(stated ^ (1 << bit), out length)) continue;
            _chunk[bit / 8] ^= (byte)(1 << (bit % 8));
            if (SnapshotFormat.ChecksumOf(_chunk.AsSpan(0, length), Checksum) != SnapshotFormat.ChecksumIn(_chunk)) continue;
            return TryRepair(bit, length, isDone: true);
        }

        return false;
    }

    private bool TryReadChunk(int payload, out int length)
    {
        length = 0;
        if (payload is < 0 or > SnapshotFormat.ChunkBytesMax || VerifiedBytes + SnapshotFormat.ChunkHeaderBytes + payload > _length) return false;
        length = SnapshotFormat.ChunkHeaderBytes + payload;
        if (length > _chunk.Length) Array.Resize(ref _chunk, Math.Max(length, _chunk.Length * 2));
        return _file.Read(VerifiedBytes, _chunk.AsSpan(0, length)) == length;
    }

    /// <summary>
    /// Repairs a flipped bit in the current chunk. Other corruption in a long chunk too often looks like a single flipped bit (docs/internals/repair.md), so a
    /// long chunk is repaired only in the state section, where a digest verifies the result.
    /// </summary>
    private bool TryRepair(long flip, int length, bool isDone = false)
    {
        int at = (int)(flip / 8);
        if (!isDone) _chunk[at] ^= (byte)(1 << (int)(flip % 8));
        bool isLong = length > WriteAheadLogOptions.MendBytesMaxDefault;
        if (isLong && SnapshotFormat.SectionOf(_chunk) != SnapshotSection.State) return false;

        // An application's state machine need not keep a digest that would show a wrong repair.
        if (isLong && MachineName.Of(_chunk.AsSpan(SnapshotFormat.ChunkHeaderBytes)) is not null) return false;
        NeedsDigest |= isLong;
        _repairs.Add((VerifiedBytes + at, _chunk[at]));
        return true;
    }
}
