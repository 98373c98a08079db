using DEngine.Core.DiskSpace;
using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Engine.Texts;
using DEngine.Network.Service;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Runtime.EventLoop;

namespace DEngine.Engine;

/// <summary>
/// Why a node does not serve, in the words that callers, health checks and operators are given. <see cref="NodeHealth"/> decides the advice from what
/// the loop has published, so any thread may ask, and the answer is as of some recent pass.
/// </summary>
internal sealed class NodeCondition(
    uint node, LoopCounters counters, EngineMetrics metrics, Func<LeaderInfo?> leader, Func<string?> refusal, Func<string?> missing,
    Func<NodeId, bool> isConnected)
{
    public const string Stopped = RequestErrors.Stopped;

    private const string LacksValue = "This node applies nothing, because a committed write needs a value that it cannot read from its pages. Its log names the file.";

    private const string NeedsNoOperator = "It needs no operator while it makes progress.";

    private const string Replacing = "This node is being replaced. It gets its vote back when it has caught up with its leader.";

    /// <summary>Why this node leads and commits nothing; it gives null while that is not so.</summary>
    public Func<string?> WhyStalled { get; init; } = static () => null;

    public Func<ValueWait> ValueWaitNow { get; init; } = static () => ValueWait.None;

    /// <summary>Adds to a text what the application has to know beside it.</summary>
    public Func<string, string> Advise { get; init; } = static text => text;

    /// <summary>The node's own <c>replace_empty_after_secs</c>. The leader's decides, and is the same as a rule.</summary>
    public int ReplaceEmptyAfterSeconds { get; init; }

    private string ToReplace =>
        $"stop the node, say `dengine reset` with its configuration, start it, and say `dengine replace {node}`. Where no leader can be elected, reset nothing and see docs/operating/recovery.md";

    /// <summary>Why all but eventual reads is refused at once: waiting here does not help, and another node may serve. Null: requests are taken.</summary>
    public string? WhyRefused => Advised(WhatIsWrong(Health) ?? OfWitness);

    /// <summary>Why requests would be refused or kept waiting, as far as this node can know alone. Null: its leader has to be asked.</summary>
    public string? WhyNotReady => Advised(Health switch
    {
        { Advice: Advice.AwaitLeader } => Recovering,
        { Advice: Advice.MakeRoom } when Pressure == DiskPressure.Full => DiskFull,
        var health => WhatIsWrong(health) ?? (leader() is { } known ? OfWayTo(known) ?? WhyStalled() ?? OfRepair : NoLeader),
    });

    /// <summary>Why a request has waited in vain. A node that catches up may still answer in time, so its stage explains a failure and causes none.</summary>
    public string? WhyWaiting => WhyNotReady ?? Advised(OfLag is { } lag && counters.Members.Replacing.Value == node ? $"{Replacing} {lag}" : OfLag);

    /// <summary>Why a voter would not vote yet, although it may serve; null: it would, or it is meant to be a learner.</summary>
    public string? WhyNoVote => counters.Members switch
    {
        var members when members.Replacing.Value == node => Replacing,
        { IsInitial: true } members when members.IsVoter(new NodeId(node)) => "This node has no vote yet, because its log does not name the members.",
        _ => null,
    };

    /// <summary>Why a follower that is behind will not catch up by itself; null: it knows no reason.</summary>
    public string? WhyBehind => Pressure != DiskPressure.NoRoomForState && !metrics.IsStorageFull ? null
        : "The disk of this node has no room for what its leader sends. Make room on the volume of its data directory; it needs no restart. "
            + $"Or, if the volume has room for the data once, {ToReplace}.";

    /// <summary>Why a loss cannot be accepted here.</summary>
    public string WhyNoLossToAccept => Advise(OfStanding(counters.Standing) is { } standing
        ? $"There is no loss to accept at this node, for it does not count. {standing}"
        : "This node lacks nothing that it has acknowledged: there is no loss to accept here. Give the order to nodes that are recovering; this one leads them as soon as a "
            + "majority counts.");

    /// <summary>Why a loss is not accepted as it was ordered.</summary>
    public static string WhyNotGivenUp(uint holder, long last) => last == 0
        ? $"Nothing was given up: node {holder} has not been heard from since this node started, and may have a longer log. If it is down, start it; if it runs, try again in "
            + $"a moment. Only if its log is gone for good, as when it runs on an empty directory, add `--give-up {holder}` to the order."
        : $"Nothing was given up: node {holder} has the longest log that is known, which ends at entry {last}, and this order would give it up. If it is a voter with data, start it; a witness has none to give. "
        + $"If it is a learner, save its data first (docs/operating/recovery.md). Only if that log is gone for good, or not wanted, add `--give-up {holder}` to the order.";

    /// <summary>Names the voters that are connected and yet of no help, each sentence with a space in front. Empty: there are none.</summary>
    public string DescribeVoters(EngineStatus status, TimeSpan patience)
    {
        EngineMember[] voters = [.. status.Members.Where(member => member.IsVoter && isConnected(new NodeId(member.Id)))];
        EngineMember[] replaced = [.. voters.Where(voter => voter.Problem == EngineMember.Replaced)];
        EngineMember[] silent = [.. voters.Except(replaced).Where(voter => voter.Problem == EngineMember.Unreachable || voter.LastHeard >= patience)];
        return (silent.Length == 0 ? "" : $" This node gets no answer from node {Ids(silent)}: frozen, overloaded or cut off.")
            + (replaced.Length == 0 ? "" : $" The data directory of node {Ids(replaced)} is not the one that the members know: see docs/operating/recovery.md.");

        static string Ids(EngineMember[] members) => string.Join(", ", members.Select(member => member.Id));
    }

    private NodeHealth Health => new()
    {
        IsInDoubt = counters[NodeNumber.DoubtIndex] > 0,
        Standing = counters.Standing,
        IsRecovering = counters.Recovery != RecoveryReason.None,
        IsMajorityLost = metrics.IsMajorityLost,
        KnowsLeader = leader() is not null,
        IsDiskFull = Pressure != DiskPressure.None,
        LacksRoomForState = Pressure == DiskPressure.NoRoomForState,
        IsCatchingUp = counters.Lag.Stage != LagStage.None,
    };

    /// <summary>The troubles that keep a node from serving until an operator acts.</summary>
    private string? WhatIsWrong(NodeHealth health) => health.Advice switch
    {
        Advice.StartAllNodes => Doubt(counters[NodeNumber.DoubtIndex]),
        Advice.MakeRoom when health.Standing != DirectoryStanding.Member => health.LacksRoomForState ? NoRoomForState : OfStanding(health.Standing),
        Advice.Replace or Advice.ResetAndReplace or Advice.Join => OfStanding(health.Standing),
        Advice.RestoreMajority => MajorityLost,
        Advice.None or Advice.AwaitLeader or Advice.MakeRoom => OfLostValue,
        _ => throw new InvariantViolationException($"unknown advice {health.Advice}"),
    };

    /// <summary>How far this node has come with what its leader sends, and whether an operator has to act; null: nothing is under way.</summary>
    private string? OfLag => counters.Lag.Stage switch
    {
        LagStage.None or LagStage.FillsGap => null,
        LagStage.RefusesState => StageText.OfLag(LagStage.RefusesState, counters),
        var stage => $"{StageText.OfLag(stage, counters)} {(counters.Leader.Value == node ? null : WhyBehind) ?? NeedsNoOperator}",
    };

    private string? OfRepair => ValueWaitNow() != ValueWait.ForRepair ? null
        : counters.Lag.Stage != LagStage.AppliesEntries && OfLag is { } transfer ? $"{LacksValue} {transfer}"
        : $"{LacksValue} It tries again, and asks the other members for the value. If that does not end, check the disk, and see docs/operating/recovery.md.";

    private string? OfLostValue => ValueWaitNow() != ValueWait.ForOperator ? null : $"{LacksValue} {PageAdvice.ForWaitingLoneNode}";

    private string? OfWitness => counters[NodeNumber.Witness] == 0 ? null : "This node is a witness: it votes, and has no data. Ask another node.";

    private string Recovering =>
        $"This node lacks part of what it has acknowledged ({(counters.Recovery == RecoveryReason.Damaged ? "its log or a snapshot was damaged or lost" : "it was not synced when the power went or the disk failed")}), "
        + (leader() is null ? $"and waits for a leader to bring it up to date.{Filling}{Missing}"
            : $"and its leader brings it up to date. {OfLag ?? WhyBehind}".TrimEnd());

    private string Filling => counters.Lag.Stage == LagStage.FillsGap ? $" {StageText.OfLag(LagStage.FillsGap, counters)}" : "";

    private string Missing => leader() is null && missing() is { } silent
        ? $" None can be elected without node {silent}, silent for long: start it; if it will not come back, see `dengine accept-loss`."
        : "";

    private string NoLeader => refusal() is { } refused ? $"No leader is known. {refused}"
        : (OfForming ?? OfMajority) is { } few ? $"No leader is known. {few}"
        : "No leader is known: an election is under way, fewer than a majority of the voters are up, or too many of them lack data and say so themselves.";

    private string MajorityLost =>
        "A majority of the voters lacks part of what it has acknowledged, and no node can lead yet. Start every node that is down: each gives the others what it can read. "
        + "If a node's log names missing or damaged files, put sound copies back and restart it. "
        + "If one cannot come back, or if all run and it stays like this, `dengine accept-loss --endpoints HOST:PORT --yes`, said to a majority one by one, has them go on with "
        + "what there is; acknowledged writes may be lost then, so ask with `--dry-run` and copy the data directories first." + Missing;

    private DiskPressure Pressure => (DiskPressure)counters[NodeNumber.DiskPressure];

    private static string NoRoomForState =>
        "The disk of this node has no room for the leader's state beside its own files. Make room: enlarge the volume, or delete keys at the leader.";

    private static string DiskFull =>
        "The disk of this node is full, and the reserve for deletions is used up. Make room on the volume of its data directory; it needs no restart. "
        + "If the volume shows free space, check its inodes (df -i) and quotas. A node that starts from a whole copy of a backup needs twice its size.";

    private string? OfMajority
    {
        get
        {
            Membership members = counters.Members;
            if (members.IsQuorum(Reaches)) return null;
            return $"This node has no connection to node {Away(members)}: fewer than a majority of the voters are in reach. Writes need {members.Majority} of {members.Voters.Length}.";
        }
    }

    private string? OfForming => counters.Members is { History.IsNone: true } members && members.IsVoter(new NodeId(node)) && Away(members) is [_, ..] away
        ? $"The first start of a cluster needs every voter, and this node has no connection to node {away}. Start it, or correct initial_cluster."
        : null;

    private string Away(Membership members) => string.Join(", ", members.Voters.ToArray().Where(voter => !Reaches(voter)).Select(voter => voter.Value));

    private string? Advised(string? text) => text is null ? null : Advise(text);

    private bool Reaches(NodeId other) => other.Value == node || isConnected(other);

    private string? OfWayTo(LeaderInfo known) =>
        known.NodeId == node ? OfMajority : Reaches(new NodeId(known.NodeId)) ? null : OfMajority ?? $"This node has no connection to its leader, node {known.NodeId}.";

    private static string Doubt(long index) =>
        $"What this node has applied up to entry {index} is not what another one has, and no majority has decided yet which is right: nothing is served until then. "
        + "See that all nodes are up.";

    private string? OfStanding(DirectoryStanding standing) => standing switch
    {
        DirectoryStanding.Member => null,

        // The node learns that it is a member only from the state or the entry that is on its way.
        DirectoryStanding.Replaced or DirectoryStanding.Removed when OfLag is { } lag =>
            $"The leader is making node {node} a member on its present data directory. Ask another node meanwhile. {lag}",
        DirectoryStanding.Replaced when ReplaceEmptyAfterSeconds > 0 && counters.Members.History.IsNone =>
            $"The members know node {node} by another data directory, and this one is empty. The leader replaces the member after {ReplaceEmptyAfterSeconds} s "
            + $"(replace_empty_after_secs); its log says what that waits for. To do it at once, say: dengine replace {node}. Both need a leader: if a majority of "
            + "the directories is gone, reset no other node and see `dengine recover`",
        DirectoryStanding.Replaced =>
            $"The members know node {node} by another data directory than it runs on: its disk was wiped or swapped, or it was started in another "
            + $"place. Put the old directory back; if it is gone, say: dengine replace {node}. That needs a leader: if a majority of the directories is gone, "
            + "reset no other node and see `dengine recover`. If the whole cluster is to begin anew, stop all of its nodes, and start them on empty directories",
        DirectoryStanding.OlderImage =>
            $"Node {node} runs on an older image of its data directory, or another process runs on a copy of it: the cluster has heard a later life. Stop the copy, put the newest "
            + $"directory back; if it is gone, {ToReplace}",
        DirectoryStanding.Abandoned =>
            $"Node {node} holds entries that the cluster has given up in an accepted loss. Keep a copy of its data directory, then {ToReplace}",
        DirectoryStanding.Removed => $"Node {node} is not a member: it has been removed, or never was one. Ask another node, or add this one with `dengine join {node} --address HOST:PORT`.",
        DirectoryStanding.OtherCluster =>
            $"Node {node} has formed a cluster by itself, and nodes that take it for their peer belong to another one. If its data is the right one, reset those nodes. "
            + $"If not, keep a copy of its data directory, list them in its initial_cluster, {ToReplace}",
        _ => throw new InvariantViolationException($"unknown standing {standing}"),
    };
}
