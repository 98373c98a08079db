using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Snapshots;

/// <content>Reads snapshots that are sent to peers.</content>
internal sealed partial class SnapshotFiles
{
    /// <summary>
    /// Records how far each snapshot other than the open one has been verified. Only one file is open at a time, so two peers that receive different snapshots
    /// take turns.
    /// </summary>
    private readonly Dictionary<LogPosition, SnapshotMark> _marks = [];
    private SentSnapshot? _sent;

    /// <inheritdoc/>
    public int Read(SnapshotId snapshot, long offset, Span<byte> bytes)
    {
        if (_corrupted.Contains(snapshot.Last)) return 0;
        if (_sent is null || _sent.Id != snapshot)
        {
            if (_sent is not null) _marks[_sent.Id.Last] = _sent.Mark;
            _sent?.Dispose();
            _sent = null;
            string name = SnapshotName.Of(snapshot.Last);
            if (!_disk.Exists(name)) return 0;
            if (Identify(snapshot.Last) != snapshot) return IsIntactButDifferent(snapshot.Last) ? 0 : throw Isolate(snapshot.Last, 0);
            _sent = new SentSnapshot(_disk.Open(name), snapshot);
            if (_marks.Remove(snapshot.Last, out SnapshotMark mark)) _sent.ResumeFrom(mark);
        }

        if (offset - _sent.VerifiedBytes > PortionBytes)
            return _sent.TryCheckBefore(_sent.VerifiedBytes + PortionBytes) ? ISnapshotStorage.ReadGoesOn : throw Isolate(snapshot.Last, _sent.VerifiedBytes);
        int count = _sent.Read(offset, bytes);
        return count >= 0 ? count : throw Isolate(snapshot.Last, _sent.VerifiedBytes);
    }

    /// <summary>
    /// Renames a file to the snapshot name of a position. Readers of the old file are closed first, because Windows cannot rename over an open file. If the
    /// rename fails on a full disk, the scrub of the old file resumes.
    /// </summary>
    private void RenameOver(string name, LogPosition last)
    {
        ScrubbedSnapshot? interrupted = _scrubbed?.Last == last ? _scrubbed : null;
        CloseReaders(last);
        try
        {
            _disk.Rename(name, SnapshotName.Of(last));
        }
        catch (DiskFullException) when (interrupted is not null)
        {
            interrupted.Reopen(_disk.Open(SnapshotName.Of(last)));
            _scrubbed = interrupted;
            throw;
        }
    }

    private void CloseReaders(LogPosition last)
    {
        if (_scrubbed?.Last == last) EndScrub();
        DropSent(last);
    }

    private void DropSent(LogPosition last)
    {
        _marks.Remove(last);
        if (_sent?.Id.Last != last) return;
        _sent.Dispose();
        _sent = null;
    }
}
