using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>
/// Checks the index at which a linearizable or lease read is served, and the read index that a leader gives a follower (R1, R2, R5, R9). It relies on frames
/// and on what the whole cluster has committed, and knows nothing about how the node queues or shares reads.
/// </summary>
/// <remarks>
/// First, the index must cover every entry that was committed anywhere when the read, or the follower's request, arrived. Second, it must be based on evidence
/// from after that arrival: the leader's response to a request sent later, a quorum's responses to a round first sent later, or a lease if the read allows one.
/// A follower's request may also carry an endorsement, which states that the follower is still in the leader's term. That is enough evidence if the two
/// nodes are a quorum. The second rule detects an incorrectly shared request, round or endorsement even in a run where no entry is committed in between.
/// To compare points in time, this class numbers the reads and requests as they reach the node, and uses the number of these arrivals as its clock.
/// </remarks>
/// <param name="node">One incarnation of a node.</param>
/// <param name="lastCommitted">Returns the newest entry that any node has committed.</param>
/// <param name="isKept">
/// Returns whether the cluster still has a committed entry. After an accepted data loss, no read has to reflect the discarded entries.
/// </param>
internal sealed class ReadIndexChecker(Node node, Func<LogPosition> lastCommitted, Func<LogPosition, bool> isKept)
{
    private readonly RaftNode _raft = node.Raft;
    private readonly List<OwnRead> _reads = [];

    /// <summary>The read index requests from followers. A duplicate of a frame may arrive at any time, and the first arrival counts.</summary>
    private readonly Dictionary<(NodeId Follower, ulong Id), Arrival> _requests = [];

    /// <summary>This node's requests to a leader, each with the number of arrivals before it was sent.</summary>
    private readonly Dictionary<(NodeId Leader, ulong Id), long> _sentRequests = [];

    /// <summary>The rounds of this node as the leader, each with the number of arrivals before its first frame was sent.</summary>
    private readonly Dictionary<long, long> _rounds = [];

    /// <summary>For each peer, the number of arrivals that preceded the latest round to which it has responded.</summary>
    private readonly Dictionary<NodeId, long> _respondedRounds = [];

    /// <summary>The request that the node is processing, if its endorsement completes a quorum.</summary>
    private (NodeId Follower, ulong Id)? _endorsed;
    private Membership _members = node.Raft.Membership;
    private long _arrivals;

    /// <summary>The number of arrivals after which a quorum has confirmed this node as the leader.</summary>
    private long _confirmed;

    /// <summary>The number of arrivals when this node was last seen to be the leader.</summary>
    private long _arrivalsWhenLastLeader;

    /// <summary>Records the arrival of a client's read.</summary>
    public void OnRead(ulong token, bool mayUseLease)
    {
        _reads.Add(new OwnRead(token, Arrive(mayUseLease)));
        Observe();
    }

    /// <summary>Records a frame. Call it before the node processes the frame, because the node may respond immediately.</summary>
    public void BeforeFrame(in ReceivedFrame received)
    {
        _endorsed = null;
        if (received.Kind == MessageKind.ReadIndexRequest)
        {
            ReadIndexRequest request = received.As<ReadIndexRequest>();
            _requests.TryAdd((received.From, request.Id), Arrive(mayUseLease: request.Consistency != ReadConsistency.Linearizable));
            if (request.Endorsement is { } endorsement && IsQuorum(received.From, endorsement)) _endorsed = (received.From, request.Id);
        }
        else if (received.Kind == MessageKind.ReadIndexResponse)
        {
            OnResponse(received.From, received.As<ReadIndexResponse>());
        }
        else if (_confirmed < _arrivals && received.IsFollowerResponse && received.Term == _raft.Term
            && _rounds.TryGetValue(Math.Abs(received.Round), out long before))
        {
            _respondedRounds[received.From] = Math.Max(_respondedRounds.GetValueOrDefault(received.From), before);
        }

        Observe();
    }

    public void OnSent(NodeId target, ReadOnlySpan<byte> frame)
    {
        switch (FrameFormat.KindOf(frame))
        {
            case MessageKind.Heartbeat:
                OnRound(ReceivedFrame.Read<Heartbeat>(frame).Round);
                break;
            case MessageKind.AppendRequest:
                OnRound(ReceivedFrame.Read<AppendRequest>(frame).Round);
                break;
            case MessageKind.ReadIndexRequest:
                ReadIndexRequest question = ReceivedFrame.Read<ReadIndexRequest>(frame);
                _sentRequests.TryAdd((target, question.Id), _arrivals);
                if (question.Endorsement is { } endorsement) CheckEndorsement(target, endorsement);
                break;
            case MessageKind.ReadIndexResponse when ReceivedFrame.Read<ReadIndexResponse>(frame) is { Index: >= 0 } response:
                string what = $"gives {target} a read index";
                if (!_requests.TryGetValue((target, response.Id), out Arrival request)) throw Violation($"{what} that it has not asked for");
                bool isEndorsed = _endorsed == (target, response.Id);

                // An endorsement is valid for the time at which it was sent. A later leader may have committed entries since then, so the follower's own
                // checker covers that case.
                if (!isEndorsed || request.Committed.Term <= _raft.Term) CheckIndex(what, response.Index, request);
                if (!isEndorsed && !IsConfirmedHere(request))
                    throw Violation($"{what}, but no quorum has endorsed the request or responded to a round that was sent after the request arrived");
                break;
        }
    }

    /// <summary>Checks the response to a request. Requests other than reads are ignored.</summary>
    public void OnResponded(ulong token, bool isServed)
    {
        int at = 0;
        while (at < _reads.Count && _reads[at].Token != token) at++;
        if (at == _reads.Count) return;
        OwnRead read = _reads[at];
        _reads.RemoveAt(at);
        if (!isServed) return;
        CheckIndex("serves a read from its state", node.AppliedIndex, read.Arrival);
        if (IsConfirmedHere(read.Arrival)) return;
        if (read.GivenIndex < 0)
            throw Violation("serves a read, but neither a leader nor a quorum has responded to anything that was sent after the read arrived");
        CheckIndex("serves a read under the index of its leader", read.GivenIndex, read.Arrival);
    }

    /// <summary>
    /// Updates the confirmed arrivals after the role or the membership may have changed. A quorum of the membership before the change also counts.
    /// </summary>
    public void Observe()
    {
        if (_raft.IsLeader)
        {
            _arrivalsWhenLastLeader = _arrivals;
            Confirm(_members);
            if (!ReferenceEquals(_members, _raft.Membership)) Confirm(_raft.Membership);
        }

        _members = _raft.Membership;
    }

    /// <summary>
    /// Records the arrival of a read or a request. A lease excludes a later leader only within the clock drift bound, which the LEASE and FRESH checks cover.
    /// So commits of a later term do not constrain a lease read here.
    /// </summary>
    private Arrival Arrive(bool mayUseLease)
    {
        LogPosition committed = lastCommitted();
        return new Arrival(++_arrivals, mayUseLease && committed.Term > _raft.Term ? LogPosition.Origin : committed, mayUseLease);
    }

    /// <summary>Records a round's first frame. Round 0 is ignored, because it requests no response.</summary>
    private void OnRound(long round)
    {
        if (round != 0) _rounds.TryAdd(round, _arrivals);
    }

    private void OnResponse(NodeId from, in ReadIndexResponse response)
    {
        if (!_sentRequests.TryGetValue((from, response.Id), out long before)) return;
        foreach (OwnRead read in _reads)
        {
            if (read.Arrival.Number <= before) read.GivenIndex = Math.Max(read.GivenIndex, response.Index);
        }
    }

    private bool IsQuorum(NodeId follower, Endorsement endorsement) => endorsement.Term == _raft.Term && Majorities.Agree(
        _raft.Membership, member => member.Id == node.Id || (member.Id == follower && (member.Identity.IsNone || member.Identity == endorsement.Directory)));

    private void CheckEndorsement(NodeId leader, Endorsement endorsement)
    {
        if (!_raft.Counts) throw Violation($"endorses {leader}, although it may have forgotten a vote");
        if (endorsement != new Endorsement(_raft.Term, _raft.Identity))
            throw Violation($"endorses {leader} with {endorsement}, which is not its own term and identity");
    }

    private void Confirm(Membership members)
    {
        while (_confirmed < _arrivals && Majorities.Agree(members, this, static (checker, member) => checker.HasRespondedToNextRound(member.Id))) _confirmed++;
    }

    private bool HasRespondedToNextRound(NodeId member) => member == node.Id || _respondedRounds.GetValueOrDefault(member) > _confirmed;

    private bool IsConfirmedHere(in Arrival arrival)
    {
        Observe();
        return arrival.Number <= (arrival.MayUseLease ? _arrivalsWhenLastLeader : _confirmed);
    }

    private void CheckIndex(string what, long index, in Arrival arrival)
    {
        if (index < arrival.Committed.Index && isKept(arrival.Committed))
            throw Violation($"{what}: index {index}, although entry {arrival.Committed} was committed before the read arrived");
    }

    private ViolationException Violation(string what) => new($"RIDX {node.Id} {what}");

    /// <param name="Number">The sequence number among the reads and requests that have reached the node.</param>
    /// <param name="Committed">The newest entry that was committed anywhere at the time of arrival.</param>
    /// <param name="MayUseLease">Whether it is a lease read.</param>
    private readonly record struct Arrival(long Number, LogPosition Committed, bool MayUseLease);

    private sealed class OwnRead(ulong token, Arrival arrival)
    {
        public ulong Token => token;

        public Arrival Arrival => arrival;

        /// <summary>The highest index that a leader has returned for a request that was sent after the read arrived, or -1 if there is none.</summary>
        public long GivenIndex { get; set; } = -1;
    }
}
