using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes;

/// <summary>Follows how this node catches up with its leader, so that people can be told the stage and the progress. It decides nothing.</summary>
internal sealed class LagTracker(RaftNode raft)
{
    /// <summary>A healthy node is a few entries behind too. A node lags when it takes longer than this to apply what it knows to be committed.</summary>
    private static readonly TimeSpan DelayMax = TimeSpan.FromSeconds(1);

    private long _term;
    private long _leaderCommitIndex;
    private LagStage _stateStage;
    private SnapshotId _state;
    private (long Index, TimeSpan SetAt) _goal;
    private bool _isSlow;

    /// <summary>The leader has found this log too short, and the node has not caught up since.</summary>
    private bool _wasFoundBehind;

    /// <summary>As of the end of the last pass.</summary>
    public LagStage Stage { get; private set; }

    /// <summary>How much of the leader's state has come.</summary>
    public long ReceivedBytes { get; private set; }

    public long StateBytes => _state.Bytes;

    /// <summary>The highest index that is known to be committed, whether this node has the entry or not.</summary>
    public long TargetIndex => Math.Max(_leaderCommitIndex, raft.CommitIndex);

    /// <summary>Call it after Raft has handled the request.</summary>
    public void OnAppendRequest(NodeId from, in AppendRequest request)
    {
        if (from != raft.Leader || request.Term != raft.Term) return;
        ForgetEarlierLeader();
        _leaderCommitIndex = Math.Max(_leaderCommitIndex, request.CommitIndex);
        bool followsOn = request.Previous.Index <= Math.Max(raft.AgreedIndex, raft.CommitIndex);
        _wasFoundBehind |= !followsOn;
        if (followsOn) _stateStage = LagStage.None;
        else if (_stateStage == LagStage.None) _stateStage = LagStage.AwaitsLeader;
    }

    /// <summary>A member has objected to this node's directory. The leader sends that directory nothing until it has made the directory a member's.</summary>
    public void OnIdentityNotice() => Forget();

    public void OnStored(SnapshotResult.Stored part)
    {
        ForgetEarlierLeader();
        (_state, ReceivedBytes, _wasFoundBehind) = (part.Snapshot, part.NextOffset, true);
        _stateStage = part.Problem is not null || _stateStage == LagStage.RefusesState ? LagStage.RefusesState
            : part.NextOffset == part.Snapshot.Bytes && !part.IsFull ? LagStage.BuildsState
            : LagStage.ReceivesState;
    }

    /// <summary>At the end of a pass.</summary>
    public void Tick(long appliedIndex, bool isFilling, TimeSpan now)
    {
        ForgetEarlierLeader();
        bool isStateWanted = _state.Last.Index > raft.CommitIndex || raft.Resources.IsStateDamaged;
        if (!isStateWanted && _stateStage != LagStage.AwaitsLeader) _stateStage = LagStage.None;

        bool isLate = now - _goal.SetAt > DelayMax;
        if (appliedIndex >= _goal.Index) (_isSlow, _goal) = (isLate, (TargetIndex, now));
        else _isSlow |= isLate;

        // A node that is being removed gets entries too, and must not take them for its admission.
        bool lags = _wasFoundBehind || (_isSlow && raft.IsMember);
        if (_stateStage == LagStage.None && appliedIndex >= TargetIndex) _wasFoundBehind = false;
        Stage = !raft.ProtectsLeader() ? isFilling ? LagStage.FillsGap : LagStage.None
            : _stateStage != LagStage.None ? _stateStage
            : lags && appliedIndex < TargetIndex ? LagStage.AppliesEntries
            : LagStage.None;
    }

    private void ForgetEarlierLeader()
    {
        if (_term != raft.Term) Forget();
        _term = raft.Term;
    }

    private void Forget() => (_leaderCommitIndex, _stateStage, _wasFoundBehind, _goal.Index) = (0, LagStage.None, false, 0);
}
