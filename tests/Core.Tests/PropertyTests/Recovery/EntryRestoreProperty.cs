using DEngine.Core.Log;
using DEngine.Core.Raft;
using DEngine.Core.Recovery;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Tests.Shared;
using static DEngine.Core.Tests.PropertyTests.Recovery.LoneNode;
using static DEngine.Core.Tests.PropertyTests.Recovery.RecoveryAssert;

namespace DEngine.Core.Tests.PropertyTests.Recovery;

/// <summary>
/// Entries for a gap arrive when the log may have diverged. They are restored if and only if they replace nothing that is committed or that a
/// leader has matched. The membership and the disk writes must follow the log (Y5).
/// </summary>
internal static class EntryRestoreProperty
{
    public static void Run(DeterministicRandom random)
    {
        var dice = new TestDice(random);
        var tree = new LogTree(dice, namesMembers: true);
        for (int attempt = 0; attempt < 16; attempt++) Attempt(dice, tree);
    }

    private static void Attempt(TestDice dice, LogTree tree)
    {
        Entry[] held = tree.GeneratePath(), whole = tree.GeneratePath(lengthMin: 1);
        int snapshotIndex = dice.Chance(0.6) ? 0 : dice.Between(0, held.Length), shared = LogTree.Shared(held, whole);
        int first = dice.Between(1, dice.Chance(0.8) ? Math.Min(shared + 1, whole.Length) : whole.Length);
        bool touches = first > snapshotIndex && first <= held.Length + 1;

        // The caller guarantees that the log matches before the first entry.
        if (touches && first > shared + 1) return;
        int kept = dice.Chance(0.6) ? snapshotIndex : dice.Between(snapshotIndex, held.Length);
        RecoveryReason reason = dice.Chance(0.85) ? RecoveryReason.Damaged : (RecoveryReason)dice.Between(0, 3);
        RaftLog log = LogTree.LogOf(held, snapshotIndex);
        var raft = new RaftNode(
            Self, Three, Options, new HardState(LogTree.Terms, NodeId.None), log, dice.Fork(), TimeSpan.Zero, SnapshotAt(log.Base), recovery: reason,
            committed: kept);
        var node = new LoneNode(raft);
        bool hasLeader = dice.Chance(0.25), isAccepted = dice.Chance(0.1);
        if (hasLeader)
        {
            var request = new AppendRequest(LogTree.Terms, LogTree.At(held, dice.Between(snapshotIndex, held.Length)), CommitIndex: 0, Round: 1, EntryCount: 0);
            node.Pass(() => raft.OnAppendRequest(Three.Voters[1], request, [], node.Now));
            kept = Math.Max(kept, (int)request.Previous.Index);
        }

        if (isAccepted) node.Pass(() => raft.AcceptLoss(node.Now, [.. raft.Membership.Members.ToArray().Select(member => member.Id)]));
        node.Now += TimeSpan.FromMilliseconds(5);
        bool isNews = shared < whole.Length;
        bool fits = reason == RecoveryReason.Damaged && !isAccepted && touches && (!isNews || shared >= kept);
        if (dice.Chance(0.5))
        {
            int behind = dice.Chance(0.05) ? first - 1 : dice.Between(first, whole.Length);
            fits &= behind >= first;
            node.Pass(() => Same("whether a gap is filled", fits, raft.TryFill(whole[(first - 1)..behind], whole[behind..], node.Now)));
            RecoveryStage[] stages = fits ? [RecoveryStage.Filled] : [];
            SameList("what is told of a fill", stages, node.Output.Events.OfType<RecoveryEvent>().Select(happened => happened.Stage));
            SameList("the fills that are written", fits ? whole[(first - 1)..behind] : [], node.Batch.Fills);
            Same("where the filled log ends", fits ? log.LastIndex : 0, node.Batch.FilledThrough);
            if (fits) reason = RecoveryReason.None;
        }
        else
        {
            fits &= !hasLeader && LogTree.LastOf(whole) > LogTree.LastOf(held);
            node.Pass(() => raft.TryExtend([.. whole[(first - 1)..]], node.Now));
            SameList("the entries that are written", fits ? whole[shared..] : [], node.Batch.Entries.ToArray());
        }

        Entry[] due = fits && isNews ? whole : held;
        LogTree.Compare(due, log);
        Same("why the node recovers", reason, raft.Recovery);
        Same("what is durable", LogTree.Shared(held, due), raft.DurableIndex);
        Same("the members", LogTree.MembersOf(due, snapshotIndex) ?? Three, raft.Membership);
        Same("the number of peers", raft.Membership.Members.Length - 1, raft.Peers.Length);
    }
}
