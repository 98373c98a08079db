using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Snapshots;

/// <content>Receives snapshots from a leader.</content>
internal sealed partial class SnapshotFiles
{
    private const int CopyBytes = 64 << 10;

    /// <summary>The snapshots that have been received completely, but neither kept nor removed yet. The log does not depend on them (K2).</summary>
    private readonly HashSet<LogPosition> _undecided = [];
    private IDiskFile? _part;
    private SnapshotId _partId;
    private long _partEnd;
    private long _partSynced;
    private SnapshotReader? _check;

    /// <summary>The file of the snapshot that is being received. This object keeps ownership of it.</summary>
    internal IDiskFile Part => _part ?? throw new InvariantViolationException("broken: a snapshot is being received");

    /// <inheritdoc/>
    public long BeginReceive(SnapshotId snapshot)
    {
        _part?.Dispose();
        _part = null;
        _check = null;
        string name = SnapshotName.Part(snapshot);
        foreach (string other in _disk.List())
        {
            if (SnapshotName.IsPart(other) && other != name) _disk.Delete(other);
        }

        _partId = snapshot;
        _partEnd = 0;
        _partSynced = 0;
        if (!_disk.Exists(name))
        {
            _part = _disk.Create(name);
            return 0;
        }

        _part = _disk.Open(name);
        _partEnd = Math.Min(FindValidEnd(_part), snapshot.Bytes);
        Rewrite(_part, _partEnd, ref _partSynced);
        _part.SetLength(_partEnd);
        return _partEnd;
    }

    /// <inheritdoc/>
    public void Receive(ReadOnlySpan<byte> bytes)
    {
        Invariant.Holds(_part is not null, "a snapshot is being received");
        Invariant.Holds(_partEnd + bytes.Length <= _partId.Bytes, "the received bytes do not exceed the snapshot's size", _partEnd, _partId.Bytes);
        if (_partEnd == _partSynced) EnsureFreeSpace(SnapshotName.Part(_partId), _partId.Bytes - _partEnd, reserve: 0);
        _part.Write(_partEnd, bytes);
        _partEnd += bytes.Length;
        SyncPortion(_part, ref _partSynced, _partEnd, ReceivedPortionBytes);
    }

    /// <inheritdoc/>
    public SnapshotCheck FinishReceive(SnapshotRestore restore)
    {
        ArgumentNullException.ThrowIfNull(restore);
        Invariant.Holds(_part is not null && _partEnd == _partId.Bytes, "every byte of the snapshot has been received", _partEnd, _partId.Bytes);
        bool isExpectedSnapshot = false;
        try
        {
            if (!Check(_part, restore, out isExpectedSnapshot)) return SnapshotCheck.GoesOn;
        }
        catch (InvalidDataException problem)
        {
            // The snapshot has another format version, or is meant for a witness. Nothing that a leader sends may stop this node (M2).
            restore.Refuse(problem.Message);
        }
        catch (DiskFullException)
        {
            // The restored state needs disk space too. The next check gets a new restore, and starts from the beginning of the file.
            _check = null;
            throw;
        }

        _check = null;
        if (isExpectedSnapshot)
        {
            Sync(_part);
            NameReceived(SnapshotName.Part(_partId), _partId.Last);
        }

        _part.Dispose();
        _part = null;
        if (!isExpectedSnapshot) _disk.Delete(SnapshotName.Part(_partId));
        _partId = default;
        return isExpectedSnapshot ? SnapshotCheck.Whole : SnapshotCheck.Wrong;
    }

    /// <inheritdoc/>
    public void Keep(SnapshotId snapshot)
    {
        if (_undecided.Remove(snapshot.Last)) SetAsideCorruptedBefore(snapshot.Last);
    }

    /// <inheritdoc/>
    public void DropReceivedBefore(long index)
    {
        if (_partId.Last.Index < index)
        {
            _part?.Dispose();
            _part = null;
        }

        foreach (string name in _disk.List())
        {
            if (SnapshotName.IsPartBefore(name, index)) _disk.Delete(name);
        }
    }

    /// <summary>Durably renames a synced file so that it becomes the received snapshot at a position.</summary>
    internal void NameReceived(string name, LogPosition last)
    {
        RenameOver(name, last);
        SyncDirectory();
        Forget(last);
        _undecided.Add(last);
    }

    /// <summary>Deletes <see cref="Part"/>, if there is one.</summary>
    internal void DropPart()
    {
        if (_part is null) return;
        _part.Dispose();
        _part = null;
        _disk.Delete(SnapshotName.Part(_partId));
        _partId = default;
    }

    /// <summary>Reads the next portion of the received file into the restore. Returns false if more remains to be read.</summary>
    private bool Check(IDiskFile part, SnapshotRestore restore, out bool isExpectedSnapshot)
    {
        isExpectedSnapshot = false;
        SnapshotReader reader = _check ??= SnapshotReader.Open(part);
        long portionEnd = reader.VerifiedBytes + PortionBytes;
        while (reader.TryRead(out SnapshotSection section, out ReadOnlySpan<byte> piece))
        {
            restore.Read(section, piece);
            if (reader.VerifiedBytes >= portionEnd) return false;
        }

        isExpectedSnapshot = reader.Is(_partId);
        return true;
    }

    /// <summary>
    /// Returns the offset up to which the bytes that an earlier process received are intact. The checksums are chained from the start of the file, so the
    /// sender need not be asked. The bytes of an incomplete chunk are fetched again.
    /// </summary>
    private static long FindValidEnd(IDiskFile part)
    {
        SnapshotReader reader;
        try
        {
            reader = SnapshotReader.Open(part);
        }
        catch (InvalidDataException)
        {
            // The snapshot has another format version. That is reported once it has been received completely.
            return 0;
        }

        while (reader.TryRead(out _, out _))
        {
            // Only the verified length is needed, not the content.
        }

        return reader.VerifiedBytes;
    }

    /// <summary>
    /// Rewrites the bytes that an earlier process wrote. If a sync failed in that process, the OS cache may hold pages that are readable and marked clean, but
    /// are not on the device. The next sync covers them only if they are written again (K5).
    /// </summary>
    private void Rewrite(IDiskFile file, long end, ref long synced)
    {
        byte[] bytes = new byte[CopyBytes];
        for (long offset = 0; offset < end;)
        {
            int count = file.Read(offset, bytes.AsSpan(0, (int)Math.Min(CopyBytes, end - offset)));
            file.Write(offset, bytes.AsSpan(0, count));
            offset += count;
            SyncPortion(file, ref synced, offset, ReceivedPortionBytes);
        }
    }
}
