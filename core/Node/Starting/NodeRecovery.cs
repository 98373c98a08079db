using System.ComponentModel;
using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Recovery;

/// <summary>What a node finds in its storage when it starts: the newest sound snapshot, the log behind it, term and vote.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record NodeRecovery
{
    /// <summary>The last resort that every refused start names.</summary>
    internal const string SalvageAdvice = "'dengine snapshot save FILE --data-dir DIR --salvage' saves what can still be read, and lists what is lost.";

    private NodeRecovery()
    {
    }

    public required HardState HardState { get; init; }

    public required RaftLog Log { get; init; }

    /// <summary>None: there is no snapshot.</summary>
    public required SnapshotId Snapshot { get; init; }

    /// <summary>What the snapshot holds; null without one.</summary>
    public required SnapshotRestore? Restore { get; init; }

    /// <summary>
    /// The history that storage belongs to before a cluster is formed with it: that of the backup which it was restored from. None: it is empty, or the
    /// configuration of its members says which.
    /// </summary>
    public HistoryId History => Restore is { Membership: null } ? HistoryId.OfBackup(Snapshot) : HistoryId.None;

    /// <summary>The members, as storage knows them; null: it belongs to no cluster yet.</summary>
    public Membership? Members
    {
        get
        {
            for (long index = Log.LastIndex; index > Log.Base.Index; index--)
            {
                if (Log[index] is { Kind: EntryKind.Membership } entry) return MembershipFormat.TryRead(entry.Payload.Span);
            }

            return Restore?.Membership;
        }
    }

    /// <summary>The feature level that a program must know to go on with this.</summary>
    internal FeatureLevel Level => Members?.Level ?? Restore?.BackupLevel ?? FeatureLevel.None;

    /// <summary>What the log's storage has to say; with what a damaged snapshot adds to it.</summary>
    public required LogRecovery Storage { get; init; }

    /// <summary>What a node starts from that goes on with this.</summary>
    /// <param name="id">The node.</param>
    /// <param name="members">The nodes that form the cluster, where neither the log nor the snapshot names the members.</param>
    /// <param name="options">As everything was read with.</param>
    /// <param name="stateMachine">As everything was read with.</param>
    /// <param name="directory">The directory in its present life, whatever history it belongs to.</param>
    /// <exception cref="InvalidDataException">The data is of a feature level above the one that the options know (Z14).</exception>
    public NodeStart Begin(NodeId id, Membership members, NodeOptions options, IStateMachine stateMachine, in DirectoryStamp directory)
    {
        FeatureLevel needed = (Storage.Pieces ?? []).SelectMany(piece => piece).Select(entry => entry.Stamp.Level).Append(Level).Max();
        if (needed > options.Raft.KnownLevel) throw new InvalidDataException(needed.Refusal("The data directory", options.Raft.KnownLevel));
        return new(
            id, members, options, HardState, Log, stateMachine, Snapshot, Restore, Storage.Recovery, Storage.Pieces, Storage.MayBeFilled,
            directory with { History = History }, Storage.Committed);
    }

    /// <summary>
    /// Reads everything; blocks. A log that a snapshot has overtaken is cut, and a damaged snapshot is set aside, durably, before this returns. A snapshot that
    /// an earlier start has set aside is taken back if it can be read again, and the node has got nothing better since.
    /// </summary>
    /// <param name="log">Not opened yet.</param>
    /// <param name="snapshots">Not opened yet.</param>
    /// <param name="stateMachine">What the node is to be started with.</param>
    /// <param name="sessions">What the node is to be started with.</param>
    /// <param name="isOnlyVoter">No other node can give back what is cut, so a start that would cut its log for a lost snapshot is refused.</param>
    /// <exception cref="StorageDamagedException">
    /// Something that was durable once cannot be read, and the node cannot know what it has promised; or the only voter misses its snapshot.
    /// </exception>
    /// <exception cref="InvalidDataException">The snapshot is of another version, or of a cluster with other session options.</exception>
    /// <exception cref="IOException">The device failed.</exception>
    public static NodeRecovery Read(ILogStorage log, ISnapshotStorage snapshots, IStateMachine stateMachine, SessionOptions sessions, bool isOnlyVoter = false)
    {
        try
        {
            return ReadAll(log, snapshots, stateMachine, sessions, isOnlyVoter);
        }
        catch (StorageDamagedException failure) when (failure.IsReadFailure)
        {
            throw new IOException($"{failure.Message} Nothing has been given up. Check the disk and the file's permissions, and start again. If the disk stays faulty, {SalvageAdvice}", failure);
        }
    }

    private static NodeRecovery ReadAll(ILogStorage log, ISnapshotStorage snapshots, IStateMachine stateMachine, SessionOptions sessions, bool isOnlyVoter)
    {
        var damaged = new List<SnapshotId>();
        string damage = "";
        SnapshotRestore? restore = null;
        SnapshotId snapshot = snapshots.Open();
        while (!snapshot.IsNone)
        {
            restore = Begin();
            try
            {
                snapshot = snapshots.Load(snapshot, restore);
                break;
            }
            catch (StorageDamagedException problem) when (!problem.IsReadFailure)
            {
                restore.Dispose();
                restore = null;
                Report(problem.Message);
                damaged.Add(snapshot);
                snapshot = snapshots.OlderThan(snapshot);
            }
        }

        var entries = new List<Entry>();
        LogRecovery found = log.Open(entries.Add, snapshot.Last);

        // The log says that there was a newer snapshot, though it may have no entry left to show it (D10). Or its first entry shows it: damage may once have
        // taken the note (seed 28939).
        long restsOn = Math.Max(found.DroppedBefore, entries.Count > 0 && found.Recovery != RecoveryReason.Damaged ? entries[0].Index : 0) - 1;
        bool isTakenBack = snapshots is ISetAsideSnapshots setAside && TryLoadSetAside(setAside);
        if (isTakenBack || found.WholeBeforeCut > 0) found = ReturnedSnapshot.Rejoin(log, snapshot.Last, entries, found, isTakenBack);
        bool isMissing = damaged.Count == 0 && snapshot.Last.Index < restsOn;
        if (isMissing && damage.Length == 0) damage = $"The snapshot of entries up to {restsOn}, on which the log rests, is missing";
        var assembly = new LogAssembly(snapshot.Last, isIncomplete: found.Recovery == RecoveryReason.Damaged || damaged.Count > 0 || isMissing);
        foreach (Entry entry in entries) assembly.Add(entry);
        RaftLog joined = assembly.Complete(out bool isDiscarded);
        if (isDiscarded && damaged.Count == 0 && !isMissing && found.Recovery == RecoveryReason.None
            && TryJoinOlder(snapshots, snapshot, entries, found.DroppedBefore, Begin, out SnapshotId older, out SnapshotRestore? olderRestore) is { } kept)
        {
            restore?.Dispose();
            snapshots.Remove(snapshot);
            (snapshot, restore, joined, isDiscarded) = (older, olderRestore, kept, false);
        }

        // Where the log goes on from an older snapshot, or from the very beginning, to beyond a damaged one, nothing is lost with that.
        bool isLost = isMissing || (damaged.Count > 0 && joined.LastIndex < damaged[0].Last.Index);
        if (isOnlyVoter && isLost && isDiscarded) throw Refusal(damage, restore);
        RecoveryReason reason = isLost && found.Recovery != RecoveryReason.Superseded ? RecoveryReason.Damaged : found.Recovery;
        LogRecovery storage = found with
        {
            Repairs = found.Repairs + snapshots.Repairs,
            Damage = damage.Length == 0 || found.Damage.Length == 0 ? damage + found.Damage : $"{damage}; {found.Damage}",
            Recovery = reason,

            // What does not join the snapshot that is left may be what others have lost.
            Pieces = isDiscarded ? [entries, .. found.Pieces ?? []] : found.Pieces,
            MayBeFilled = found.MayBeFilled && !isLost && !isDiscarded && Reaches(joined, found.Pieces![^1]),
            Committed = isLost ? 0 : Math.Min(found.Committed, joined.LastIndex),
        };

        // An empty log is cut too: that record lets a later start see that the snapshot is all that the node lacks.
        bool isAllInSnapshot = isLost && entries.Count == 0 && found.Recovery == RecoveryReason.None && restsOn > snapshot.Last.Index;
        WriteDown(log, isLost ? reason : null, isDiscarded ? snapshot.Last.Index : isAllInSnapshot ? restsOn : null);
        if (isTakenBack) ((ISetAsideSnapshots)snapshots).TakeBack(snapshot);

        // Only now: what was lost with it is written down.
        foreach (SnapshotId aside in damaged) snapshots.SetAside(aside);

        // The snapshot's own term may have come to the disk before the node's record of it: no node can have had its vote in a term that was never written
        // down.
        HardState hardState = found.HardState.Term >= snapshot.Last.Term ? found.HardState : new HardState(snapshot.Last.Term, NodeId.None);
        return new NodeRecovery { HardState = hardState, Log = joined, Snapshot = snapshot, Restore = restore, Storage = storage };

        SnapshotRestore Begin() => new(new SessionTable(sessions), stateMachine.BeginRestore());

        void Report(string problem) => damage += (damage.Length == 0 ? "" : "; ") + problem;

        bool TryLoadSetAside(ISetAsideSnapshots aside)
        {
            SnapshotId[] wanted = [.. aside.ListSetAside().Where(other => ReturnedSnapshot.IsWanted(other.Last, snapshot.Last, restsOn, entries, found))];
            if (wanted.Length == 0) return false;

            // Memory may not hold two states, so the older one is loaded again if it is needed after all.
            restore?.Dispose();
            string damageBefore = damage;
            foreach (SnapshotId other in wanted)
            {
                restore = Begin();
                try
                {
                    (snapshot, damage) = (aside.LoadSetAside(other, restore), damageBefore);
                    return true;
                }
                catch (StorageDamagedException problem) when (!problem.IsReadFailure)
                {
                    restore.Dispose();
                    Report(problem.Message);
                }
            }

            restore = snapshot.IsNone ? null : Begin();
            if (restore is not null) snapshot = snapshots.Load(snapshot, restore);
            return false;
        }
    }

    /// <summary>There may be a sound copy of the file, and a start that went on would cut the log for good (D10).</summary>
    private static StorageDamagedException Refusal(string damage, SnapshotRestore? older)
    {
        older?.Dispose();
        return new StorageDamagedException(
            $"{damage}. This node is the only voter, and its log is of no use without that snapshot. No entry has been changed: put a sound copy of the file "
            + "snapshot-*.snap back, or of the page that is named, and start again. If its cluster has grown since, list the other voters in cluster.initial_cluster instead: it gets the "
            + $"data from them. If there is no copy, {SalvageAdvice} See \"If a node refuses to start\" in docs/operating/recovery.md.");
    }

    /// <summary>
    /// The reason is durable first: the cut takes away the word that the log rests on a newer snapshot, and a torn write may leave the cut alone (D10). Said
    /// again behind the cut, it keeps for peers what has been cut.
    /// </summary>
    /// <param name="log">The log.</param>
    /// <param name="recovery">Why the node is recovering from now on; null: nothing has changed.</param>
    /// <param name="restartsBehind">The log begins anew behind this index; null: it does not.</param>
    private static void WriteDown(ILogStorage log, RecoveryReason? recovery, long? restartsBehind)
    {
        if (recovery is not null) Commit(new PersistBatch { Recovery = recovery });
        if (restartsBehind is { } index) Commit(new PersistBatch { Recovery = recovery, TruncateFrom = 1, RestartsBehind = index });

        void Commit(PersistBatch batch)
        {
            log.Write(batch);
            log.Sync();
        }
    }

    /// <summary>
    /// A crash fell between a snapshot and the cut of a log that says something else. So the snapshot has not been acknowledged, and what is in the log may
    /// have been: where an older snapshot and the log lead on by themselves, they are believed (K4).
    /// </summary>
    /// <returns>Null: they do not.</returns>
    private static RaftLog? TryJoinOlder(
        ISnapshotStorage snapshots,
        SnapshotId newest,
        List<Entry> entries,
        long droppedBefore,
        Func<SnapshotRestore> begin,
        out SnapshotId older,
        out SnapshotRestore? restore)
    {
        restore = null;
        older = snapshots.OlderThan(newest);
        LogPosition last = entries[^1].Position;
        bool isOvertaken = last.Index < newest.Last.Index && last.Term <= newest.Last.Term;
        if (isOvertaken || Math.Max(entries[0].Index, droppedBefore) > older.Last.Index + 1) return null;
        var assembly = new LogAssembly(older.Last);
        foreach (Entry entry in entries) assembly.Add(entry);
        RaftLog joined = assembly.Complete(out bool isDiscarded);
        if (isDiscarded || older.IsNone) return isDiscarded ? null : joined;
        restore = begin();
        try
        {
            older = snapshots.Load(older, restore);
            return joined;
        }
        catch (StorageDamagedException problem) when (!problem.IsReadFailure)
        {
            restore.Dispose();
            restore = null;
            return null;
        }
    }

    /// <summary>There is an entry to be put back before what is behind a gap.</summary>
    private static bool Reaches(RaftLog log, IReadOnlyList<Entry> behind) => behind[0].Index > log.FirstIndex;
}
