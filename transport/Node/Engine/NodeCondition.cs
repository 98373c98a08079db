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
/// Explains why a node is not serving requests, in messages for callers, health checks and operators. <see cref="NodeHealth"/> derives the advice from what the
/// event loop has published, so any thread may use this class, and the result reflects a recent pass.
/// </summary>
internal sealed class NodeCondition(
    uint node, LoopCounters counters, EngineMetrics metrics, Func<LeaderInfo?> leader, Func<string?> rejection, Func<string?> missing,
    Func<NodeId, bool> isConnected)
{
    public const string Stopped = RequestErrors.Stopped;

    private const string LacksValue =
        "This node cannot apply entries, because a committed write needs a value that is unreadable in its page files. The node's log names the file.";

    private const string NeedsNoOperator = "No action is needed as long as it makes progress.";

    private const string Replacing = "This node is being replaced. It becomes a voter again when it has caught up with the leader.";

    /// <summary>Returns why this node commits nothing although it is the leader. It returns null unless the node is such a stalled leader.</summary>
    public Func<string?> WhyStalled { get; init; } = static () => null;

    public Func<ValueWait> ValueWaitNow { get; init; } = static () => ValueWait.None;

    /// <summary>This node's <c>replace_empty_after_secs</c>. The leader's value is the one that applies, but it is usually the same.</summary>
    public int ReplaceEmptyAfterSeconds { get; init; }

    private string ReplacementAdvice =>
        $"stop the node, run `dengine reset` with its configuration, start it, and run `dengine replace {node}` (ReplaceMemberAsync). "
        + "If no leader can be elected, do not reset anything, and see docs/operating/recovery.md";

    /// <summary>
    /// The reason why all requests except eventual reads are rejected immediately, or null if requests are accepted. Waiting on this node would not help, and
    /// another node may be able to serve them.
    /// </summary>
    public string? WhyRejected => DescribeProblem(Health) ?? WitnessProblem;

    /// <summary>
    /// The reason why requests would be rejected or kept waiting, as far as this node can tell by itself. If it is null, the leader has to be asked.
    /// </summary>
    public string? WhyNotReady => Health switch
    {
        { Advice: Advice.AwaitLeader } => Recovering,
        { Advice: Advice.FreeDiskSpace } when Pressure == DiskPressure.Full => DiskFull,
        var health => DescribeProblem(health) ?? (leader() is { } known ? DescribeLeaderConnection(known) ?? WhyStalled() ?? RepairProblem : NoLeader),
    };

    /// <summary>
    /// The reason why a request has timed out while waiting. A node that is catching up may still respond in time, so its catch-up stage explains a failure,
    /// but never causes one.
    /// </summary>
    public string? WhyWaiting => WhyNotReady ?? (LagProblem is { } lag && counters.Members.Replacing.Value == node ? $"{Replacing} {lag}" : LagProblem);

    /// <summary>Whether this node has connections to a majority of the voters. They stay open while a peer's event loop is blocked.</summary>
    public bool ReachesMajority => counters.Members.IsQuorum(Reaches);

    /// <summary>The reason why a voter would not vote yet, although it may serve requests. Null if it would vote, or if it is meant to be a learner.</summary>
    public string? WhyNoVote => counters.Members switch
    {
        var members when members.Replacing.Value == node => Replacing,
        { IsInitial: true } members when members.IsVoter(new NodeId(node)) =>
            "This node cannot vote yet, because its log does not contain the cluster membership.",
        _ => null,
    };

    /// <summary>The reason why a lagging follower will not catch up by itself, or null if none is known.</summary>
    public string? WhyBehind => Pressure != DiskPressure.NoSpaceForState && !metrics.IsStorageFull ? null
        : "This node's disk has no space for the data that the leader sends. Free up space on the volume of its data directory; no restart is needed. "
            + "If the leader's log says that it lacks disk space to prepare a snapshot, free up space there first, because a reset does not help until then. "
            + $"Otherwise, if this node's volume can hold one copy of the data, you can also {ReplacementAdvice}.";

    /// <summary>The message that explains why there is no data loss to accept on this node.</summary>
    public string WhyNoLossToAccept => DescribeDirectoryStatus(counters.Standing) is { } standing
        ? $"There is no data loss to accept on this node, because the cluster does not recognize it as a member. {standing}"
        : "There is no data loss to accept on this node, because it has every entry that it acknowledged. Accept the loss on the nodes that are recovering. "
            + "This node becomes their leader as soon as a majority can vote.";

    /// <summary>
    /// Returns the message that explains why a request to accept a data loss was rejected: node <paramref name="holder"/> has, or may have, a longer log.
    /// </summary>
    public static string WhyLossNotAccepted(uint holder, long last) => last == 0
        ? $"The data loss was not accepted: node {holder} has not responded since this node started, and may have a longer log. If it is down, start it. If it "
            + $"is running, retry in a moment. Add `--give-up {holder}` only if its log is permanently lost, for example if it runs on an empty data directory."
        : $"The data loss was not accepted: node {holder} has the longest known log, which ends at entry {last}, and that log would be discarded. If it is a "
            + "voter with data, start it; a witness has no data to contribute. If it is a learner, save its data first (docs/operating/recovery.md). Add "
            + $"`--give-up {holder}` only if that log is permanently lost or not wanted.";

    /// <summary>
    /// Describes the voters that are connected but unresponsive, or whose data directory is not recognized. Each sentence starts with a space. Returns an empty
    /// string if there are none.
    /// </summary>
    public string DescribeVoters(EngineStatus status, TimeSpan silenceThreshold)
    {
        EngineMember[] voters = [.. status.Members.Where(member => member.IsVoter && isConnected(new NodeId(member.Id)))];
        EngineMember[] replaced = [.. voters.Where(voter => voter.Problem == EngineMember.Replaced)];
        EngineMember[] silent = [.. voters.Except(replaced).Where(voter => voter.Problem == EngineMember.Unreachable || voter.LastHeard >= silenceThreshold)];
        string directories = replaced.Length == 1 ? "directory" : "directories";
        return (silent.Length == 0 ? "" : $" This node gets no response from {Names(silent)}, which may be frozen, overloaded or partitioned.")
            + (replaced.Length == 0 ? "" : $" The cluster does not recognize the data {directories} of {Names(replaced)}: see docs/operating/recovery.md.");

        static string Names(EngineMember[] members) => Nodes([.. members.Select(member => member.Id)]);
    }

    private NodeHealth Health => new()
    {
        HasDigestMismatch = counters[NodeNumber.DoubtIndex] > 0,
        Standing = counters.Standing,
        IsRecovering = counters.Recovery != RecoveryReason.None,
        IsMajorityLost = metrics.IsMajorityLost,
        KnowsLeader = leader() is not null,
        IsDiskFull = Pressure != DiskPressure.None,
        LacksSpaceForState = Pressure == DiskPressure.NoSpaceForState,
        IsCatchingUp = counters.Lag.Stage != LagStage.None,
    };

    /// <summary>Describes the problem that keeps the node from serving until an operator acts, or returns null if there is none.</summary>
    private string? DescribeProblem(NodeHealth health) => health.Advice switch
    {
        Advice.StartAllNodes => DescribeDigestMismatch(counters[NodeNumber.DoubtIndex]),
        Advice.FreeDiskSpace when health.Standing != DirectoryStatus.Member =>
            health.LacksSpaceForState ? NoSpaceForState : DescribeDirectoryStatus(health.Standing),
        Advice.Replace or Advice.ResetAndReplace or Advice.Join => DescribeDirectoryStatus(health.Standing),
        Advice.RestoreMajority => MajorityLost,
        Advice.None or Advice.AwaitLeader or Advice.FreeDiskSpace => LostValueProblem,
        _ => throw new InvariantViolationException($"unknown advice {health.Advice}"),
    };

    /// <summary>Describes how far this node has caught up with its leader, and whether an operator has to act. Null if no catch-up is in progress.</summary>
    private string? LagProblem => counters.Lag.Stage switch
    {
        LagStage.None or LagStage.FillsGap => null,
        LagStage.RejectsState => StageText.DescribeLag(LagStage.RejectsState, counters),
        LagStage.AwaitsLeader when WhyBehind is null =>
            $"{StageText.DescribeLag(LagStage.AwaitsLeader, counters)} If this persists, see the leader's log. {NeedsNoOperator}",
        var stage => $"{StageText.DescribeLag(stage, counters)} {(counters.Leader.Value == node ? null : WhyBehind) ?? NeedsNoOperator}",
    };

    private string? RepairProblem => ValueWaitNow() != ValueWait.ForRepair ? null
        : counters.Lag.Stage != LagStage.AppliesEntries && LagProblem is { } transfer ? $"{LacksValue} {transfer}"
        : $"{LacksValue} The node keeps retrying, and requests the value from the other members. If the problem persists, check the disk, and see "
            + "docs/operating/recovery.md.";

    private string? LostValueProblem => ValueWaitNow() != ValueWait.ForOperator ? null : $"{LacksValue} {PageAdvice.ForWaitingLoneNode}";

    private string? WitnessProblem => counters[NodeNumber.Witness] == 0 ? null : "This node is a witness: it votes, and has no data. Ask another node.";

    private string Recovering =>
        "This node has lost entries that it acknowledged ("
        + (counters.Recovery == RecoveryReason.Damaged
            ? "its log or a snapshot was corrupted or lost"
            : "they had not been flushed to disk when the power or the disk failed")
        + "), "
        + (leader() is null ? $"and is waiting for a leader to bring it up to date.{GapRepairNote}{MissingMembersAdvice}"
            : $"and the leader is bringing it up to date. {LagProblem ?? WhyBehind}".TrimEnd());

    private string GapRepairNote => counters.Lag.Stage == LagStage.FillsGap ? $" {StageText.DescribeLag(LagStage.FillsGap, counters)}" : "";

    private string MissingMembersAdvice => leader() is null && missing() is { } silent
        ? $" No leader can be elected without node {silent}, which has not responded for a long time. Start it or, if it is permanently lost, see "
            + "`dengine accept-loss` (AcceptLossAsync)."
        : "";

    private string NoLeader => rejection() is { } rejected ? $"No leader is known. {rejected}"
        : (BootstrapProblem ?? MajorityProblem) is { } few ? $"No leader is known. {few}"
        : "No leader is known: an election is in progress, fewer than a majority of the voters are up, or too many voters report that they have lost data.";

    private string MajorityLost =>
        "A majority of the voters have lost acknowledged entries, so no leader can be elected yet. Start every node that is down, so that each can send the "
        + "others the entries that it can read. If a node's log reports missing or corrupted files, put back intact copies and restart that node. If a node "
        + "cannot be brought back, or if all nodes are running and the problem persists, run `dengine accept-loss --endpoints HOST:PORT --yes` "
        + "(AcceptLossAsync) against a majority of the voters, one at a time, to continue with the remaining data. Acknowledged writes may then be lost, so "
        + "first use `--dry-run` and copy the data directories." + MissingMembersAdvice;

    private DiskPressure Pressure => (DiskPressure)counters[NodeNumber.DiskPressure];

    private static string NoSpaceForState =>
        "This node's disk has no space for the leader's state in addition to its own files. Enlarge the volume, or delete keys on the leader.";

    private static string DiskFull =>
        "This node's disk is full, and the space reserved for deletions is used up. Free up space on the volume of its data directory; no restart is needed. "
        + "If the volume shows free space, check its inodes (df -i) and quotas. A node that starts from a full copy of a backup needs twice the backup's size.";

    private string? MajorityProblem
    {
        get
        {
            Membership members = counters.Members;
            if (members.IsQuorum(Reaches)) return null;
            return $"This node has no connection to {Nodes(UnreachableVoters(members))}: fewer than a majority of the voters are reachable. "
                + $"Writes need {members.Majority} of "
                + $"{members.Voters.Length} voters.";
        }
    }

    private string? BootstrapProblem =>
        counters.Members is { History.IsNone: true } members && members.IsVoter(new NodeId(node)) && UnreachableVoters(members) is [_, ..] unreachable
        ? $"The first startup of a cluster requires every voter, but this node has no connection to {Nodes(unreachable)}. "
            + $"Start {(unreachable.Length == 1 ? "that node" : "those nodes")}, or correct initial_cluster."
        : null;

    public static string Nodes(uint[] ids) => ids.Length > 1 ? $"nodes {string.Join(", ", ids[..^1])} and {ids[^1]}" : $"node {string.Join(", ", ids)}";

    private uint[] UnreachableVoters(Membership members) => [.. members.Voters.ToArray().Where(voter => !Reaches(voter)).Select(voter => voter.Value)];

    private bool Reaches(NodeId other) => other.Value == node || isConnected(other);

    private string? DescribeLeaderConnection(LeaderInfo known) =>
        known.NodeId == node ? MajorityProblem : Reaches(new NodeId(known.NodeId)) ? null
            : MajorityProblem ?? $"This node has no connection to its leader, node {known.NodeId}.";

    private static string DescribeDigestMismatch(long index) =>
        $"This node's state at entry {index} differs from another node's, and no majority has decided yet which is correct. The node serves no requests until "
        + "then. Make sure that all nodes are running.";

    private string? DescribeDirectoryStatus(DirectoryStatus standing) => standing switch
    {
        DirectoryStatus.Member => null,

        // The node learns that it is a member only from the snapshot or the entry that it is about to receive.
        DirectoryStatus.Replaced or DirectoryStatus.Removed when LagProblem is { } lag =>
            $"The leader is adding node {node} as a member with its current data directory. Use another node in the meantime. {lag}",
        DirectoryStatus.Replaced when ReplaceEmptyAfterSeconds > 0 && counters.Members.History.IsNone =>
            $"The data directory of node {node} is empty, and is not the one that the cluster knows. The leader replaces the member automatically after "
            + $"{ReplaceEmptyAfterSeconds} s (replace_empty_after_secs), and logs what it is waiting for. To replace it immediately, run "
            + $"`dengine replace {node}` (ReplaceMemberAsync). Both require a leader: if a majority of the data directories is lost, do not reset any other "
            + "node, and see `dengine recover`",
        DirectoryStatus.Replaced =>
            $"The data directory of node {node} is not the one that the cluster knows: its disk was wiped or swapped, or it was started with a different "
            + $"directory. Put the old directory back or, if it is lost, run `dengine replace {node}` (ReplaceMemberAsync). "
            + "That requires a leader: if a majority of the data directories is lost, do not reset any other node, and see `dengine recover`. "
            + "To recreate the whole cluster from scratch, stop all of its nodes, and start them with empty data directories",
        DirectoryStatus.OlderImage =>
            $"Node {node} is running on an older image of its data directory, or another process is running on a copy of it: the cluster has seen a later "
            + $"startup of this directory. Stop the copy, and put the newest directory back. If that is lost, {ReplacementAdvice}",
        DirectoryStatus.Abandoned =>
            $"Node {node} has entries that the cluster discarded when a data loss was accepted. Keep a copy of its data directory, then {ReplacementAdvice}",
        DirectoryStatus.Removed =>
            $"Node {node} is not a member: it was removed, or it never joined. Use another node, or add this one with "
            + $"`dengine join {node} --address HOST:PORT` (JoinMemberAsync).",
        DirectoryStatus.OtherCluster =>
            $"Node {node} has formed a cluster of its own, but nodes that list it as a peer belong to a different cluster. If this node has the correct data, "
            + $"reset those nodes. Otherwise, keep a copy of its data directory, list those nodes in its initial_cluster, {ReplacementAdvice}",
        _ => throw new InvariantViolationException($"unknown standing {standing}"),
    };
}
