using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Log;

/// <summary>Combines a node's stored log and its newest snapshot into the log that the node starts with.</summary>
/// <param name="snapshot">The position at which the newest snapshot ends, or the origin if there is no snapshot.</param>
/// <param name="isIncomplete">
/// Whether the log or the snapshot is known to be corrupted. Entries that no longer connect to the snapshot are then ignored.
/// </param>
internal sealed class LogAssembly(LogPosition snapshot, bool isIncomplete = false)
{
    private const int Capacity = 64;

    private RaftLog? _log;
    private bool _hasEntries;

    /// <summary>Adds the next surviving entry. Call it in index order.</summary>
    /// <exception cref="StorageDamagedException">
    /// The entries between the snapshot and the log's first entry are missing, although no corruption was known.
    /// </exception>
    public void Add(Entry entry)
    {
        _hasEntries = true;
        if (_log is null)
        {
            if (entry.Index > snapshot.Index + 1)
            {
                if (isIncomplete) return;
                throw new StorageDamagedException(
                    $"Log entries {snapshot.Index + 1} to {entry.Index - 1} are missing: the log starts at entry {entry.Index}, but the newest complete "
                    + $"snapshot ends at entry {snapshot.Index}. A newer snapshot has been lost. The log was not changed, and this node must not vote with "
                    + "incomplete data. Keep a copy of the data directory. Only if the other members have a leader, empty the directory ('dengine reset'), "
                    + "start the node, and run 'dengine replace N', where N is its node ID. Otherwise, see docs/operating/recovery.md.");
            }

            // If the snapshot also covers the first entry, the position before that entry is no longer known, so the entry itself becomes the log's base.
            bool isFirst = entry.Index == snapshot.Index + 1;

            // An entry with an older term than the snapshot's was overwritten before the snapshot was taken, and the entry that replaced it is the unreadable
            // one.
            if (isFirst && isIncomplete && entry.Term < snapshot.Term) return;
            _log = new RaftLog(Capacity, isFirst ? snapshot : entry.Position);
            if (!isFirst) return;
        }

        _log.Append(entry);
    }

    /// <summary>
    /// Returns the log to start with. Entries that do not reach the snapshot, or that conflict with it, are left out, because they are either uncommitted or
    /// covered by the snapshot. That happens after a crash between saving the snapshot and truncating the log (K4, BUGS S8).
    /// </summary>
    /// <param name="isDiscarded">Whether the stored entries must be discarded before anything is appended.</param>
    public RaftLog Complete(out bool isDiscarded)
    {
        bool joins = _log is not null && _log.Contains(snapshot);
        isDiscarded = _hasEntries && !joins;
        return joins ? _log! : new RaftLog(Capacity, snapshot);
    }
}
