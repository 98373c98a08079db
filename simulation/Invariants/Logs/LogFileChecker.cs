using System.Globalization;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Oracle;
using DEngine.Simulation.Plans;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Invariants.Logs;

/// <summary>
/// Holds what each call of a running log does to its files against docs/wal-format.md: a batch is one write of its records, a segment is closed when it is
/// full, a sync syncs once, and what was dropped is used again or given back.
/// </summary>
/// <param name="node">For messages.</param>
/// <param name="disk">The log's.</param>
/// <param name="plan">Its options.</param>
/// <param name="copy">Null: what the copy said at the start is not known.</param>
internal sealed class LogFileChecker(NodeId node, SimulatedDisk disk, DiskPlan plan, VoteCopyChecker? copy)
{
    private const int RecordBytes = 48, NoteBytes = 16 * RecordBytes, HeaderBytes = 512, ZerosBytes = 256 << 10, UnsyncedReachBytes = 1 << 20;

    private VoteCopyChecker? _copy = copy;
    private Counts _call;
    private DiskOperation _lastWrite;
    private DiskOperation _refused;

    /// <summary>The write of the last records; null: something else has been written since.</summary>
    private DiskOperation? _records;
    private DiskOperation? _recordsBefore;

    /// <summary>What the copy said after the last sync; null: it has been written since.</summary>
    private VoteCopy? _said;
    private VoteCopy? _saidBefore;
    private bool _isDirty;
    private bool _hasRefused;

    /// <summary>A refusal may have left a file, or bytes behind the end, that the log cannot get rid of at once.</summary>
    private bool _mayHaveLeftovers;

    private bool IsAtEase => !_hasRefused && disk.CapacityBytes == long.MaxValue;

    public void Before(in DiskOperation operation, bool isRefused)
    {
        bool isCopy = operation.File == VoteCopy.File;
        if (isRefused)
        {
            _mayHaveLeftovers |= ++_call.Refusals > 1 || operation.Kind != DiskOperationKind.Write;
            (_refused, _hasRefused) = (operation, true);
            if (isCopy) _copy = null;
        }

        if (!isCopy && !operation.File.StartsWith("wal-", StringComparison.Ordinal)) return;
        switch (operation.Kind)
        {
            case DiskOperationKind.Write when isCopy:
                _call.CopyWrites++;
                _said = null;
                break;
            case DiskOperationKind.Sync when isCopy:
                _call.CopySyncs++;
                break;
            case DiskOperationKind.Write:
                _call.Writes++;
                (_lastWrite, _records, _isDirty) = (operation, null, true);
                break;
            case DiskOperationKind.Sync:
                _call.Syncs++;
                break;
            case DiskOperationKind.Create when !_mayHaveLeftovers && IsNamed(operation.File, ".new") && CountSpares() > 0:
                throw Wasteful($"makes {operation.File}, and has a segment to use again");
            case DiskOperationKind.Delete when IsAtEase && IsNamed(operation.File, ".log") && CountSpares() < plan.RecycledSegmentsMax:
                throw Wasteful($"deletes {operation.File}, and has room to keep it for later use");
            case DiskOperationKind.Rename when !_mayHaveLeftovers && IsNamed(operation.File, ".log") && CountSpares() >= plan.RecycledSegmentsMax:
                throw Wasteful($"keeps {operation.File} for later use beside {CountSpares()} others");
            default:
                break;
        }
    }

    public void BeginWrite() => (_call, _recordsBefore) = (default, _records);

    public void OnWritten(PersistBatch write)
    {
        _copy?.OnWritten(write);
        long bytes = BytesOf(write);
        if (bytes == 0)
        {
            if (write.DropBefore is not null && disk.IsLastUnsynced(".log") && IsAtEase)
                throw new ViolationException($"DUR {node} has dropped what precedes entry {write.DropBefore}, and its log is not synced");
            if (write.DropBefore is null && _call != default) throw Wasteful($"has nothing to write, and does {_call}");
            return;
        }

        if (_lastWrite.Length != bytes) throw Wasteful($"writes {_lastWrite.Length} bytes at once for records of {bytes}");
        _records = _lastWrite;
        bool mayUseNotes = write is { EntryCount: 0, Fills.Count: 0 } and ({ TruncateFrom: not null } or { Recovery: > RecoveryReason.None });
        long needed = _lastWrite.Offset + bytes + NoteBytes;
        if (!mayUseNotes && (disk.LengthOf(_lastWrite.File) < needed || (needed > plan.SegmentBytes && _lastWrite.Offset > HeaderBytes)))
            throw new ViolationException($"ROOM {node} writes up to {needed - NoteBytes} of {_lastWrite.File}, and keeps no room for notes there (D7)");
        if (!IsAtEase || write.DropBefore is not null || _recordsBefore is not { } before) return;

        long end = before.Offset + before.Length;
        if (before.File != _lastWrite.File)
        {
            // A cut is reckoned with a record of its own, also where an entry stands for it.
            if (end + bytes + RecordBytes + NoteBytes <= plan.SegmentBytes)
                throw Wasteful($"closes {before.File} at {end}, where {bytes} bytes more have room");
        }
        else if (_lastWrite.Offset != end || _call.Syncs > 0 || _call.Writes > 3 + (bytes / ZerosBytes))
        {
            throw Wasteful($"adds {bytes} bytes behind {end} of {before.File}, at {_lastWrite.Offset} and by {_call}");
        }
    }

    /// <summary>A write has found no room: nothing of it stays, and nothing is kept for later use (D7).</summary>
    public void OnRefused(PersistBatch write)
    {
        _hasRefused = true;
        if (write.Recovery is not (null or RecoveryReason.None)) _copy = null;
        if (_mayHaveLeftovers) return;
        if (write.DropBefore is null) OnGivenBack();
        if (_call.Refusals == 0 || !IsNamed(_refused.File, ".log")) return;
        byte[] left = new byte[_refused.Length];
        if (disk.Peek(_refused.File, _refused.Offset, left) > 0 && left.AsSpan().ContainsAnyExcept((byte)0) && disk.FlipsOf(_refused.File).Count == 0)
            throw new ViolationException($"DUR {node} leaves a part of a refused write at {_refused.Offset} of {_refused.File} (D7)");
    }

    public void OnGivenBack()
    {
        if (!_mayHaveLeftovers && CountSpares() > 0) throw new ViolationException($"ROOM {node} is short of room, and keeps a segment for later use");
    }

    public void BeginSync() => (_call, _saidBefore) = (default, _said ?? VoteCopy.Read(disk));

    public void OnSynced(bool isFinished)
    {
        bool wasDirty = _isDirty;
        _isDirty = false;
        if (isFinished) _copy?.OnFinished();
        _said = VoteCopy.Read(disk);
        if (_said is not { } said) return;
        _copy?.OnSynced(said, _records is { } last ? AddressBehind(last) : null);
        if (isFinished || _hasRefused || _saidBefore is not { } before) return;
        var most = new Counts
        {
            Syncs = wasDirty ? 1 : 0,
            CopyWrites = (said.Standing != before.Standing ? 1 : 0) + (said with { Standing = before.Standing } != before ? 1 : 0),
            CopySyncs = said.Vote != before.Vote || before.Reach == 0 || (uint)said.Reach >= UnsyncedReachBytes ? 1 : 0,
        };
        if (_call.Writes > 0 || _call.Syncs > most.Syncs || _call.CopyWrites > most.CopyWrites || _call.CopySyncs > most.CopySyncs)
            throw Wasteful($"syncs its log by {_call}; it takes {most}");
    }

    private static long BytesOf(PersistBatch write)
    {
        int notes = (write.HardState is null ? 0 : 1) + (write.Recovery is null ? 0 : 1) + (write is { TruncateFrom: not null, EntryCount: 0 } ? 1 : 0);
        long bytes = notes * RecordBytes;
        foreach (Entry fill in write.Fills) bytes += (RecordBytes + fill.Payload.Length + 7) & ~7;
        foreach (ref readonly Entry entry in write.Entries) bytes += (RecordBytes + entry.Payload.Length + 7) & ~7;
        return bytes;
    }

    private static long AddressBehind(in DiskOperation write) =>
        (long.Parse(write.File.AsSpan(4, 16), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture) << 32) + write.Offset + write.Length;

    private static bool IsNamed(string file, string suffix) => file.EndsWith(suffix, StringComparison.Ordinal);

    private int CountSpares() => disk.Shown().Count(file => IsNamed(file, ".old"));

    private ViolationException Wasteful(string what) => new($"WORK {node} {what}");

    private record struct Counts(int Writes, int Syncs, int CopyWrites, int CopySyncs, int Refusals);
}
