using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Core.Orders;
using DEngine.Core.Output;
using DEngine.Core.Witnesses;
using DEngine.Engine.Texts;
using DEngine.Network;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Members;
using DEngine.Protocol.Primitives;
using DEngine.Threads;
using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>The log lines about nodes that join, are promoted, move and leave.</summary>
/// <param name="self">This node's ID.</param>
/// <param name="directory">The identity of this node's data directory.</param>
/// <param name="listed">The members that the configuration lists.</param>
/// <param name="recovered">The members in the log at startup, or null if it has none.</param>
/// <param name="loggers">The logger factory.</param>
internal sealed partial class MembersLog(NodeId self, NodeIdentity directory, Membership listed, Membership? recovered, ILoggerFactory loggers)
{
    private readonly ILogger _roles = loggers.CreateLogger(EngineLog.RolesCategory);
    private readonly ILogger _engine = loggers.CreateLogger(EngineLog.EngineCategory);
    private readonly MonotonicClock _clock = new();
    private readonly Throttle<(NodeId, AdminStatus)> _failures = new(TimeSpan.FromMinutes(1));
    private readonly Throttle<WitnessStage> _witnessed = new(TimeSpan.FromMinutes(1));
    private readonly Throttle<NodeId> _empty = new(TimeSpan.FromMinutes(1));
    private readonly LevelLog _levels = new(self, loggers);
    private bool _isLearner = !(recovered ?? listed).IsVoter(self);
    private bool _isGrowthLogged;
    private bool _isRelianceLogged;
    private string? _witnessWarning;
    private long _term;
    private volatile string? _whyNotJoined = recovered is null && !listed.IsVoter(self)
        ? "This node is asking the members of its initial_cluster to let it join."
        : null;

    public bool IsMemFirst { get; init; }

    /// <summary>The reason why this node forms no cluster although <c>cluster.bootstrap</c> is true, or null if it may form one.</summary>
    public string? WhyNotForming { get; init; }

    public LeaderEventLog LeaderEvents { get; } = new(self, loggers);

    /// <summary>The reason why this node is not yet a member at its address, or cannot be elected. Null if no reason is known. Thread-safe.</summary>
    public string? WhyNotJoined => _whyNotJoined;

    /// <summary>Logs at startup where the configuration file differs from the given membership in a way that matters.</summary>
    public void CompareWithFile(Membership members)
    {
        WarnIfGrown(members);
        uint[] absent = [.. listed.Members.ToArray().Select(member => member.Id).Where(id => id != self && !members.IsMember(id)).Select(id => id.Value)];
        if (absent.Length > 0) OthersListed(_engine, self.Value, string.Join(", ", absent), members.ToString());
        if (members is { IsInitial: false, Members: [var only] } && only.Id == self && listed.Voters is [var founder] && founder != self)
            OwnCluster(_engine, self.Value, founder.Value);
        if (members.Find(self)?.Address is not { } logged || listed.Find(self)?.Address is not { } own || logged == own) return;
        Moved(_engine, self.Value, own, logged);
        _whyNotJoined = $"The cluster membership records this node at {logged}. If it has moved, run `dengine join {self.Value} --address {own}`.";
    }

    /// <summary>Handles an event of the node. Call it only on the event loop.</summary>
    public void OnEvent(NodeEvent happened)
    {
        LeaderEvents.OnEvent(happened);
        switch (happened)
        {
            case RoleChange change:
                _term = change.Term;
                if (!change.Leader.IsNone) _whyNotJoined = null;
                break;
            case WaitingForMembers { Member: var member }:
                string awaited = _whyNotJoined = (member.IsNone ? WhyNotForming : null) ?? DescribeWait(member);
                Waits(_engine, self.Value, awaited);
                break;
            case OutdatedProgram outdated:
                _levels.OnOutdated(outdated);
                break;
            case OldLevelRaised raised:
                _levels.OnRaised(raised);
                break;
            case MembersCommitted committed:
                WarnOfWitnesses(committed.Membership);
                break;
            case WitnessEvent witness:
                OnWitness(witness);
                break;
            case MembershipEvent { Stage: MembershipStage.InEffect, Membership: var members }:
                OnMembers(members);
                break;
            case ChangeProposed proposed:
                foreach (MembershipChange change in proposed.Changes) Proposed(_roles, self.Value, Describe(change, proposed));
                break;
            case EmptyMemberFound empty when _empty.IsDue(empty.Member, _clock.Now, out _):
                Empty(_engine, self.Value, empty.Member.Value, (long)empty.Wait.TotalSeconds);
                break;
            case LearnerStalls stalls:
                Stalls(_engine, self.Value, stalls.Learner.Value, stalls.Lag);
                break;
            case JoinFailed { Order: var request, Answer: var response }:
                string reason = AdminRequestText.Of(request, response);
                if (request.Node == self) _whyNotJoined = reason;
                if (_failures.IsDue((request.Node, response.Status), _clock.Now, out _))
                    NotJoined(_engine, self.Value, request.Node.Value, request.Address, reason);
                break;
        }
    }

    private string DescribeWait(NodeId member) => member.IsNone
        ? "This node's data directory is empty and cluster.bootstrap is false, so it does not form a cluster, and waits for the members to contact it. "
            + $"If it has lost its data, run `dengine replace {self.Value}` against the cluster. "
            + "To create a new cluster, start every voter once with bootstrap = true."
        : $"This node's data directory is empty and node {member.Value} already belongs to a cluster, so this node does not form a new one, "
            + $"and waits for that cluster's leader. Start the other members, and run `dengine replace {self.Value}` against them. "
            + "To create a new cluster, stop all of them and restart this node.";

    private void OnWitness(WitnessEvent happened)
    {
        uint peer = happened.Peer.Value;
        string text = happened.Stage switch
        {
            WitnessStage.ReliedOn =>
                "A server is down or lagging, so a witness counts toward the quorum in its place: this node may hold the only full copy of new writes. "
                + "See `dengine cluster`",
            WitnessStage.Relieved => "The quorum no longer relies on a witness in place of a server",
            WitnessStage.Ahead => $"Node {peer}, a witness, has seen entries up to {happened.Index} that this node does not have. "
                + "Only a server that has them can become the leader, so start that node. If it is running and recovering, run `dengine accept-loss` against "
                + "it; the command is rejected unless its log is the longest. If its data is lost, so is the only full copy of those writes: "
                + "`dengine recover` continues with the data that this node has.",
            _ => $"Node {peer} treats this node as a witness, and sends it no data. Set witness = true in this node's own initial_cluster entry, "
                + "or remove the node and add it again",
        };
        if (happened.Stage == WitnessStage.Ahead) _whyNotJoined = text;
        bool isRelieved = happened.Stage == WitnessStage.Relieved;
        if (isRelieved ? !_isRelianceLogged : !_witnessed.IsDue(happened.Stage, _clock.Now, out _)) return;
        _isRelianceLogged = happened.Stage == WitnessStage.ReliedOn;
        OfWitness(_engine, isRelieved ? LogLevel.Information : LogLevel.Warning, self.Value, text);
    }

    private void WarnOfWitnesses(Membership members)
    {
        string? text = listed.IsWitness(self) && members.IdentityOf(self) == directory && !members.IsWitness(self)
            ? "initial_cluster lists this node as a witness, but the cluster membership does not, so it receives all data. "
                + "To make it a witness, remove it and let it join with an empty data directory"
            : IsMemFirst && members.Members.ToArray().Any(member => member.IsWitness)
                ? "The cluster has a witness, and this node uses MemFirst: a power loss on the servers can lose writes, and then requires manual recovery. "
                    + "Use DiskFirst"
                : null;
        if (text is not null && text != _witnessWarning) OfWitness(_engine, LogLevel.Warning, self.Value, _witnessWarning = text);
    }

    private void OnMembers(Membership members)
    {
        WarnIfGrown(members);
        if (!members.IsVoter(self)) _isLearner = true;
        if (!_isLearner || !members.IsVoter(self) || members.IdentityOf(self) != directory) return;
        _isLearner = false;
        EngineLog.RoleChanged(_roles, self.Value, "Learner", "Follower", _term);
        Promoted(_roles, self.Value);
    }

    private void WarnIfGrown(Membership members)
    {
        if (_isGrowthLogged || !listed.IsAlone(self) || members.IsAlone(self)) return;
        _isGrowthLogged = true;
        Grown(_engine, self.Value);
    }

    private static string Describe(in MembershipChange change, ChangeProposed proposed) => change switch
    {
        { Target: MembershipTarget.Removed } when proposed.Order is null =>
            $"Removing learner {change.Node.Value}: it has made no progress for stale_learner_threshold",
        { Target: MembershipTarget.Removed } => $"Removing node {change.Node.Value}",
        { NewDirectory: not null } => $"Replacing node {change.Node.Value}: it has reported an empty data directory for replace_empty_after_secs",
        { Address: null } => $"Promoting node {change.Node.Value}, which has caught up",
        _ when proposed.Before.IsMember(change.Node) => $"Moving node {change.Node.Value} to {change.Address}",
        _ => $"Adding node {change.Node.Value} at {change.Address} as a learner",
    };

    [LoggerMessage(210, LogLevel.Warning, "[Node {Node}] {Reason}")]
    private static partial void Waits(ILogger logger, uint node, string reason);

    [LoggerMessage(211, LogLevel.Warning, "[Node {Node}] This node's data directory belongs to a single-node cluster, so the node does not join node {Founder} "
        + "from its initial_cluster. To make it join, stop it, run `dengine reset`, and start it. The reset empties its data directory")]
    private static partial void OwnCluster(ILogger logger, uint node, uint founder);

    [LoggerMessage(240, LogLevel.Warning, "[Node {Node}] Node {Peer} reports an empty data directory. "
        + "That member will be replaced (removed, and added back as a new member) if its directory stays empty for {Seconds} s, "
        + "a majority of the voters is healthy, and no other member is being replaced. "
        + "To keep the member's original directory, stop that member now and put the directory back")]
    private static partial void Empty(ILogger logger, uint node, uint peer, long seconds);

    [LoggerMessage(EventId = 86, Message = "[Node {Node}] {Text}")]
    private static partial void OfWitness(ILogger logger, LogLevel level, uint node, string text);

    [LoggerMessage(80, LogLevel.Information, "🎊 NODE {Node} PROMOTED TO VOTER!")]
    private static partial void Promoted(ILogger logger, uint node);

    [LoggerMessage(81, LogLevel.Information, "[Node {Node}] {Change}")]
    private static partial void Proposed(ILogger logger, uint node, string change);

    [LoggerMessage(82, LogLevel.Warning, "[Node {Node}] Learner {Peer} is making no progress, and is {Lag} entries behind. "
        + "It will be removed after stale_learner_threshold seconds without progress. Check that it is running, and read its log output")]
    private static partial void Stalls(ILogger logger, uint node, uint peer, long lag);

    [LoggerMessage(83, LogLevel.Warning, "[Node {Node}] Node {Peer} at {Address} has not joined. {Reason}")]
    private static partial void NotJoined(ILogger logger, uint node, uint peer, string? address, string reason);

    [LoggerMessage(84, LogLevel.Warning, "[Node {Node}] initial_cluster gives this node the address {Own}, but the cluster membership records it at {Logged}. "
        + "If it has moved, run `dengine join {Node} --address {Own}`")]
    private static partial void Moved(ILogger logger, uint node, string own, string logged);

    [LoggerMessage(85, LogLevel.Warning, "[Node {Node}] The cluster has grown. List the other voters in this node's initial_cluster, "
        + "or set cluster.bootstrap = false (no restart is needed). "
        + "Otherwise, it would form a new cluster if it lost its data directory while no other member could reach it")]
    private static partial void Grown(ILogger logger, uint node);

    [LoggerMessage(53, LogLevel.Warning, "[Node {Node}] initial_cluster lists nodes that are not members: {Absent}. "
        + "The membership in the log takes precedence, and is {Members}. Correct initial_cluster, or add a node with `dengine join N`")]
    private static partial void OthersListed(ILogger logger, uint node, string absent, string members);
}
