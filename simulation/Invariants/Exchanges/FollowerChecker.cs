using DEngine.Core.Raft;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Wire;
using DEngine.Simulation.Invariants.Conduct;

namespace DEngine.Simulation.Invariants.Exchanges;

/// <summary>
/// A node adopts each higher term that it is told of, and does nothing for the leader of an older one. It commits what its leader has committed and it holds,
/// and acknowledges all that it was given, with the latest round that it has heard.
/// </summary>
internal sealed class FollowerChecker(RaftNode raft, CampaignChecker campaigns, DiskWait disk)
{
    private long _term;
    private long _heardRound;
    private (long Index, long Round) _owed;
    private (long Index, long Round) _acknowledged;

    /// <param name="heard">A frame that has been taken in.</param>
    /// <param name="stance">The node before it.</param>
    /// <param name="before">What it held then.</param>
    /// <param name="isRefused">The node has said that it does not believe it.</param>
    /// <param name="now">By the node's clock.</param>
    public void OnFrame(in Heard heard, in Stance stance, in Footing before, bool isRefused, TimeSpan now)
    {
        if (heard.Term > raft.Term && heard.IsValid && TellsTerm(heard, stance, now))
            throw new ViolationException($"TERM {raft.Id} hears of term {heard.Term} by a {heard.Kind} of {heard.From}, and stays in {raft.Term}");
        if (!heard.IsOfLeader) return;
        bool isUnchanged = (raft.Log.Last, raft.CommitIndex, raft.Effects.Snapshots.Count) == (before.Last, before.Committed, before.SnapshotRequests);
        if (!isUnchanged && (isRefused || heard.Term < stance.Term || raft.IsAbandoned))
            throw new ViolationException($"TERM {raft.Id} acts on a {heard.Kind} of {heard.From}, which it has no reason to obey");
        if (!heard.IsValid || isRefused || heard.Term != raft.Term || raft.IsAbandoned) return;
        FollowTerm();
        if (heard.Kind == MessageKind.Heartbeat) OnHeartbeat(heard.As<Heartbeat>());
        else if (heard.Kind == MessageKind.AppendRequest) OnAppend(heard.As<AppendRequest>());
        else OnChunk(heard.As<SnapshotChunk>(), isUnchanged);
    }

    public void OnSent(in AppendAccepted answer)
    {
        FollowTerm();
        _acknowledged = (Math.Max(_acknowledged.Index, answer.Match.Index), Math.Max(_acknowledged.Round, Math.Abs(answer.Round)));
    }

    public void OnPass()
    {
        if (_term == raft.Term && !disk.IsWriting && (_acknowledged.Index < _owed.Index || _acknowledged.Round < _owed.Round))
            throw new ViolationException($"WAIT {raft.Id} has acknowledged entry and round {_acknowledged}, and owes {_owed}");
    }

    private bool TellsTerm(in Heard heard, in Stance stance, TimeSpan now) => heard.IsOfFollower || heard.Kind switch
    {
        MessageKind.VoteResponse or MessageKind.StaleTerm => true,
        MessageKind.PreVoteResponse => !heard.As<PreVoteResponse>().Granted,
        MessageKind.VoteRequest => heard.As<VoteRequest>().LeadershipTransfer || !campaigns.MayProtect(stance, now),
        MessageKind.RecoveryNotice => heard.As<RecoveryNotice>().Step is RecoveryStep.Request or RecoveryStep.Over or RecoveryStep.Abandoned,
        _ => false,
    };

    private void OnHeartbeat(in Heartbeat beat)
    {
        _heardRound = Math.Max(_heardRound, beat.Round);
        JudgeCommit(Math.Min(beat.CommitIndex, raft.AgreedIndex));
    }

    private void OnAppend(in AppendRequest append)
    {
        _heardRound = Math.Max(_heardRound, append.Round);
        long end = append.Previous.Index + append.EntryCount;
        if (append.Previous.Index < raft.Log.Base.Index) Owe(raft.CommitIndex);
        if (append.Previous.Index < raft.Log.Base.Index || !raft.Log.Contains(append.Previous)) return;
        Owe(end);
        JudgeCommit(Math.Min(append.CommitIndex, end));
    }

    private void OnChunk(in SnapshotChunk chunk, bool isUnchanged)
    {
        if (chunk.Snapshot.Last.Index > raft.CommitIndex) return;
        if (!isUnchanged) throw new ViolationException($"COST {raft.Id} stores {chunk.Snapshot}, and has committed {raft.CommitIndex} entries");
        Owe(raft.CommitIndex);
    }

    private void Owe(long index) => _owed = (Math.Max(_owed.Index, index), _heardRound);

    private void JudgeCommit(long told)
    {
        if (raft.CommitIndex < told) throw new ViolationException($"WAIT {raft.Id} holds entry {told}, is told that it is committed, and does not commit it");
    }

    private void FollowTerm()
    {
        if (_term != raft.Term) (_term, _heardRound, _owed, _acknowledged) = (raft.Term, 0, default, default);
    }
}
