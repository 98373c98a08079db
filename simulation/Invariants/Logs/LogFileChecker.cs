using System.Globalization;
using DEngine.Core.Persistence;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Oracle;
using DEngine.Simulation.Plans;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Invariants.Logs;

/// <summary>
/// Checks that each call on a running log leaves its files in a state that survives a crash or a full disk (D4, D7). A rejected write must leave nothing
/// behind. A segment must keep space for "notes": drop records, truncate records and the record that starts a recovery. Spare segments, which are kept
/// for reuse, must be few and be released when space is short. The number of writes and syncs per call is up to the log.
/// </summary>
/// <param name="node">The node's ID, for error messages.</param>
/// <param name="disk">The log's disk.</param>
/// <param name="plan">The disk options.</param>
/// <param name="copy">The checker for the copy of the term and vote, or null if the copy's contents at startup are unknown.</param>
internal sealed class LogFileChecker(NodeId node, SimulatedDisk disk, DiskPlan plan, VoteCopyChecker? copy)
{
    /// <summary>The size of a record without a payload, according to docs/internals/wal-format.md.</summary>
    private const int RecordBytes = 48;

    private VoteCopyChecker? _copy = copy;
    private int _rejections;
    private byte[] _beforeRejected = [];
    private DiskOperation _lastWrite;
    private DiskOperation _rejected;

    /// <summary>The disk write of the last records, or null if something else has been written since.</summary>
    private DiskOperation? _records;
    private bool _hasRejected;

    /// <summary>Whether a rejected operation may have left a file, or bytes after the end of the log, that the log cannot remove immediately.</summary>
    private bool _mayHaveLeftovers;

    private bool HasNoSpacePressure => !_hasRejected && disk.CapacityBytes == long.MaxValue;

    public void Before(in DiskOperation operation, bool isRejected)
    {
        bool isCopy = operation.File == VoteCopy.File;
        if (isRejected)
        {
            _mayHaveLeftovers |= ++_rejections > 1 || operation.Kind != DiskOperationKind.Write;
            (_rejected, _hasRejected) = (operation, true);
            if (IsNamed(operation.File, ".log")) disk.Peek(operation.File, operation.Offset, _beforeRejected = new byte[operation.Length]);
            if (isCopy) _copy = null;
        }

        if (!operation.File.StartsWith("wal-", StringComparison.Ordinal)) return;
        if (operation.Kind == DiskOperationKind.Sync) _copy?.OnSegmentSynced();
        if (operation.Kind == DiskOperationKind.Write) (_lastWrite, _records) = (operation, null);
        if (operation.Kind == DiskOperationKind.Rename && !_mayHaveLeftovers && IsNamed(operation.File, ".log") && CountSpares() >= plan.RecycledSegmentsMax)
            throw new ViolationException($"LIM {node} keeps {operation.File} for reuse in addition to {CountSpares()} others");
    }

    public void BeginWrite() => _rejections = 0;

    public void OnWritten(PersistBatch write)
    {
        _copy?.OnWritten(write);
        if (write is { HardState: null, TruncateFrom: null, Recovery: null, EntryCount: 0, Fills.Count: 0 })
        {
            if (write.DropBefore is not null && disk.IsLastUnsynced(".log") && HasNoSpacePressure)
                throw new ViolationException($"DUR {node} has dropped the entries before {write.DropBefore}, but its log is not synced");
            return;
        }

        _records = _lastWrite;
        if (write is { HardState: not null, TruncateFrom: null, Recovery: null, EntryCount: 0, Fills.Count: 0 } && _lastWrite.Length != RecordBytes)
            throw new ViolationException($"DUR {node} writes {_lastWrite.Length} bytes for a term and a vote, which are one record of {RecordBytes} (D4)");
        bool mayUseNotes = write is { EntryCount: 0, Fills.Count: 0 } and ({ TruncateFrom: not null } or { Recovery: > RecoveryReason.None });
        long end = _lastWrite.Offset + _lastWrite.Length;
        if (!mayUseNotes && disk.LengthOf(_lastWrite.File) < end + RecordBytes)
            throw new ViolationException($"ROOM {node} writes up to {end} of {_lastWrite.File}, and leaves no space for a note record there (D7)");
    }

    /// <summary>Checks a write that failed for lack of space. No part of it may remain, and no segment may be kept for reuse (D7).</summary>
    public void OnRejected(PersistBatch write)
    {
        _hasRejected = true;
        if (write.Recovery is not (null or RecoveryReason.None)) _copy = null;
        _copy?.OnRejected(write, VoteCopy.Read(disk));
        if (_mayHaveLeftovers) return;
        if (write.DropBefore is null) OnSpaceReleased();
        if (_rejections == 0 || !IsNamed(_rejected.File, ".log")) return;
        byte[] left = new byte[_rejected.Length];
        disk.Peek(_rejected.File, _rejected.Offset, left);

        // A recycled file still has bytes from its previous use there.
        if (left.Where((value, at) => value != 0 && value != _beforeRejected[at]).Any() && disk.FlipsOf(_rejected.File).Count == 0)
            throw new ViolationException($"DUR {node} leaves a part of a rejected write at {_rejected.Offset} of {_rejected.File} (D7)");
    }

    public void OnSpaceReleased()
    {
        if (!_mayHaveLeftovers && CountSpares() > 0) throw new ViolationException($"ROOM {node} is low on disk space, but keeps a segment for reuse");
    }

    public void OnSynced(bool isFinished)
    {
        if (isFinished) _copy?.OnFinished();
        if (_copy is not null && VoteCopy.Read(disk) is { } stored) _copy.OnSynced(stored, _records is { } last ? AddressAfter(last) : null);
    }

    public void OnSyncBegun() => _copy?.OnSyncBegun(_records is { } last ? AddressAfter(last) : null);

    public void OnSyncEnded()
    {
        if (_copy is not null && VoteCopy.Read(disk) is { } stored) _copy.OnSyncEnded(stored);
    }

    private static long AddressAfter(in DiskOperation write) =>
        (long.Parse(write.File.AsSpan(4, 16), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture) << 32) + write.Offset + write.Length;

    private static bool IsNamed(string file, string suffix) => file.EndsWith(suffix, StringComparison.Ordinal);

    private int CountSpares() => disk.Shown().Count(file => IsNamed(file, ".old"));
}
