using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Trials.RaftParts;

namespace DEngine.Simulation.Trials.BareRaft;

/// <summary>A node that has just been started, on a new directory or on that of any kind of member, and what it was started with.</summary>
internal sealed record RaftStart(RaftNode Raft, RaftOptions Options, TimeSpan At, long Term, TimeSpan ProtectedBefore, bool KnowsCommitted)
{
    public static RaftStart Draw(Chooser draw)
    {
        var options = new RaftOptions
        {
            ElectionTimeoutMin = Chooser.Unit * 8,
            ElectionTimeoutMax = Chooser.Unit * 10,
            HeartbeatInterval = draw.Units(2, 3),
            LeaseDuration = draw.Units(3, 7),
            AppendEntriesMax = 2,
            AppendBytesMax = 2048,
            InflightMessagesMax = draw.OneOf(1, 4),
            RoundsRemembered = draw.OneOf(2, 16),
        };
        var id = new NodeId((uint)draw.Between(1, 2));
        bool hasDirectory = draw.Chance(0.94);
        Membership listed = DrawMembers(draw, id, history: null);
        var log = new RaftLog(capacity: 16);
        if (draw.Chance(0.8))
        {
            Membership members = DrawMembers(draw, id, hasDirectory ? Chooser.History : HistoryId.None);
            log.Append(new Entry(new LogPosition(1, 1), EntryKind.Membership, MembershipFormat.Write(members)));
            for (int more = draw.Below(3); more > 0; more--) log.Append(new Entry(new LogPosition(1, log.LastIndex + 1), EntryKind.Noop, default));
        }

        long term = log.Last.Term + draw.OneOf(0, 0, 1);
        long committed = draw.Between(0, log.LastIndex);
        RecoveryReason recovery = draw.Chance(0.8) ? RecoveryReason.None : draw.Chance(0.9) ? RecoveryReason.Damaged : RecoveryReason.Superseded;
        DirectoryStamp directory = hasDirectory
            ? Chooser.Stamp(Chooser.DirectoryOf(id), (uint)draw.Between(1, 2)) with { ProtectsMs = Chooser.UnitMs * draw.OneOf(0u, 8u, 12u) }
            : default;
        bool knowsCommitted = committed > 0 || (log.LastIndex == 0 && recovery == RecoveryReason.None);
        TimeSpan at = draw.Units(20, 30);
        var raft = new RaftNode(
            id, listed, options, new HardState(term, NodeId.None), log, new DeterministicRandom((ulong)draw.Below(int.MaxValue)), at,
            snapshots: new SnapshotPolicy { RetainedEntries = draw.Below(2) }, recovery: recovery, directory: directory, committed: committed);
        return new RaftStart(raft, options, at, term, TimeSpan.FromMilliseconds(directory.ProtectsMs), knowsCommitted);
    }

    /// <param name="draw">The source of choices.</param>
    /// <param name="self">The node under trial: mostly a voter.</param>
    /// <param name="history">Null: these are the members that a file lists. None: no directories are in use.</param>
    public static Membership DrawMembers(Chooser draw, NodeId self, HistoryId? history)
    {
        (double present, double votes) = draw.OneOf((0.8, 0.8), (0.8, 0.8), (0.8, 0.8), (1.0, 1.0), (0.3, 0.0));
        List<Member> members = [];
        for (var node = new NodeId(1); node.Value <= Chooser.Nodes; node = new NodeId(node.Value + 1))
        {
            if (!draw.Chance(node != self ? present : history is null ? 1 : 0.92)) continue;
            NodeIdentity directory = history?.IsFormed != true ? NodeIdentity.None
                : draw.Chance(0.85) ? Chooser.DirectoryOf(node)
                : draw.OneOf(NodeIdentity.None, NodeIdentity.None, Chooser.OtherDirectoryOf(node));
            bool isVoter = draw.Chance(node == self ? 0.88 : votes);
            members.Add(new Member(
                node, isVoter ? MembershipRole.Voter : MembershipRole.Learner, directory, directory.IsNone ? default : Chooser.Life(1),
                draw.Chance(0.05) ? MemberAttributes.Witness : default));
        }

        if (!members.Exists(member => member.IsVoter)) return DrawMembers(draw, self, history);
        NodeId[] removed = !members.Exists(member => member.Id == self) && draw.Chance(0.6) ? [self] : [];
        return history is null ? new Membership(members, isInitial: true) : new Membership(members, false, history.Value, FeatureLevel.First, default, removed);
    }
}
