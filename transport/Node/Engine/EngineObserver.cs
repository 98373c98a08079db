using System.Collections.Concurrent;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Nodes.Machines;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Recovery;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Engine.Texts;
using DEngine.Network;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Greeting;
using DEngine.StateMachines;
using DEngine.Threads;
using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>Turns the events of the node and its connections into log messages and leader change notifications.</summary>
internal sealed class EngineObserver(uint node, ILoggerFactory loggers, ClusterBoard board, EngineMetrics metrics, MembersLog members, string dataDirectory)
    : INodeObserver, ITransportObserver
{
    private readonly ILogger _roles = loggers.CreateLogger(EngineLog.RolesCategory);
    private readonly ILogger _engine = loggers.CreateLogger(EngineLog.EngineCategory);
    private readonly ILogger _transport = loggers.CreateLogger(EngineLog.TransportCategory);
    private readonly MonotonicClock _clock = new();
    private readonly Throttle<NodeId> _undecodable = new(TimeSpan.FromMinutes(1));
    private readonly Throttle<(NodeId, ImpossibleMessage)> _rejected = new(TimeSpan.FromMinutes(1));
    private readonly Throttle<Type> _unreadable = new(TimeSpan.FromMinutes(1));
    private readonly ConcurrentDictionary<uint, string> _rejections = [];
    private volatile string? _missing;
    private volatile ValueWait _valueWait;
    private volatile LoneHalt? _loneHalt;
    private Role _lastLoggedRole = Role.Follower;
    private (NodeId Leader, long Term) _followed;
    private bool _isSnapshotRejected;

    /// <summary>The state machine halt that keeps this node from being ready, or null if there is none. Thread-safe.</summary>
    public LoneHalt? LoneHalt => _loneHalt;

    /// <summary>Handles an event of the node. Called on the event loop.</summary>
    public void OnEvent(NodeEvent happened)
    {
        metrics.OnEvent(happened);
        members.OnEvent(happened);
        MachinesLog.OnEvent(_engine, node, happened);
        if (_engine.IsEnabled(LogLevel.Debug) && DebugText.Of(happened) is { } explanation) EngineLog.Explained(_engine, node, explanation);
        switch (happened)
        {
            case RoleChange change:
                OnRoleChange(change);
                break;
            case RecoveryEvent recovery:
                OnRecovery(recovery);
                break;
            case MembershipEvent membership:
                board.SetMembershipStage(new NodeId(node), membership.Stage);
                OnMembership(membership);
                break;
            case AuthenticationReenabled again:
                EngineLog.LoginsRequiredAgain(_engine, node, again.HasRootPassword
                    ? "Check the users and roles"
                    : "The root user now has no password: use a client certificate for root, or stop the nodes and run "
                        + "`dengine recover --reset-root-password`");
                break;
            case MembersCommitted committed:
                board.Set(committed.Membership);
                break;
            case RejectedMessage rejected:
                OnRejected(rejected);
                break;
            case UndecodableFrame { From: var from, Reason: var reason }:
                if (_undecodable.IsDue(from, _clock.Now, out int more)) EngineLog.Undecodable(_transport, node, from.Value, reason.ToString(), more);
                break;
            case StateDiffers differs:
                EngineLog.StateDiffers(_engine, node, differs.Index, differs.Own, differs.Other.Value, differs.Others);
                break;
            case StateConfirmed { Index: var index }:
                EngineLog.StateConfirmed(_engine, node, index);
                break;
            case PagesCorrupted { Corruption: { } corruption } pages:
                EngineLog.PagesDamaged(
                    _engine, node, corruption, KeyFormatter.Of(pages.Key.Span), pages.MayBeTransient
                        ? $"{PageAdvice.IfTransient} {AdviceFor(pages)}"
                        : AdviceFor(pages));
                break;
            case PageUnreadable { IsForPeer: true } unsent:
                ReadFailureLog.InTransfer(_engine, node, unsent.Failure);
                break;
            case PageUnreadable unreadable:
                ReadFailureLog.InFetch(_engine, node, unreadable.Failure);
                break;
            case PageRewritten rewritten:
                ReadFailureLog.Rewritten(_engine, node, rewritten.Failure);
                break;
            case ValueWaitChanged { Wait: var wait }:
                _valueWait = wait;
                if (wait == ValueWait.ForOperator) ReadFailureLog.LoneNodeWaits(_engine, node, PageAdvice.ForWaitingLoneNode);
                break;
            case LoneHaltChanged { Halt: var halt }:
                _loneHalt = halt;
                break;
            case PagesCorrupted:
                EngineLog.PagesMended(_engine, node);
                break;
            case LogSpaceChange { IsFull: true }:
                EngineLog.StorageFull(_engine, node, dataDirectory);
                break;
            case LogSpaceChange:
                EngineLog.StorageHasRoom(_engine, node);
                break;
            case SnapshotResult result:
                OnSnapshot(result);
                break;
        }
    }

    private string AdviceFor(PagesCorrupted pages) =>
        pages.HasPeers ? PageAdvice.ForPeers
        : _valueWait == ValueWait.None ? PageAdvice.ForRunningLoneNode
        : "The node cannot discard the value while a committed write is waiting for it.";

    /// <summary>
    /// Logs a role change and publishes the leader. A pre-vote changes nothing in the cluster, so a pre-candidate is shown as a follower, which is what it is
    /// to the other nodes.
    /// </summary>
    private void OnRoleChange(RoleChange change)
    {
        Role role = change.To == Role.PreCandidate ? Role.Follower : change.To;
        if (role != _lastLoggedRole || (role == Role.Candidate && change.From == Role.Candidate)) ShowChange(role, change.Term);
        if (role == Role.Follower && !change.Leader.IsNone && _followed != (change.Leader, change.Term))
            EngineLog.Follows(_roles, node, change.Leader.Value, change.Term);
        _followed = (change.Leader, change.Term);
        if (!change.Leader.IsNone) _missing = null;
        board.Set(change.Leader, change.Term);
    }

    private void OnRejected(RejectedMessage rejected)
    {
        if (!_rejected.IsDue((rejected.From, rejected.Word), _clock.Now, out int more)) return;
        string word = rejected.Word switch
        {
            ImpossibleMessage.SecondLeader => $"it claims to be the leader of term {rejected.Said}, but node {rejected.Known} is the leader of that term",
            ImpossibleMessage.ChangedEntry => $"as the leader, it changed entry {rejected.Said}, which it had already sent in the same term",
            ImpossibleMessage.UnreadableMembers => $"entry {rejected.Said} should contain the cluster membership, but cannot be decoded",
            ImpossibleMessage.UnstartedRound => $"it acknowledges round {rejected.Said}, but this leader has only started round {rejected.Known}",
            ImpossibleMessage.UnmadeEntry => $"it claims to have received entry {rejected.Said} from this leader, whose log ends at entry {rejected.Known}",
            ImpossibleMessage.StolenAnswer => $"it responded to a request that was sent to node {rejected.Known}",
            _ => throw new InvariantViolationException($"unknown kind of rejection {rejected.Word}"),
        };
        EngineLog.Refused(_engine, node, rejected.From.Value, word, more);
    }

    private void OnMembership(MembershipEvent happened)
    {
        switch (happened.Stage)
        {
            case MembershipStage.InEffect:
                string listed = happened.Membership.ToString();
                string legend = listed.AsSpan().ContainsAny("(+-") ? " (in parentheses: learners; + and -: about to join and to leave)" : "";
                EngineLog.MembersChanged(_engine, node, listed, happened.Index, legend);
                break;
            case MembershipStage.Replaced:
                EngineLog.Replaced(_engine, node, happened.Known.ToString());
                break;
            case MembershipStage.Forming:
                EngineLog.Forming(_engine, node, happened.Membership.ToString());
                break;
            case MembershipStage.Removed:
                EngineLog.Removed(_engine, node);
                break;
            case MembershipStage.OlderImage:
                EngineLog.OlderImage(_engine, node);
                break;
            case MembershipStage.OtherCluster:
                EngineLog.OtherCluster(_engine, node);
                break;
            case MembershipStage.Recognised:
                EngineLog.Recognised(_engine, node);
                break;
            case MembershipStage.PeerReplaced:
                EngineLog.PeerReplaced(_engine, node, happened.Peer.Value, happened.Known.ToString());
                break;
            case MembershipStage.PeerOlderImage:
                EngineLog.PeerOlderImage(_engine, node, happened.Peer.Value);
                break;
            default:
                throw new InvariantViolationException($"unknown stage {happened.Stage}");
        }
    }

    private void OnRecovery(RecoveryEvent happened)
    {
        switch (happened.Stage)
        {
            case RecoveryStage.Began when happened.Reason == RecoveryReason.Damaged:
                EngineLog.RecoveringFromDamage(_engine, node, happened.Last.Index);
                break;
            case RecoveryStage.Began:
                EngineLog.RecoveringFromPowerLoss(_engine, node, happened.Last.Index);
                break;
            case RecoveryStage.MajorityLost:
                EngineLog.MajorityLost(_engine, node);
                break;
            case RecoveryStage.LossAccepted:
                EngineLog.LossAccepted(_engine, node, happened.Required.Index, happened.Last.Index);
                break;
            case RecoveryStage.LossOrdered:
                EngineLog.LossOrdered(_engine, node, happened.Required.Index, happened.Last.Index);
                break;
            case RecoveryStage.Filled:
                EngineLog.Filled(_engine, node, happened.Last.Index);
                break;
            case RecoveryStage.HeldByLearner:
                EngineLog.HeldByLearner(_engine, node, happened.Required.Index, happened.Last.Index);
                break;
            case RecoveryStage.MembersMissing:
                _missing = happened.Missing is { Count: > 0 } missing ? string.Join(", ", missing.Select(member => member.Value)) : null;
                if (_missing is { } silent) EngineLog.MembersMissing(_engine, node, silent);
                break;
            case RecoveryStage.Abandoned:
                EngineLog.Abandoned(_engine, node, happened.Last.Term, happened.Last.Index, happened.Required.Term, happened.Required.Index);
                break;
            case RecoveryStage.Ended:
                EngineLog.RecoveryEnded(_engine, node, happened.Last.Index);
                break;
            default:
                throw new InvariantViolationException($"unknown stage {happened.Stage}");
        }
    }

    private void OnSnapshot(SnapshotResult result)
    {
        switch (result)
        {
            case SnapshotResult.Saved { Snapshot: var saved }:
                if (!metrics.IsWitness) EngineLog.SnapshotSaved(_engine, node, saved.Last.Index, saved.Bytes);
                break;
            case SnapshotResult.NotSaved { Problem: { } unfit }:
                EngineLog.CaptureFailed(_engine, node, unfit);
                break;
            case SnapshotResult.NotSaved:
                EngineLog.SnapshotNotSaved(_engine, node, dataDirectory);
                break;
            case SnapshotResult.Damaged { Damage: var corruption }:
                EngineLog.SnapshotNotSent(_engine, node, corruption);
                break;
            case SnapshotResult.Received { Snapshot: var received }:
                _isSnapshotRejected = false;
                EngineLog.SnapshotReceived(_engine, node, received.Last.Index, received.Bytes);
                break;
            case SnapshotResult.Stored { Problem: { } problem, Snapshot: var useless } when !_isSnapshotRejected:
                _isSnapshotRejected = true;
                EngineLog.SnapshotUseless(_engine, node, useless.Last.Index, problem);
                break;
            case SnapshotResult.Stored { IsFull: true, Snapshot: var rejected } when !_isSnapshotRejected:
                _isSnapshotRejected = true;
                EngineLog.SnapshotRefused(_engine, node, rejected.Last.Index, rejected.Bytes, dataDirectory);
                break;
        }
    }

    /// <summary>The unresponsive members without which no leader can be elected, or null if there are none or it is too early to tell. Thread-safe.</summary>
    public string? MissingMembers => _missing;

    /// <summary>Whether the next committed entry needs a value that the node has failed to read. Thread-safe.</summary>
    public ValueWait ValueWait => _valueWait;

    /// <summary>Returns the reason why a peer rejects this node's connections, or null if no rejection is known. Thread-safe.</summary>
    public string? RejectionReasonOf(uint peer) => _rejections.GetValueOrDefault(peer);

    public void OnPeerConnected(NodeId peer, string address)
    {
        _rejections.TryRemove(peer.Value, out _);
        EngineLog.PeerConnected(_transport, node, peer.Value, address);
    }

    public void OnPeerLost(NodeId peer, string address, string reason)
    {
        ElectionWarmup.BeginOnce();
        EngineLog.PeerLost(_transport, node, peer.Value, address, reason);
    }

    public void OnDialFailed(NodeId peer, string address, string reason)
    {
        metrics.OnDialFailed(peer.Value);
        EngineLog.DialFailed(_transport, node, peer.Value, address, reason);
    }

    public void OnUnreadable(IOException error)
    {
        if (_unreadable.IsDue(error.GetType(), _clock.Now, out int more)) EngineLog.Unreadable(_engine, node, error.Message, more);
    }

    public void OnResponseCompacted(long revision)
    {
        if (_unreadable.IsDue(typeof(RevisionCompactedException), _clock.Now, out int more)) EngineLog.AnswerOvertaken(_engine, node, revision, more);
    }

    public void OnPeerRefuses(NodeId peer, string address, ServerHello answer)
    {
        string reason = answer.Status switch
        {
            HandshakeStatus.WrongCluster => $"it belongs to cluster \"{answer.ClusterId}\"; check cluster_id and the addresses in initial_cluster",
            HandshakeStatus.WrongNode => $"it is node {answer.Node.Value}; check the addresses in initial_cluster",
            HandshakeStatus.NumberTaken => $"another process is already running as node {node}; give this node a unique node_id",
            HandshakeStatus.OtherHistory =>
                $"its log belongs to a different cluster history ({answer.Directory.History}), because one of the two nodes was restored from a backup or "
                + "formed a new cluster; stop the node that has the wrong data, empty its data directory, and run `dengine replace` for it",
            HandshakeStatus.UnsupportedVersion => answer.Release.DescribePeerMismatch(peer),
            HandshakeStatus.Stopping => "it is stopping",
            HandshakeStatus.BadHello or HandshakeStatus.Ok => "it could not read this node's handshake",
            _ => answer.Status.ToString(),
        };
        _rejections[peer.Value] = reason;
        EngineLog.PeerRefuses(_transport, node, peer.Value, address, reason);
    }

    public void OnConnectionRefused(string source, string reason, int more) => EngineLog.ConnectionRefused(_transport, node, source, reason, more);

    public void OnPeerTwice(NodeId peer, string source) => EngineLog.PeerTwice(_transport, node, peer.Value, source);

    public void OnConnectionFailed(string source, Exception fault) => EngineLog.ConnectionFailed(_transport, fault, node, source, fault.Message);

    public void OnListenerTrouble(string reason) => EngineLog.ListenerTrouble(_transport, node, reason);

    private void ShowChange(Role role, long term)
    {
        EngineLog.RoleChanged(_roles, node, _lastLoggedRole.ToString(), role.ToString(), term);
        if (role == Role.Leader) EngineLog.BecameLeader(_roles, node, term);
        _lastLoggedRole = role;
    }
}
