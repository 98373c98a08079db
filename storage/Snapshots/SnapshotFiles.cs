using System.Buffers.Binary;
using DEngine.Core.DiskSpace;
using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal.Recovery;

namespace DEngine.Storage.Snapshots;

/// <summary>
/// Stores snapshots as files on an <see cref="IDisk"/>, next to the log's files (docs/internals/snapshot-format.md). A file gets the suffix .snap only after it
/// is complete and synced (K5). Use it from one thread at a time. On a <see cref="RealDisk"/>, another thread may use the log in the same directory
/// concurrently.
/// </summary>
internal sealed partial class SnapshotFiles : ISnapshotStorage, ISetAsideSnapshots, IImageFileProvider
{
    private readonly IDisk _disk;

    /// <summary>The snapshots that <see cref="Open"/> found, and whose names this process has not made durable yet.</summary>
    private readonly HashSet<LogPosition> _unconfirmed = [];
    private IDiskFile? _new;
    private LogPosition _newLast;
    private long _newEnd;
    private long _newSynced;
    private long _newChunks;
    private uint _newChecksum;
    private byte[] _chunk = [];

    /// <summary>
    /// Gets the portion size, in bytes. A snapshot is synced in portions of this size while it is written, and verified in such portions when it is received or
    /// sent. If a large snapshot were synced only at the end, all of it would be queued for the device at the same time, and every sync of the log would have
    /// to wait.
    /// </summary>
    public long PortionBytes { get; init; } = 4 << 20;

    /// <summary>
    /// The portion size for syncing a received snapshot. It is smaller, because receiving does not pause between portions as saving does, and the leader may
    /// use the same device.
    /// </summary>
    private long ReceivedPortionBytes => Math.Min(PortionBytes, 1 << 20);

    /// <summary>
    /// Gets the number of bytes that writing a snapshot leaves free for the log to grow into. A snapshot that used the last free space would cause writes to be
    /// rejected until it is dropped, and again on every attempt. The minimum is 0, and the default is 8 MiB.
    /// </summary>
    public long ReserveBytes { get; init; } = new DiskFloors(DiskFloors.DefaultReserveBytes).Saves;

    /// <param name="disk">The disk that holds the snapshot files. It may hold other files too. The caller keeps ownership of it.</param>
    public SnapshotFiles(IDisk disk) => _disk = disk;

    /// <inheritdoc/>
    public bool MayUseReserve { get; set; }

    /// <inheritdoc/>
    public int Repairs { get; private set; }

    IImageFiles IImageFileProvider.ImageFiles => field ??= new ImageFiles(_disk, ReserveBytes, PortionBytes);

    /// <inheritdoc/>
    public SnapshotId Open()
    {
        _disk.Delete(SnapshotName.New);
        foreach (string name in _disk.List())
        {
            if (SnapshotName.TryParseTemporary(name, out LogPosition last)) _disk.Rename(name, SnapshotName.Of(last));
        }

        KeepOnePart();
        List<LogPosition> whole = List();
        if (whole.Count == 0) return default;
        _unconfirmed.UnionWith(whole);
        ConfirmName(whole[^1]);
        return Identify(whole[^1]);
    }

    /// <inheritdoc/>
    public SnapshotId Load(SnapshotId snapshot, SnapshotRestore restore)
    {
        ArgumentNullException.ThrowIfNull(restore);
        SnapshotId loaded = Load(SnapshotName.Of(snapshot.Last), snapshot, restore);

        // Startup falls back to an older snapshot if the newest one is corrupted, or if the log contradicts it.
        ConfirmName(snapshot.Last);
        return loaded;
    }

    /// <summary>
    /// Makes a snapshot's name durable before the log depends on it (K5). A directory sync that failed in an earlier process can leave a name that is visible
    /// but not on the device. Another sync does not write that name, unless the file is renamed first.
    /// </summary>
    private void ConfirmName(LogPosition last)
    {
        if (!_unconfirmed.Remove(last)) return;
        _disk.Rename(SnapshotName.Of(last), SnapshotName.Temporary(last));
        _disk.Rename(SnapshotName.Temporary(last), SnapshotName.Of(last));
        SyncDirectory();
    }

    IReadOnlyList<SnapshotId> ISetAsideSnapshots.ListSetAside()
    {
        IReadOnlyList<string> names = _disk.List();
        var found = new List<SnapshotId>();
        foreach (string name in names)
        {
            if (SnapshotName.TryParseCorrupted(name, out LogPosition last) && !names.Contains(SnapshotName.Of(last))) found.Add(new SnapshotId(last, 1, 0));
        }

        return [.. found.OrderByDescending(static snapshot => snapshot.Last)];
    }

    SnapshotId ISetAsideSnapshots.LoadSetAside(SnapshotId snapshot, SnapshotRestore restore) => Load(SnapshotName.Corrupted(snapshot.Last), snapshot, restore);

    void ISetAsideSnapshots.Reinstate(SnapshotId snapshot)
    {
        _disk.Rename(SnapshotName.Corrupted(snapshot.Last), SnapshotName.Of(snapshot.Last));
        SyncDirectory();
    }

    private SnapshotId Load(string name, SnapshotId snapshot, SnapshotRestore restore)
    {
        using IDiskFile file = _disk.Open(name);
        SnapshotReader reader = SnapshotReader.Open(file, mayRepair: true);
        restore.BackupLevel = reader.Level;
        while (reader.TryRead(out SnapshotSection section, out ReadOnlySpan<byte> piece)) Read(reader, section, piece, restore, snapshot.Last);
        if (!reader.IsComplete || reader.Last != snapshot.Last) throw LogErrors.Snapshot(name, reader.VerifiedBytes, snapshot.Last.Index);
        if (reader.Repairs.Count > 0)
        {
            foreach ((long offset, byte value) in reader.Repairs) file.Write(offset, [value]);
            Sync(file);
            Repairs += reader.Repairs.Count;
        }

        return new SnapshotId(reader.Last, reader.VerifiedBytes, reader.Checksum);
    }

    /// <summary>
    /// Passes a piece to the restore. If a long chunk has been repaired, the restored state must match its digest, and the snapshot counts as corrupted if the
    /// state machine has no digest (docs/internals/repair.md).
    /// </summary>
    private static void Read(SnapshotReader reader, SnapshotSection section, ReadOnlySpan<byte> piece, SnapshotRestore restore, LogPosition last)
    {
        bool isProof = reader.NeedsDigest && section == SnapshotSection.Digest;
        try
        {
            restore.Read(section, piece);
        }
        catch (InvalidDataException) when (reader.NeedsDigest)
        {
            throw LogErrors.Snapshot(SnapshotName.Of(last), reader.VerifiedBytes, last.Index);
        }

        if (isProof && restore.StateDigest == 0) throw LogErrors.Snapshot(SnapshotName.Of(last), reader.VerifiedBytes, last.Index);
    }

    /// <inheritdoc/>
    public SnapshotId OlderThan(SnapshotId snapshot)
    {
        List<LogPosition> whole = List();
        int at = whole.FindLastIndex(last => last.Index < snapshot.Last.Index);
        return at < 0 ? default : Identify(whole[at]);
    }

    /// <inheritdoc/>
    public void SetAside(SnapshotId snapshot)
    {
        Forget(snapshot.Last);
        _disk.Rename(SnapshotName.Of(snapshot.Last), SnapshotName.Corrupted(snapshot.Last));
        SyncDirectory();
    }

    /// <inheritdoc/>
    public void Remove(SnapshotId snapshot)
    {
        Forget(snapshot.Last);
        _disk.Delete(SnapshotName.Of(snapshot.Last));
        SyncDirectory();
    }

    /// <inheritdoc/>
    public void BeginWrite(LogPosition last, FeatureLevel level = default) => BeginWrite(last, level, isSmall: false);

    /// <param name="last">The position of the last entry that the snapshot includes.</param>
    /// <param name="level">The feature level that a reader must support.</param>
    /// <param name="isSmall">True if the size of the previous snapshot must not be used to estimate the disk space that this one needs.</param>
    internal void BeginWrite(LogPosition last, FeatureLevel level, bool isSmall)
    {
        DropWrite();
        List<LogPosition> whole = isSmall ? [] : List();
        if (!MayUseReserve) EnsureFreeSpace(SnapshotName.New, whole.Count == 0 ? 0 : Identify(whole[^1]).Bytes, ReserveBytes);
        _new = _disk.Create(SnapshotName.New);
        _newLast = last;
        _newChunks = 0;
        Span<byte> header = stackalloc byte[SnapshotFormat.HeaderBytes];
        _newChecksum = SnapshotFormat.WriteHeader(header, last, level);
        try
        {
            _new.Write(0, header);
        }
        catch (DiskFullException)
        {
            DropWrite();
            throw;
        }

        _newEnd = _newSynced = header.Length;
    }

    /// <inheritdoc/>
    public void Write(SnapshotSection section, ReadOnlySpan<byte> piece)
    {
        Invariant.Holds(_new is not null, "a snapshot is being written");
        int length = SnapshotFormat.ChunkHeaderBytes + piece.Length;
        Invariant.Holds(piece.Length <= SnapshotFormat.ChunkBytesMax, "a snapshot piece does not exceed the size that readers accept", piece.Length, length);
        if (_newEnd == _newSynced && !MayUseReserve) EnsureFreeSpace(SnapshotName.New, PortionBytes, ReserveBytes);
        if (_chunk.Length < length) _chunk = new byte[Math.Max(length, _chunk.Length * 2)];
        Span<byte> chunk = _chunk.AsSpan(0, length);
        piece.CopyTo(chunk[SnapshotFormat.ChunkHeaderBytes..]);
        uint checksum = SnapshotFormat.WriteChunkHeader(chunk, section, _newChecksum);
        _new.Write(_newEnd, chunk);
        _newEnd += length;
        _newChecksum = checksum;
        _newChunks++;
        SyncPortion(_new, ref _newSynced, _newEnd, PortionBytes);
    }

    /// <inheritdoc/>
    public SnapshotId FinishWrite()
    {
        Span<byte> count = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(count, _newChunks);
        Write(SnapshotSection.End, count);
        Sync(_new!);
        RenameOver(SnapshotName.New, _newLast);
        SyncDirectory();
        _new!.Dispose();
        _new = null;
        Forget(_newLast);
        SetAsideCorruptedBefore(_newLast);
        return new SnapshotId(_newLast, _newEnd, _newChecksum);
    }

    /// <inheritdoc/>
    public void DropWrite()
    {
        _new?.Dispose();
        _new = null;
        _disk.Delete(SnapshotName.New);
    }

    /// <inheritdoc/>
    public void MakeRoom()
    {
        // If the newest snapshot is corrupted, startup would need an older one.
        if (!List().Exists(_corrupted.Contains)) Retain(1);
        foreach (string name in _disk.List())
        {
            if (SnapshotName.IsCorrupted(name)) _disk.Delete(name);
        }
    }

    /// <inheritdoc/>
    public void Retain(int count)
    {
        List<LogPosition> whole = List();
        for (int i = 0; i < whole.Count - count; i++)
        {
            _disk.Delete(SnapshotName.Of(whole[i]));
            Forget(whole[i]);
        }

        foreach (string name in _disk.List().Where(SnapshotName.IsCorrupted).Order(StringComparer.Ordinal).SkipLast(count)) _disk.Delete(name);
    }

    /// <summary>Closes the files.</summary>
    public void Dispose()
    {
        _new?.Dispose();
        _sent?.Dispose();
        _part?.Dispose();
        _scrubbed?.Dispose();
    }

    /// <summary>
    /// Forgets the file at a position, which is being removed or has been replaced. Its readers are closed, because a deleted file keeps its disk space while
    /// it is open (D7).
    /// </summary>
    private void Forget(LogPosition last)
    {
        _corrupted.Remove(last);
        _undecided.Remove(last);
        CloseReaders(last);
    }

    /// <summary>Returns the positions of the complete snapshots, oldest first.</summary>
    private List<LogPosition> List()
    {
        var found = new List<LogPosition>();
        foreach (string name in _disk.List())
        {
            if (SnapshotName.TryParse(name, out LogPosition last)) found.Add(last);
        }

        found.Sort((left, right) => left.Index.CompareTo(right.Index));
        return found;
    }

    /// <summary>Returns a snapshot's ID, from the file's length and the checksum at its end. The content is not verified.</summary>
    private SnapshotId Identify(LogPosition last)
    {
        using IDiskFile file = _disk.Open(SnapshotName.Of(last));
        Span<byte> end = stackalloc byte[SnapshotFormat.EndBytes];
        end.Clear();
        try
        {
            file.Read(Math.Max(0, file.Length - end.Length), end);
        }
        catch (IOException)
        {
            // The checksum stays unknown. The error surfaces when the file is read.
        }

        return new SnapshotId(last, Math.Max(1, file.Length), SnapshotFormat.ChecksumIn(end));
    }

    /// <summary>
    /// Deletes all partly received snapshots except the newest. A power loss can bring back a file whose deletion was not durable, and there may be no later
    /// transfer that deletes it (S3).
    /// </summary>
    private void KeepOnePart()
    {
        string[] parts = [.. _disk.List().Where(SnapshotName.IsPart).Order(StringComparer.Ordinal)];
        foreach (string older in parts.SkipLast(1)) _disk.Delete(older);
    }

    private void SyncDirectory() => SyncDirectory(_disk);

    internal static void SyncDirectory(IDisk disk)
    {
        try
        {
            disk.SyncDirectory();
        }
        catch (DiskFullException error)
        {
            // After a failed sync it is unknown which names are durable, so the failure is fatal.
            throw new IOException("The data directory could not be flushed to disk (fsync): the disk is full.", error);
        }
    }

    private static void SyncPortion(IDiskFile file, ref long synced, long end, long portionBytes)
    {
        if (end - synced < portionBytes) return;
        Sync(file);
        synced = end;
    }

    /// <param name="name">The name of the file that is being written.</param>
    /// <param name="bytes">The number of bytes that the file needs.</param>
    /// <param name="reserve">
    /// The number of bytes to leave free for the log. It is 0 for a snapshot that is being received, because the log gets no entries until that snapshot has
    /// arrived, and needs less space afterward.
    /// </param>
    private void EnsureFreeSpace(string name, long bytes, long reserve)
    {
        long free = _disk.FreeBytes;
        if (free - reserve < bytes)
            throw new DiskFullException($"Not enough disk space for {name}: it needs {bytes} bytes, and {free} are free, of which {reserve} are reserved for "
                + "the log.");
    }

    internal static void Sync(IDiskFile file)
    {
        try
        {
            file.Sync();
        }
        catch (DiskFullException error)
        {
            throw new IOException("A snapshot could not be flushed to disk (fsync): the disk is full.", error);
        }
    }
}
