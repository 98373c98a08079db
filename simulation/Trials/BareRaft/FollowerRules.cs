using DEngine.Core.Output;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Simulation.Trials.RaftParts.RaftRule;

namespace DEngine.Simulation.Trials.BareRaft;

/// <summary>What a node does with the words of leaders, true and false, and what follows from them for its recovery and for the state that it shows.</summary>
internal sealed class FollowerRules(RaftBench bench) : RaftRules(bench)
{
    private ImpossibleWord? _word;
    private Reply _reply;
    private (LogPosition Last, long Commit) _before;
    private (long Term, long Index) _toldCommit;
    private (long Term, long Index)? _target;
    private long? _shownFrom = bench.Start.KnowsCommitted ? 0 : null;
    private bool _isCut;

    private enum Reply
    {
        None,
        Stale,
        Abandoned,
        Rejected,
        Accepted,
        Confirmed,
    }

    /// <summary>The number that the node has given its recovery; 0: it has not said.</summary>
    public ulong RecoveryId { get; private set; }

    public override void Foresee()
    {
        (_word, _reply, _before) = (null, Reply.None, (Raft.Log.Last, Raft.CommitIndex));
        switch (Input)
        {
            case Append { Forgery: ImpossibleWord.UnreadableMembers }:
                _word = ImpossibleWord.UnreadableMembers;
                break;
            case Append or Heartbeat when !Bench.IsOfLeader:
                long term = Input is Append stale ? stale.Request.Term : ((Heartbeat)Input).Term;
                if (term < Raft.Term) _reply = Reply.Stale;
                else _word = ImpossibleWord.SecondLeader;
                break;
            case Append append:
                if (append.Request.Term != _toldCommit.Term) _toldCommit = (append.Request.Term, 0);
                _toldCommit.Index = Math.Max(_toldCommit.Index, append.Request.CommitIndex);
                (_word, _reply) = (append.Forgery, append.Forgery is null ? ReplyTo(append) : Reply.None);
                break;
            case Heartbeat heartbeat:
                _reply = Raft.IsAbandoned ? Reply.Abandoned : heartbeat.Round == 0 ? Reply.None : Reply.Confirmed;
                break;
            case TimeoutNow order when Bench.IsSecondLeader(order.Term):
                _word = ImpossibleWord.SecondLeader;
                break;
            case RecoveryNotice { Step: RecoveryStep.Target } notice when notice.Id == RecoveryId && notice.Term == Raft.Term && From == Raft.Leader:
                if (_target?.Term != notice.Term) _target = (notice.Term, notice.Last.Index);
                break;
        }
    }

    public override void Judge()
    {
        if (Bench.Said<RecoveryNotice>() is { Step: RecoveryStep.Request } request) RecoveryId = request.Id;
        if (Input is Append or Heartbeat or TimeoutNow) JudgeReply();
        if (_reply is Reply.Accepted or Reply.Confirmed || Input is RaftCall.Persist || Raft.CommitIndex > _before.Commit) JudgeRecovery();
        if (Input is RaftCall.Compact)
        {
            Holds(!_isCut || Raft.Effects.Persist.DropBefore is not null, "LEFT: a log that was cut drops the files that nothing keeps any more");
            _isCut = false;
        }

        if (Input is not PassEnd) return;
        if (IsTermCommitted && (Raft.IsLeader || Raft.AgreedIndex >= Raft.CommitIndex))
            _shownFrom ??= Math.Max(Raft.CommitIndex, _toldCommit.Term == Raft.Term ? _toldCommit.Index : 0);
        long least = _shownFrom ?? Raft.CommitIndex;
        Holds(
            Raft.MayShow(least) == _shownFrom is not null && (least == 0 || !Raft.MayShow(least - 1)),
            "READ: after a start a state is shown as soon as it has what is known to be committed");
    }

    private Reply ReplyTo(Append append)
    {
        LogPosition previous = append.Request.Previous;
        if (Raft.IsAbandoned || Contradicts(previous) || Array.Exists(append.Entries, entry => Contradicts(entry.Position))) return Reply.Abandoned;
        if (previous.Index < Raft.Log.Base.Index) return Reply.Accepted;
        if (!Raft.Log.Contains(previous)) return Reply.Rejected;
        bool keepsData = !Raft.LacksData && !Raft.Listed.IsWitness(Raft.Id) && !(Members.IsWitness(Raft.Id) && Members.IdentityOf(Raft.Id) == Raft.Identity);
        return keepsData && Array.Exists(append.Entries, entry => entry.Kind == EntryKind.Omitted) ? Reply.None : Reply.Accepted;
    }

    private bool Contradicts(LogPosition position) =>
        position.Index >= Raft.Log.Base.Index && position.Index <= Raft.CommitIndex && !Raft.Log.Contains(position);

    private void JudgeReply()
    {
        Reply reply = Bench.Said<AppendAccepted>() is not null ? Reply.Accepted
            : Bench.Said<AppendRejected>() is not null ? Reply.Rejected
            : Bench.Said<HeartbeatResponse>() is not null ? Reply.Confirmed
            : Bench.Said<StaleTerm>() is not null ? Reply.Stale
            : Bench.HasSaid(RecoveryStep.Abandoned) ? Reply.Abandoned
            : Reply.None;
        Same(Bench.Told<RefusedWord>()?.Word, _word, "WORD: what no correct leader says is reported, and nothing else");
        Same(reply, _reply, "WORD: a leader gets the answer that is due");
        if (Bench.Said<AppendAccepted>() is { } accepted) Holds(Raft.Log.Contains(accepted.Match), "PRM: a node acknowledges what it holds");
        else Same(Raft.Log.Last, _before.Last, "LM: what is not acknowledged does not change the log");
        _isCut |= !Raft.Log.Contains(_before.Last);
    }

    /// <summary>A recovery does not outlast the input that completes it. An accepted loss is complete at the latest when the whole log is committed.</summary>
    private void JudgeRecovery()
    {
        bool isCompacted = Input is Append append && append.Request.Previous.Index < Raft.Log.Base.Index;
        if (Raft.Recovery != RecoveryReason.Damaged || Raft.IsAbandoned || isCompacted) return;
        long held = Math.Min(Math.Min(Raft.CommitIndex, Raft.DurableIndex), Raft.IsLeader ? long.MaxValue : Raft.AgreedIndex);
        bool isComplete = Raft.Counts ? IsTermCommitted && held == Raft.Log.LastIndex : _target?.Term == Raft.Term && held >= _target.Value.Index;
        Holds(!isComplete, "REC: a recovery ends as soon as the node holds what it has to");
    }
}
