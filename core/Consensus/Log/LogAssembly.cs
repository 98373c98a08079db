using System.ComponentModel;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Log;

/// <summary>Joins what a node's log and its newest snapshot hold into the log that it starts with.</summary>
/// <param name="snapshot">Where the newest snapshot ends; the origin: there is none.</param>
/// <param name="isIncomplete">Log or snapshot is known to be damaged: what does not reach the snapshot any more is of no use.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LogAssembly(LogPosition snapshot, bool isIncomplete = false)
{
    private const int Capacity = 64;

    private RaftLog? _log;
    private bool _hasEntries;

    /// <summary>Takes the next surviving entry, in order of index.</summary>
    /// <exception cref="StorageDamagedException">What comes between the snapshot and the log's first entry is missing, and nothing is known to be.</exception>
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

            // What precedes a first entry that the snapshot has too is not known any more; the entry itself serves as the place to begin at.
            bool isFirst = entry.Index == snapshot.Index + 1;

            // What had taken its place, before the snapshot was made, is what cannot be read.
            if (isFirst && isIncomplete && entry.Term < snapshot.Term) return;
            _log = new RaftLog(Capacity, isFirst ? snapshot : entry.Position);
            if (!isFirst) return;
        }

        _log.Append(entry);
    }

    /// <summary>
    /// The log to start with. What does not reach the snapshot, or differs from it, was not committed or is in it, and is left out: a crash fell between the
    /// snapshot and the cut of the log (K4, BUGS S8).
    /// </summary>
    /// <param name="isDiscarded">The storage's entries are to be forgotten before anything is added.</param>
    public RaftLog Complete(out bool isDiscarded)
    {
        bool joins = _log is not null && _log.Contains(snapshot);
        isDiscarded = _hasEntries && !joins;
        return joins ? _log! : new RaftLog(Capacity, snapshot);
    }
}
