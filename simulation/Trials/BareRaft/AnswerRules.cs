using DEngine.Core.Output;
using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Trials.RaftParts;
using static DEngine.Simulation.Trials.RaftParts.RaftRule;

namespace DEngine.Simulation.Trials.BareRaft;

/// <summary>What a leader believes of its peers' answers, be they late, of other directories or impossible, and what it sends them.</summary>
internal sealed class AnswerRules(RaftBench bench) : RaftRules(bench)
{
    private readonly (bool Probes, bool Repeats)[] _probes = new (bool, bool)[Chooser.Nodes + 1];
    private PeerProgress? _peer;
    private PeerFacts _before;
    private PeerFacts? _unheard;
    private ImpossibleWord? _word;
    private long _round;
    private TimeSpan? _roundTrip;

    public override void Foresee()
    {
        (long term, _round, NodeIdentity directory, long madeIndex) = Input switch
        {
            AppendAccepted m => (m.Term, Math.Abs(m.Round), m.Follower, m.Match.Term == m.Term ? m.Match.Index : 0),
            AppendRejected m => (m.Term, Math.Abs(m.Round), m.Follower, m.PreviousIndex),
            HeartbeatResponse m => (m.Term, Math.Abs(m.Round), m.Follower, 0),
            _ => (-1L, 0L, NodeIdentity.None, 0L),
        };
        if (Input is PassEnd)
        {
            foreach (PeerProgress other in Raft.Peers) _probes[other.Id.Value] = (other.State == ReplicationState.Probe, other.IsProbeRepeated);
        }

        _peer = Raft.IsLeader && term == Raft.Term ? Raft.ProgressOf(From) : null;
        if (_peer is not { } peer) return;
        (_before, _roundTrip, _unheard, _word) = (PeerFacts.Of(peer), peer.RoundTrip, null, null);

        // Where the members name no directory, the first one counts that answers a round of the peer's time.
        bool isNamed = !Members.IdentityOf(From).IsNone;
        NodeIdentity known = isNamed ? Members.IdentityOf(From) : peer.Identity.IsNone && _round >= peer.FirstRound ? directory : peer.Identity;
        if (known != directory) _unheard = isNamed || known.IsNone || peer.IsReplaced ? _before : _before.Replaced(Raft.Log.LastIndex + 1, Raft.Round);
        else if (_round <= _before.ReplacedInRound) _unheard = _before;
        else if (_round > Raft.Round) (_unheard, _word) = (_before with { ReplacedInRound = null }, ImpossibleWord.UnstartedRound);
        else if (madeIndex > Raft.Log.LastIndex) _word = ImpossibleWord.UnmadeEntry;
    }

    public override void Judge()
    {
        if (Input is PassEnd && Raft.IsLeader) JudgeAppends();
        if (_peer is not { } peer) return;
        Same(Bench.Told<RefusedWord>()?.Word, _word, "WORD: what no correct follower says is reported, and nothing else");
        if (_unheard is { } unheard)
        {
            Same(PeerFacts.Of(peer), unheard, "IDN: an answer counts only if it is the member's, and to a round that was started");
            return;
        }

        Holds(peer.HeardAt == Now && peer.LastContact == Now && !peer.IsReplaced, "ACC: a member that answers is alive");
        if (_word is not null) Same((peer.Match, peer.Next), (_before.Match, _before.Next), "WORD: nothing comes of an impossible answer");
        else if (Input is AppendAccepted accepted) JudgeAcknowledgement(peer, accepted);
        else if (Input is HeartbeatResponse response) JudgeConfirmation(peer, response);
    }

    private void JudgeAcknowledgement(PeerProgress peer, AppendAccepted accepted)
    {
        long index = accepted.Match.Index;
        bool isCompacted = index < Raft.Log.Base.Index;
        bool isOwn = Raft.Log.Contains(accepted.Match);
        bool hasRecovered = accepted.Recovery == 0 && index >= _before.Recovery?.Target.Index;
        bool counts = isOwn && _round > _before.ForkedInRound && (hasRecovered || accepted.Recovery == (_before.Recovery?.Id ?? 0));
        Same(peer.Match, counts ? Math.Max(_before.Match, index) : _before.Match, "ACC: a leader believes what the peer's present life holds of its log");
        Same(peer.Recovery, counts && hasRecovered ? null : _before.Recovery, "REC: a peer has recovered when it holds its target and says that it counts");
        bool isContradicted = !isOwn && !isCompacted;
        Holds(Bench.HasSaid(RecoveryStep.Contradiction) == isContradicted, "REC: a peer hears that it holds what the leader has not");
        Same(peer.AbandonedAt, isContradicted ? Now : _before.AbandonedAt, "REC: a peer that holds what the leader has not is abandoned");
        if (isCompacted && _before.State == ReplicationState.Probe)
            Holds(peer.Next <= Math.Max(index, peer.Match) + 1, "WAIT: a peer whose log ends in what is compacted is not probed beyond its end");
    }

    private void JudgeConfirmation(PeerProgress peer, HeartbeatResponse response)
    {
        if (Bench.StartOf(_round) is { } start) Same(peer.RoundTrip, Now - start, "ACC: a round trip lasts from a heartbeat to its answer");
        else Holds(peer.RoundTrip == _roundTrip, "ACC: a round that is forgotten has no round trip");
        bool owesAnswer = _before.State == ReplicationState.Replicate && _before.Next > _before.Match + 1 && _before.Next > Raft.Log.Base.Index;
        Same(Bench.Said<AppendRequest>()?.EntryCount, owesAnswer ? 0 : null, "COST: a live peer is asked again just if it owes an answer");
        Same(Bench.HasSaid(RecoveryStep.Target), response.Round > 0 && peer.Recovery is not null, "REC: a peer that counts again is reminded of its target");
    }

    private void JudgeAppends()
    {
        foreach ((NodeId to, object message) in Bench.Sent)
        {
            if (message is not AppendRequest append || Raft.ProgressOf(to) is not { } peer) continue;
            Holds(!peer.IsReplaced && !peer.IsAbandoned, "COST: a peer that cannot count gets no entries");
            if (append.EntryCount > 0 || peer.IsWitness || !_probes[to.Value].Probes) continue;
            long bytes = 0;
            long last = Math.Min(Raft.Log.LastIndex, append.Previous.Index + Options.AppendEntriesMax);
            for (long index = append.Previous.Index + 1; index <= last; index++) bytes += Raft.Log[index].Size;
            Holds(bytes == 0 || (_probes[to.Value].Repeats && bytes > Options.AppendBytesMax / 16), "WAIT: only a large probe is repeated without its entries");
        }
    }
}
