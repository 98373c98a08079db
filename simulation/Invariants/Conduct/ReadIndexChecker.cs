using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Simulation.Invariants.Conduct;

/// <summary>
/// Judges the index under which a linearizable or lease read is served, and the index that a leader gives a follower (R1, R2, R5, R9). It goes by frames and by
/// what the whole cluster has committed, and knows nothing of how the node queues or shares reads.
/// </summary>
/// <remarks>
/// The index covers every entry that was committed anywhere when the read, or the follower's request, arrived. It also rests on news from after that arrival:
/// the leader's answer to a request sent later, or a quorum's answers to a round first sent later, or a lease if the read allows one. A follower's request
/// may also rest on its own endorsement, if follower and leader are a quorum. The second rule finds a wrongly shared request, round or endorsement even in a
/// run where no entry is committed in between.
/// </remarks>
/// <param name="node">One life of a node.</param>
/// <param name="lastCommitted">The newest entry that any node has committed.</param>
/// <param name="isKept">Whether the cluster still has a committed entry. After an accepted loss no read has to show what was given up.</param>
internal sealed class ReadIndexChecker(Node node, Func<LogPosition> lastCommitted, Func<LogPosition, bool> isKept)
{
    private readonly RaftNode _raft = node.Raft;
    private readonly List<OwnRead> _reads = [];

    /// <summary>Requests of followers. A copy of a frame may come at any time, and the first arrival counts.</summary>
    private readonly Dictionary<(NodeId Follower, ulong Id), Arrival> _requests = [];

    /// <summary>This node's requests to a leader, with the number of arrivals before each left.</summary>
    private readonly Dictionary<(NodeId Leader, ulong Id), long> _asked = [];

    /// <summary>The rounds of this node as leader, with the number of arrivals before the first frame of each left.</summary>
    private readonly Dictionary<long, long> _rounds = [];

    /// <summary>For each peer, the arrivals that came before a round which it has answered.</summary>
    private readonly Dictionary<NodeId, long> _answered = [];

    /// <summary>The peers that have said that they read endorsements.</summary>
    private readonly HashSet<NodeId> _takeEndorsements = [];

    /// <summary>The request that the node is taking in, if its endorsement makes a quorum.</summary>
    private (NodeId Follower, ulong Id)? _endorsed;
    private Membership _members = node.Raft.Membership;
    private long _arrivals;

    /// <summary>A quorum has confirmed this node as leader after so many arrivals.</summary>
    private long _confirmed;

    /// <summary>This node has led after so many arrivals.</summary>
    private long _led;

    /// <summary>A client's read arrives.</summary>
    public void OnRead(ulong token, bool mayUseLease)
    {
        _reads.Add(new OwnRead(token, Arrive(mayUseLease)));
        Look();
    }

    /// <summary>Called before the node takes the frame in, for it may answer at once.</summary>
    public void BeforeFrame(in Heard heard)
    {
        _endorsed = null;
        if (heard.Sender.TakesEndorsements) _takeEndorsements.Add(heard.From);
        if (heard.Kind == MessageKind.ReadIndexRequest)
        {
            ReadIndexRequest request = heard.As<ReadIndexRequest>();
            _requests.TryAdd((heard.From, request.Id), Arrive(mayUseLease: request.Consistency != ReadConsistency.Linearizable));
            if (request.Endorsement is { } word && IsQuorum(heard.From, word)) _endorsed = (heard.From, request.Id);
        }
        else if (heard.Kind == MessageKind.ReadIndexResponse)
        {
            OnResponse(heard.From, heard.As<ReadIndexResponse>());
        }
        else if (_confirmed < _arrivals && heard.IsOfFollower && heard.Term == _raft.Term && _rounds.TryGetValue(Math.Abs(heard.Round), out long before))
        {
            _answered[heard.From] = Math.Max(_answered.GetValueOrDefault(heard.From), before);
        }

        Look();
    }

    public void OnSent(NodeId target, ReadOnlySpan<byte> frame)
    {
        switch (FrameFormat.KindOf(frame))
        {
            case MessageKind.Heartbeat:
                OnRound(Heard.Read<Heartbeat>(frame).Round);
                break;
            case MessageKind.AppendRequest:
                OnRound(Heard.Read<AppendRequest>(frame).Round);
                break;
            case MessageKind.ReadIndexRequest:
                ReadIndexRequest question = Heard.Read<ReadIndexRequest>(frame);
                _asked.TryAdd((target, question.Id), _arrivals);
                if (question.Endorsement is { } word) JudgeEndorsement(target, word);
                break;
            case MessageKind.ReadIndexResponse when Heard.Read<ReadIndexResponse>(frame) is { Index: >= 0 } response:
                string what = $"gives {target} a read index";
                if (!_requests.TryGetValue((target, response.Id), out Arrival request)) throw Wrong($"{what} that it has not asked for");
                bool isEndorsed = _endorsed == (target, response.Id);

                // An endorsement speaks of the time when it left. A later leader may have committed since, so the follower's own checker judges that.
                if (!isEndorsed || request.Committed.Term <= _raft.Term) JudgeIndex(what, response.Index, request);
                if (!isEndorsed && !IsConfirmedHere(request))
                    throw Wrong($"{what}, and no quorum has endorsed the request or answered a round that was sent after the request arrived");
                break;
        }
    }

    /// <summary>A request is answered; it need not be a read.</summary>
    public void OnAnswered(ulong token, bool isServed)
    {
        int at = 0;
        while (at < _reads.Count && _reads[at].Token != token) at++;
        if (at == _reads.Count) return;
        OwnRead read = _reads[at];
        _reads.RemoveAt(at);
        if (!isServed) return;
        JudgeIndex("serves a read from its state", node.AppliedIndex, read.Arrival);
        if (IsConfirmedHere(read.Arrival)) return;
        if (read.GivenIndex < 0) throw Wrong("serves a read, and neither a leader nor a quorum has answered anything that was sent after the read arrived");
        JudgeIndex("serves a read under the index of its leader", read.GivenIndex, read.Arrival);
    }

    /// <summary>The role or the members may have changed. A quorum of the members before the change counts as well.</summary>
    public void Look()
    {
        if (_raft.IsLeader)
        {
            _led = _arrivals;
            Confirm(_members);
            if (!ReferenceEquals(_members, _raft.Membership)) Confirm(_raft.Membership);
        }

        _members = _raft.Membership;
    }

    /// <summary>A lease excludes a later leader only within the clocks' drift bound. LEASE and FRESH judge that, so a later term binds no lease read here.</summary>
    private Arrival Arrive(bool mayUseLease)
    {
        LogPosition committed = lastCommitted();
        return new Arrival(++_arrivals, mayUseLease && committed.Term > _raft.Term ? LogPosition.Origin : committed, mayUseLease);
    }

    /// <summary>Round 0 asks for no answer.</summary>
    private void OnRound(long round)
    {
        if (round != 0) _rounds.TryAdd(round, _arrivals);
    }

    private void OnResponse(NodeId from, in ReadIndexResponse response)
    {
        if (!_asked.TryGetValue((from, response.Id), out long before)) return;
        foreach (OwnRead read in _reads)
        {
            if (read.Arrival.Number <= before) read.GivenIndex = Math.Max(read.GivenIndex, response.Index);
        }
    }

    private bool IsQuorum(NodeId follower, Endorsement word) => word.Term == _raft.Term && Majorities.Agree(
        _raft.Membership, member => member.Id == node.Id || (member.Id == follower && (member.Identity.IsNone || member.Identity == word.Directory)));

    private void JudgeEndorsement(NodeId leader, Endorsement word)
    {
        if (!_takeEndorsements.Contains(leader)) throw Wrong($"endorses {leader}, whose program drops such a request");
        if (!_raft.Counts) throw Wrong($"endorses {leader}, and may have forgotten a vote");
        if (word != new Endorsement(_raft.Term, _raft.Identity)) throw Wrong($"endorses {leader} as {word}, which it is not");
    }

    private void Confirm(Membership members)
    {
        while (_confirmed < _arrivals && Majorities.Agree(members, this, static (checker, member) => checker.HasAnsweredNext(member.Id))) _confirmed++;
    }

    private bool HasAnsweredNext(NodeId member) => member == node.Id || _answered.GetValueOrDefault(member) > _confirmed;

    private bool IsConfirmedHere(in Arrival arrival)
    {
        Look();
        return arrival.Number <= (arrival.MayUseLease ? _led : _confirmed);
    }

    private void JudgeIndex(string what, long index, in Arrival arrival)
    {
        if (index < arrival.Committed.Index && isKept(arrival.Committed))
            throw Wrong($"{what}: index {index}, although entry {arrival.Committed} was committed before the read arrived");
    }

    private ViolationException Wrong(string what) => new($"RIDX {node.Id} {what}");

    /// <param name="Number">Counts the reads and requests that have reached the node.</param>
    /// <param name="Committed">The newest entry that was committed anywhere then.</param>
    /// <param name="MayUseLease">It is a lease read.</param>
    private readonly record struct Arrival(long Number, LogPosition Committed, bool MayUseLease);

    private sealed class OwnRead(ulong token, Arrival arrival)
    {
        public ulong Token => token;

        public Arrival Arrival => arrival;

        /// <summary>The highest index that a leader has given for a request that left after the read arrived; -1 if none has.</summary>
        public long GivenIndex { get; set; } = -1;
    }
}
