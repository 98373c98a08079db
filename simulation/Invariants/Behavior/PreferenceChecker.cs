using DEngine.Core.Nodes;
using DEngine.Core.Orders;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>
/// Checks a leader's transfers to preferred nodes against the frames that it has received (E7). The target must be a preferred voter that has long been
/// responding and has reported no trouble. An operator's transfer or step-down suspends the preference for a while, and the leader must not attempt a
/// transfer during that time. The delay between attempts must grow.
/// </summary>
internal sealed class PreferenceChecker(Node node, NodeOptions options)
{
    /// <summary>The number of doublings of the delay between attempts that are checked. Later delays are so long that no run reaches them.</summary>
    private const int DoublingsChecked = 6;

    private readonly RaftNode _raft = node.Raft;
    private readonly Dictionary<NodeId, (TimeSpan HeardAt, TimeSpan TroubleAt)> _peers = [];
    private (long Term, TimeSpan Until) _suspended;
    private (int Count, TimeSpan At) _attempts;
    private long _term;

    /// <summary>The leader's last index at a recent time, and at least two election timeouts before that.</summary>
    private (TimeSpan At, long Index, long OlderIndex) _logEnd;

    /// <summary>The target of the last attempt in this term. Its transfer starts when the leader services have stopped.</summary>
    private NodeId _target;

    /// <summary>
    /// The time for which a target must have been healthy. It is less than the documented time, to be as lenient as the <see cref="Bounds"/> are.
    /// </summary>
    private TimeSpan HealthyTime => options.Raft.ElectionTimeoutMax * 3;

    public void OnFrame(in ReceivedFrame received, TimeSpan now)
    {
        if (options.PreferredLeaders.Count == 0 || !_raft.IsLeader) return;
        ForgetEarlierTerm();
        if (now - _logEnd.At > options.Raft.ElectionTimeoutMax * 2) _logEnd = (now, _raft.Log.LastIndex, _logEnd.Index);
        bool wasSilent = !_peers.TryGetValue(received.From, out (TimeSpan HeardAt, TimeSpan TroubleAt) peer)
            || now - peer.HeardAt > options.Raft.ElectionTimeoutMax * 2;
        bool isFull = received is { IsValid: true, Kind: MessageKind.MemoryNotice }
            && received.As<MemoryNotice>() is { ReportsFullDisk: true } notice && notice.Term == _term;
        _peers[received.From] = (now, wasSilent || isFull ? now : peer.TroubleAt);
    }

    public void OnEvent(NodeEvent happened, TimeSpan now)
    {
        ForgetEarlierTerm();
        if (happened is OrderAnswered { Order.Kind: OrderKind.Transfer or OrderKind.StepDown, Answer.Status: OrderStatus.Done } && _raft.IsLeader)
            _suspended = (_term, now + (options.PreferenceSuspension / 2));
        if (happened is not MovingToPreferredLeader { Target: var target }) return;
        if (_raft.IsLeader && FindError(target, now) is { } error)
            throw new ViolationException($"PREF {node.Id} moves leadership to {target} in term {_raft.Term}, {error}");
        (_target, _attempts) = (target, (_attempts.Count + 1, now));
    }

    /// <summary>
    /// Returns true if the leader has reported an attempt to move leadership to this preferred node, which justifies the transfer that has begun. The
    /// attempt is then forgotten, so that it justifies only one transfer.
    /// </summary>
    public bool TakeAttempt(NodeId target)
    {
        if (_target != target) return false;
        _target = NodeId.None;
        return true;
    }

    private string? FindError(NodeId target, TimeSpan now)
    {
        if (!options.PreferredLeaders.Contains(target) || options.PreferredLeaders.Contains(node.Id)) return "contrary to its list of preferred leaders";
        if (_raft.Membership.Find(target) is not { IsVoter: true, IsWitness: false }) return "which cannot lead";
        if (_suspended.Term == _term && now < _suspended.Until) return "although a transfer request has suspended the preference";
        if (!_peers.TryGetValue(target, out (TimeSpan HeardAt, TimeSpan TroubleAt) peer) || now - peer.HeardAt > options.Raft.ElectionTimeoutMax * 2)
            return "which is silent";
        if (now - peer.TroubleAt < HealthyTime) return "which was recently silent or had a full disk";
        if (_raft.ProgressOf(target)!.Match < _logEnd.OlderIndex) return $"which has long lacked entry {_logEnd.OlderIndex}";
        if (node.Machines?.Set.Registry.Records.Values.Any(record => record.Halts.ContainsKey(target.Value)) == true) return "which has reported a halt";
        bool isTooSoon = _attempts.Count > 0 && now - _attempts.At < HealthyTime * (1 << Math.Min(_attempts.Count, DoublingsChecked));
        return isTooSoon ? $"too soon after attempt {_attempts.Count}" : null;
    }

    private void ForgetEarlierTerm()
    {
        if (_term == _raft.Term) return;
        (_term, _target, _logEnd) = (_raft.Term, NodeId.None, default);
        _peers.Clear();
    }
}
