using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Log;

namespace DEngine.Core.Recovery;

/// <summary>
/// Reads a node's snapshots and log once at startup, and builds the state of the snapshot that the node starts with. It discards nothing. Its only write
/// restores entries that an earlier startup truncated.
/// </summary>
internal sealed class StartReader(ILogStorage log, ISnapshotStorage snapshots, IStateMachine stateMachine, SessionOptions sessions)
{
    private readonly List<SnapshotId> _corrupted = [];
    private readonly List<string> _problems = [];
    private SnapshotId _snapshot;

    /// <summary>The contents of the snapshot in the returned facts, or null if there is no snapshot. The caller owns it.</summary>
    public SnapshotRestore? Restore { get; private set; }

    /// <summary>
    /// Receives the stage, the amount of the stage that is done, and its total. It may abort startup by throwing an <see cref="OperationCanceledException"/>.
    /// </summary>
    public Action<StartStage, long, long>? OnProgress { get; init; }

    public StartFacts Read()
    {
        LoadNewestValid();
        var entries = new List<Entry>();
        LogRecovery found = ReadLog(entries);
        long restsOn = StartFacts.SnapshotIndexNeededBy(found, entries);
        bool isSetAside = snapshots is ISetAsideSnapshots aside
            && TryLoadSetAside(aside, [.. aside.ListSetAside().Where(other => ReturnedSnapshot.IsWanted(other.Last, _snapshot.Last, restsOn, entries, found))]);

        // This write cannot wait for the startup decision, because that decision depends on how many entries fit on the disk.
        if (isSetAside || found.CompleteThroughBeforeTruncation > 0) found = ReturnedSnapshot.Rejoin(log, _snapshot.Last, entries, found, isSetAside);
        var facts = new StartFacts
        {
            Snapshot = _snapshot,
            IsSnapshotSetAside = isSetAside,
            CorruptedSnapshots = _corrupted,
            SnapshotProblems = _problems,
            SnapshotRepairs = snapshots.Repairs,
            Entries = entries,
            Log = found,
            RequiredSnapshotIndex = restsOn,
        };
        if (!facts.IsTruncationInterrupted) return facts;

        SnapshotId older = snapshots.OlderThan(_snapshot);
        if (facts.PrefersOlder(older.Last) && TryLoadOlder(older)) facts = facts with { Snapshot = _snapshot, Contradicted = facts.Snapshot };
        return facts with { SnapshotRepairs = snapshots.Repairs };
    }

    private LogRecovery ReadLog(List<Entry> entries)
    {
        try
        {
            OnProgress?.Invoke(StartStage.ReadsLog, 0, 0);
            return log.Open(Add, _snapshot.Last);
        }
        catch (OperationCanceledException)
        {
            Restore?.Dispose();
            throw;
        }

        void Add(Entry entry)
        {
            entries.Add(entry);
            OnProgress?.Invoke(StartStage.ReadsLog, entries.Count, 0);
        }
    }

    private void LoadNewestValid()
    {
        for (SnapshotId next = snapshots.Open(); !next.IsNone; next = snapshots.OlderThan(next))
        {
            if (TryLoad(next, snapshots.Load, _problems)) return;
            _corrupted.Add(next);
        }
    }

    /// <summary>Loads the first of the wanted snapshots that can be read again, in place of the loaded one.</summary>
    private bool TryLoadSetAside(ISetAsideSnapshots aside, SnapshotId[] wanted)
    {
        if (wanted.Length == 0) return false;

        // Two states may not fit in memory, so the older one is released, and loaded again if it is needed after all.
        Restore?.Dispose();
        List<string> problems = [];
        if (wanted.Any(other => TryLoad(other, aside.LoadSetAside, problems))) return true;
        _problems.AddRange(problems);
        if (!_snapshot.IsNone) _snapshot = snapshots.Load(_snapshot, Restore = BeginRestore(_snapshot));
        return false;
    }

    /// <summary>
    /// Replaces the loaded snapshot with an older one, or with none. If the older one is corrupted, the loaded one stays, and nothing is lost.
    /// </summary>
    private bool TryLoadOlder(SnapshotId older)
    {
        SnapshotRestore? newer = Restore;
        if (older.IsNone) (_snapshot, Restore) = (older, null);
        else if (!TryLoad(older, snapshots.Load, problems: null)) return false;
        newer?.Dispose();
        return true;
    }

    /// <summary>Loads a snapshot, and returns false if it is corrupted. A read error from the operating system is not corruption, and aborts startup.</summary>
    private bool TryLoad(SnapshotId snapshot, Func<SnapshotId, SnapshotRestore, SnapshotId> load, List<string>? problems)
    {
        SnapshotRestore restore = BeginRestore(snapshot);
        try
        {
            (_snapshot, Restore) = (load(snapshot, restore), restore);
            return true;
        }
        catch (StorageDamagedException corruption) when (!corruption.IsReadFailure)
        {
            restore.Dispose();
            problems?.Add(corruption.Message);
            return false;
        }
        catch (OperationCanceledException)
        {
            restore.Dispose();
            throw;
        }
    }

    private SnapshotRestore BeginRestore(SnapshotId snapshot) => new(new SessionTable(sessions), stateMachine.BeginRestore())
    {
        OnProgress = bytes => OnProgress?.Invoke(StartStage.ReadsSnapshot, bytes, snapshot.Bytes),
    };
}
