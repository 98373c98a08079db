using DEngine.Core.Nodes;
using DEngine.Core.Raft;

namespace DEngine.Simulation.Invariants.Conduct;

/// <summary>
/// A client's request waits for nothing but a quorum and the disks, and fails only for a reason. A leader answers a write in the pass that applies it, and a
/// read in the pass in which a quorum has confirmed the next round, which begins within an eighth of a heartbeat interval.
/// </summary>
internal sealed class RequestChecker(Node node, NodeOptions options, INetwork network, PeerViews peers)
{
    private const int RoundsPerHeartbeat = 8;

    private readonly RaftNode _raft = node.Raft;
    private readonly List<Open> _open = [];

    /// <summary>Counts what may fail the requests that wait: another role, term or leader, and refusals of the leader.</summary>
    private int _upsets;
    private TimeSpan? _leaseHeldAt;

    public bool IsStopping { get; set; }

    public void OnUpset() => _upsets++;

    /// <summary>After each input, for a pass may use the lease and then give it up.</summary>
    public void LookAtLease(TimeSpan now)
    {
        if (_raft.HoldsLeaseAt(now)) _leaseHeldAt = now;
    }

    /// <summary>A request is about to be submitted.</summary>
    public void OnAsked(ulong token, bool isRead, TimeSpan now, bool mayUseLease = false)
    {
        LookAtLease(now);
        _open.Add(new Open(token, isRead, mayUseLease, now, _upsets, _raft.IsLeader ? _raft.Term : 0, isRead ? _raft.Round : _raft.Log.LastIndex));
    }

    /// <summary>A request is answered, if it is one that was told of.</summary>
    /// <param name="token">Its token.</param>
    /// <param name="isFailed">The answer is that there is no leader, or that the outcome is unknown.</param>
    /// <param name="now">By the node's clock.</param>
    public void OnAnswered(ulong token, bool isFailed, TimeSpan now)
    {
        int at = 0;
        while (at < _open.Count && _open[at].Token != token) at++;
        if (at == _open.Count) return;
        Open request = _open[at];
        _open.RemoveAt(at);
        if (!isFailed || request.Upsets != _upsets || now - request.Since >= options.ForwardTimeout || !CanServe(request.IsRead)) return;
        throw new ViolationException($"WAIT {node.Id} fails a {(request.IsRead ? "read" : "write")}, although it serves and {_raft.Leader} leads");
    }

    public void OnPass(TimeSpan now)
    {
        if (node.PendingWrites == 0 && node.PendingWriteBytes != 0) throw new ViolationException($"TOLD {node.Id} counts {node.PendingWriteBytes} bytes of writes, and none waits");
        if (!_raft.IsLeader) return;
        LookAtLease(now);
        foreach (Open request in _open)
        {
            if (request.Term != _raft.Term) continue;
            if (!request.IsRead && node.AppliedIndex > request.After) throw Slow($"has applied entry {request.After + 1}, and not answered its client");
            if (!request.IsRead) continue;

            // A read that the lease has served needs no round, and may still wait for committed entries to be applied (seed 11779).
            bool needsRound = !_raft.IsAlone && !(request.MayUseLease && _leaseHeldAt >= request.Since && node.AppliedIndex < _raft.CommitIndex);
            if (needsRound && _raft.Round == request.After && now - request.Since > options.Raft.HeartbeatInterval / RoundsPerHeartbeat)
                throw Slow($"begins no round for a read that has waited {(now - request.Since).TotalMilliseconds} ms");
            if (needsRound && _raft.Round == request.After && node.NextDeadline - request.Since > options.Raft.HeartbeatInterval / RoundsPerHeartbeat)
                throw Slow("would sleep through the round for a read");
            bool isCurrent = _raft.HasCommittedInTerm && node.AppliedIndex == _raft.CommitIndex && _raft.MembershipIndex <= _raft.CommitIndex;
            if (isCurrent && IsConfirmed(request.After + 1))
                throw Slow($"does not answer a read, although a quorum has confirmed round {request.After + 1}");
        }
    }

    private bool IsConfirmed(long round) => Majorities.Agree(
        _raft.Membership, (node.Id, Peers: peers, Round: round),
        static (asked, member) => member.Id == asked.Id || (asked.Peers.Find(member.Id) is { IsDoubtful: false } peer && peer.Confirmed >= asked.Round));

    private bool CanServe(bool isRead)
    {
        if (IsStopping || node.DoubtIndex > 0 || !_raft.IsMember || _raft.IsWitness || _raft.Leader.IsNone) return false;
        if (isRead) return true;
        return _raft.IsLeader ? _raft.TransferTarget.IsNone && node.IsConnectedToQuorum : network.IsConnected(_raft.Leader);
    }

    private ViolationException Slow(string what) => new($"WAIT {node.Id} {what}");

    /// <param name="Token">The client's.</param>
    /// <param name="IsRead">A linearizable or a lease read; else a write.</param>
    /// <param name="MayUseLease">It is a lease read.</param>
    /// <param name="Since">When it came.</param>
    /// <param name="Upsets">How many there had been.</param>
    /// <param name="Term">That the node led then; 0: it did not.</param>
    /// <param name="After">The last round, or the last index, that there was then.</param>
    private readonly record struct Open(ulong Token, bool IsRead, bool MayUseLease, TimeSpan Since, int Upsets, long Term, long After);
}
