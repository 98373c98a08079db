using DEngine.Core.Members;
using DEngine.Core.Orders;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Trials.Members;

/// <summary>
/// The leader of a <see cref="LeaderTrial"/> promotes the learners that are ready, warns once of one that stalls, and removes it in time (Z13).
/// </summary>
internal sealed class PromotionJudge(LoneRaft lone, ChangeJudge rules)
{
    private readonly RaftNode _raft = lone.Raft;
    private readonly LearnerPromotion _promotion = new(lone.Raft, lone.EngineOptions);

    /// <summary>A leader has one <see cref="PeerProgress"/> for each time that a node joins in its term.</summary>
    private readonly Dictionary<PeerProgress, Progress> _progress = [];

    public void Step()
    {
        List<MembershipChange> changes = [];
        List<LearnerStalls> warnings = [];
        foreach (Member learner in _raft.Membership.Members)
        {
            if (_raft.IsLeader && learner.IsPromotable && learner.Id != LoneRaft.Self) Watch(_raft.ProgressOf(learner.Id)!, changes, warnings);
        }

        Member[] voters = [.. _raft.Membership.Members.ToArray().Where(member => member.IsVoter || changes.Contains(new(member.Id, MembershipTarget.Voter)))];
        if (voters.Count(voter => voter.IsWitness) >= voters.Count(voter => !voter.IsWitness))
            changes = [.. changes.Except(voters.Where(voter => voter.IsWitness).Select(witness => new MembershipChange(witness.Id, MembershipTarget.Voter)))];
        bool isProposed = rules.Foresee([.. changes], out PlainMembers next) == MembershipStatus.Proposed;
        _promotion.Tick(lone.Now);
        rules.Expect(next, "OPR");
        if (!lone.Take<LearnerStalls>().SequenceEqual(warnings) || lone.Take<ChangeProposed>().Count != (isProposed ? 1 : 0))
            throw new ViolationException($"OPR {_raft} does not tell just {string.Join(", ", warnings)} and {(isProposed ? "its" : "no")} change of {next}");
    }

    private void Watch(PeerProgress peer, List<MembershipChange> changes, List<LearnerStalls> warnings)
    {
        bool isReady = rules.HasCaughtUp(peer.Id) && peer.Match >= _raft.MembershipIndex && peer.LastContact + lone.Options.HeartbeatInterval >= lone.Now;
        var seen = new Progress(lone.Now, _raft.Log.LastIndex - peer.CountedMatch, peer.Transfer?.Confirmed ?? 0);
        bool hasStood = _progress.TryGetValue(peer, out Progress? last) && !isReady && seen.Lag >= last.Lag && seen.Bytes <= last.Bytes;
        Progress best = hasStood ? last! with { Bytes = seen.Bytes } : seen;
        double stale = (lone.Now - best.At) / lone.Options.StaleLearnerTimeout;
        if (isReady || stale >= 1) changes.Add(new MembershipChange(peer.Id, isReady ? MembershipTarget.Voter : MembershipTarget.Removed, StaysOut: !isReady));
        bool warns = stale is >= 0.5 and < 1 && !best.IsTold;
        if (warns) warnings.Add(new LearnerStalls(peer.Id, seen.Lag));
        _progress[peer] = best with { IsTold = best.IsTold || warns };
    }

    private sealed record Progress(TimeSpan At, long Lag, long Bytes, bool IsTold = false);
}
