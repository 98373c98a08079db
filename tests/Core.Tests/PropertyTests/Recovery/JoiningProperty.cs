using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Tests.Shared;
using static DEngine.Core.Tests.PropertyTests.Recovery.RecoveryAssert;
using Snapshot = DEngine.Core.Tests.PropertyTests.Recovery.FoundStorage.Snapshot;

namespace DEngine.Core.Tests.PropertyTests.Recovery;

/// <summary>
/// Startup finds a log and snapshots that are corrupt, missing, or from different branches. It must continue with the right ones, report what is
/// missing, and persist that fact before it removes the evidence (K4, D10, D11).
/// </summary>
internal static class JoiningProperty
{
    private static readonly SessionOptions Sessions = new();
    private static readonly Snapshot None = new([], IsCorrupted: false);

    public static void Run(DeterministicRandom random)
    {
        var dice = new TestDice(random);
        var tree = new LogTree(dice, namesMembers: true);
        for (int attempt = 0; attempt < 24; attempt++)
        {
            Entry[] path = tree.GeneratePath();
            Snapshot[] snapshots =
            [
                .. Enumerable.Range(0, dice.Between(0, 3))
                    .Select(_ => new Snapshot(dice.Chance(0.5) ? path[..dice.Between(0, path.Length)] : tree.GeneratePath(), IsCorrupted: dice.Chance(0.15)))
                    .Where(snapshot => snapshot.Path.Length > 0).DistinctBy(snapshot => snapshot.Path.Length)
                    .OrderByDescending(snapshot => snapshot.Path.Length),
            ];
            int dropped = dice.Chance(0.4) ? 0 : dice.Between(0, path.Length);

            // A log starts after an index only if that index is committed, so no snapshot has a different entry there.
            if (snapshots.Any(snapshot => snapshot.Path.Length == dropped && !LogTree.Has(path, snapshot.Id.Last))) continue;
            Start(GenerateFinding(dice, tree, path, dropped), path, path[dropped..], snapshots, isOnlyVoter: dice.Chance(0.2));
        }
    }

    private static LogRecovery GenerateFinding(TestDice dice, LogTree tree, Entry[] path, int dropped)
    {
        var reason = (RecoveryReason)dice.OneOf(0, 0, 0, 0, 0, 1, 2, 2, 2, 3);
        Entry[][]? pieces = reason == RecoveryReason.Damaged && dice.Chance(0.8) ? [tree.GeneratePiece(tree.GeneratePath(lengthMin: 1))] : null;
        return new LogRecovery(
            new HardState(dice.Between(LogTree.LastOf(path).Term, LogTree.Terms), LoneNode.Self), LogTree.LastOf(path), IsNew: false, TornBytes: 0, reason,
            Damage: reason == RecoveryReason.Damaged ? "the log is damaged" : "", Pieces: pieces, MayBeFilled: pieces is not null && dice.Chance(0.8),
            DroppedBefore: dice.OneOf(0, dropped + 1, dropped + 1, dropped + 2), Committed: dice.Between(0, path.Length));
    }

    private static void Start(LogRecovery found, Entry[] path, Entry[] entries, Snapshot[] snapshots, bool isOnlyVoter)
    {
        bool Joins(Snapshot other) => entries.Length == 0 || (entries[0].Index <= other.Path.Length + 1 && LogTree.Has(path, other.Id.Last));
        Snapshot[] corrupted = [.. snapshots.TakeWhile(snapshot => snapshot.IsCorrupted)];
        Snapshot used = snapshots.ElementAtOrDefault(corrupted.Length) ?? None;

        // The first index of a corrupt log proves nothing.
        long requiredSnapshotIndex = Math.Max(found.DroppedBefore, found.Recovery == RecoveryReason.Damaged ? 0 : entries.FirstOrDefault().Index) - 1;
        bool isMissing = corrupted.Length == 0 && used.Path.Length < requiredSnapshotIndex;
        List<string> changes = [];
        if (!Joins(used) && corrupted.Length == 0 && !isMissing && found.Recovery == RecoveryReason.None)
        {
            // The node never acknowledged the snapshot, but may have acknowledged the log. If the two conflict, the log is therefore kept and the
            // snapshot is removed. A log that merely ends before the snapshot does not conflict with it.
            Snapshot older = snapshots.ElementAtOrDefault(1) ?? None;
            bool differs = path.Length >= used.Path.Length || LogTree.LastOf(path).Term > used.Id.Last.Term;
            if (differs && !older.IsCorrupted && Joins(older) && older.Path.Length >= requiredSnapshotIndex)
            {
                changes.Add($"remove {used.Id.Last}");
                used = older;
            }
        }

        bool isCut = !Joins(used);
        Entry[] log = isCut || entries.Length == 0 ? used.Path : path;
        bool isLost = isMissing || corrupted.Any(snapshot => snapshot.Path.Length > log.Length);
        using var storage = new FoundStorage(found, entries, snapshots);
        if (isOnlyVoter && isLost && isCut)
        {
            ExpectStartupFailure(storage, isMissing ? $"up to {requiredSnapshotIndex}," : FoundStorage.CorruptionOf(corrupted[0].Id));
            return;
        }

        RecoveryReason reason = isLost && found.Recovery != RecoveryReason.Superseded ? RecoveryReason.Damaged : found.Recovery;
        if (found.HardState.Term < used.Id.Last.Term) changes.AddRange(FoundStorage.Written(null, null, 0), "sync");
        if (isLost) changes.AddRange(FoundStorage.Written(reason, null, 0), "sync");
        if (isCut) changes.AddRange(FoundStorage.Written(isLost ? reason : null, 1, used.Path.Length), "sync");
        bool wasAllInSnapshot = isLost && entries.Length == 0 && found.Recovery == RecoveryReason.None && requiredSnapshotIndex > used.Path.Length;
        if (wasAllInSnapshot) changes.AddRange(FoundStorage.Written(reason, 1, requiredSnapshotIndex), "sync");
        changes.AddRange(corrupted.Select(snapshot => $"set aside {snapshot.Id.Last}"));

        NodeRecovery start = NodeRecovery.Read(storage, storage, storage, Sessions, isOnlyVoter);
        SameList("what a start changes", changes, storage.Changes);
        Same("the snapshot of a start, and whether it has a state", (used.Id, !used.Id.IsNone), (start.Snapshot, start.Restore is not null));
        SameList("the states that a start keeps", used.Id.IsNone ? [] : [used.Id], storage.Restored);
        LogTree.Compare(log, start.Log);
        Same("the members", LogTree.MembersOf(log), start.Members);
        Same("term and vote", found.HardState.Term < used.Id.Last.Term ? new HardState(used.Id.Last.Term, NodeId.None) : found.HardState, start.HardState);
        LogRecovery reported = start.Storage;
        Same("why a start recovers, and what is committed",
            (reason, isLost ? 0 : Math.Min(found.Committed, log.Length)), (reported.Recovery, reported.Committed));
        Same("the pieces that others may ask for", (found.Pieces?.Count ?? 0) + (isCut ? 1 : 0), reported.Pieces?.Count ?? 0);
        Same("whether a gap may be filled", !isLost && !isCut && found.EntriesAfterGap?[0].Index > start.Log.FirstIndex, reported.MayBeFilled);
        IEnumerable<string> problems = corrupted.Select(snapshot => FoundStorage.CorruptionOf(snapshot.Id)).Append(found.Damage).Where(text => text.Length > 0);
        string[] told = reported.Damage.Length == 0 ? [] : reported.Damage.Split("; ");
        if (isMissing)
            Holds(told is [var first, ..] && first.Contains($"up to {requiredSnapshotIndex},", StringComparison.Ordinal), "a missing snapshot is named");
        SameList("the damage that is told", problems, told.Skip(isMissing ? 1 : 0));
    }

    /// <summary>Checks that the only voter fails to start and leaves its log unchanged, because the snapshot may still be put back.</summary>
    private static void ExpectStartupFailure(FoundStorage storage, string lost)
    {
        string rejection = "";
        try
        {
            NodeRecovery.Read(storage, storage, storage, Sessions, isOnlyVoter: true);
        }
        catch (StorageDamagedException rejected)
        {
            rejection = rejected.Message;
        }

        Holds(rejection.Contains(lost, StringComparison.Ordinal), "the only voter does not cut its log for a lost snapshot, and names that");
        SameList("what a refused start changes", [], storage.Changes);
        SameList("the states that a refused start keeps", [], storage.Restored);
    }
}
