using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Core.Reads;
using DEngine.Core.Replication;
using DEngine.Protocol.Messages;
using static DEngine.Simulation.Trials.RaftParts.RaftRule;

namespace DEngine.Simulation.Trials.BareRaft;

/// <summary>A lease and a tenure last exactly as long as confirmed rounds allow (R3, R4, E5), and the gate of reads shows no more than that (R7).</summary>
internal sealed class LeaseRules(RaftBench bench) : RaftRules(bench)
{
    private readonly ReadGate _gate = new(new QuietPermit());
    private (bool Led, Membership Members, long? Confirmed) _before;
    private TimeSpan? _leaseUntil;
    private bool _isForfeited;
    private long _lastRoundOfOldVoters;
    private TimeSpan _electedAt;
    private TimeSpan _tenureUntil;

    /// <summary>The shortest time for which a node that takes part protects its leader.</summary>
    private TimeSpan Protection
    {
        get
        {
            TimeSpan shortest = Options.ElectionTimeoutMin;
            foreach (PeerProgress peer in Raft.Peers)
            {
                TimeSpan said = TimeSpan.FromMilliseconds(Raft.SaidBy(peer.Id).ProtectsMs);
                if (said > TimeSpan.Zero && said < shortest) shortest = said;
            }

            return shortest;
        }
    }

    public override void Foresee() => _before = (Raft.IsLeader, Members, Raft.ProgressOf(From)?.ConfirmedRound);

    public override void Judge()
    {
        if (Raft.IsLeader) KeepBooks();
        else _leaseUntil = null;
        Same(Raft.LeaseUntil, _leaseUntil, "LEASE: a lease lasts from the start of a round that the present voters have confirmed");
        Same(Raft.HoldsLeaseAt(Now), HoldsAt(Now), "LEASE: a leader serves by its lease if it knows what is committed and is not handing over");
        if (_leaseUntil is { } end) Same(Raft.HoldsLeaseAt(end), HoldsAt(end), "LEASE: a lease is over at its end");
        if (Input is RaftCall.ReadByLease) Same(Bench.Result, HoldsAt(Now), "LEASE: a read is served by the lease that is held at its instant");
        if (Input is not PassEnd pass) return;
        JudgeTenure();
        JudgeGate(pass);
    }

    private void KeepBooks()
    {
        if (!_before.Led) (_isForfeited, _electedAt, _tenureUntil) = (false, Now, Now);
        if (_before.Led && Raft.ProgressOf(From)?.ConfirmedRound > _before.Confirmed && Raft.ConfirmedRound > _lastRoundOfOldVoters)
        {
            TimeSpan allowed = Protection * ((1 - RaftOptions.ClockDriftMax) / (1 + RaftOptions.ClockDriftMax));
            TimeSpan? until = Bench.StartOf(Raft.ConfirmedRound) + (allowed < Options.LeaseDuration ? allowed : Options.LeaseDuration);
            if (_leaseUntil is null || until > _leaseUntil) _leaseUntil = until;
        }

        if (!Members.Voters.SequenceEqual(_before.Members.Voters)) (_leaseUntil, _lastRoundOfOldVoters) = (null, Raft.Round);
        _isForfeited |= Bench.Said<TimeoutNow>() is not null;
        if (_isForfeited) _leaseUntil = null;
        Same(Raft.HasForfeitedLease, _isForfeited, "LEASE: a leader that has told another node to campaign has no lease in that term");
    }

    private bool HoldsAt(TimeSpan instant) => Raft.IsLeader && IsTermCommitted && Raft.TransferTarget.IsNone && (Raft.IsAlone || instant < _leaseUntil);

    private void JudgeTenure()
    {
        bool leads = Raft.IsLeader && IsTermCommitted;
        if (leads && Raft.MembershipIndex <= Raft.CommitIndex)
            _tenureUntil = ((Raft.IsAlone ? Now : Bench.StartOf(Raft.ConfirmedRound)) + (Protection * 0.75)) ?? _tenureUntil;
        bool holds = leads && Now >= _electedAt + Options.ElectionTimeoutMin && Now < _tenureUntil;
        Same(Raft.TenureUntil(Now), holds ? _tenureUntil : null, "TEN: a tenure begins a timeout after the election, and is renewed by committed voters");
    }

    private void JudgeGate(PassEnd pass)
    {
        bool mayServe = !pass.IsHidden && Raft.IsMember && HoldsAt(Now);
        bool served = Admitted().Lease;
        _gate.BeforeSending(Raft, Raft.CommitIndex - pass.Unapplied, pass.IsHidden, Now);
        Same(Admitted(), (!pass.IsHidden, served && mayServe && pass.Unapplied == 0), "READ: the gate narrows before messages leave");
        _gate.AfterApplying(Raft, Raft.CommitIndex, pass.IsHidden, Now);
        Same(Admitted(), (!pass.IsHidden, mayServe), "READ: the gate opens when everything is applied");
        if (!pass.Closes) return;
        _gate.Close();
        Same(Admitted(), (!pass.IsHidden, false), "READ: a loop that has ended promises nothing");
    }

    private (bool Eventual, bool Lease) Admitted() => (_gate.Admits(ReadConsistency.Eventual, Now), _gate.Admits(ReadConsistency.Lease, Now));

    /// <summary>Each write takes the permit from the caches of all readers.</summary>
    private sealed class QuietPermit : IPublishedPermit
    {
        private readonly PlainPermit _permit = new();

        public long Read() => _permit.Read();

        public void Publish(long value)
        {
            Holds(value != Read(), "COST: the permit of reads is written only when it changes");
            _permit.Publish(value);
        }
    }
}
