using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes;

/// <summary>Tracks how this node catches up with its leader, so that the stage and the progress can be reported to operators. It makes no decisions.</summary>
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

    /// <summary>Whether the leader has found this node's log too short, and the node has not caught up since.</summary>
    private bool _wasFoundBehind;

    /// <summary>The stage as of the end of the last pass.</summary>
    public LagStage Stage { get; private set; }

    /// <summary>The number of bytes of the leader's state that have been received.</summary>
    public long ReceivedBytes { get; private set; }

    public long StateBytes => _state.Bytes;

    /// <summary>The highest index that is known to be committed, whether this node has the entry or not.</summary>
    public long TargetIndex => Math.Max(_leaderCommitIndex, raft.CommitIndex);

    /// <summary>Updates the tracker for an append request. Call it after Raft has handled the request.</summary>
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

    /// <summary>
    /// Resets the tracker after a member has reported that it does not accept this node's data directory. The leader sends the node nothing until it has
    /// admitted that directory as a member.
    /// </summary>
    public void OnIdentityNotice() => Forget();

    public void OnStored(SnapshotResult.Stored part)
    {
        ForgetEarlierLeader();
        (_state, ReceivedBytes, _wasFoundBehind) = (part.Snapshot, part.NextOffset, true);
        _stateStage = part.Problem is not null || _stateStage == LagStage.RejectsState ? LagStage.RejectsState
            : part.NextOffset == part.Snapshot.Bytes && !part.IsFull ? LagStage.BuildsState
            : LagStage.ReceivesState;
    }

    /// <summary>Updates <see cref="Stage"/>. Called at the end of a pass.</summary>
    public void Tick(long appliedIndex, bool isFilling, TimeSpan now)
    {
        ForgetEarlierLeader();
        bool isStateWanted = _state.Last.Index > raft.CommitIndex || raft.Resources.IsStateCorrupted;
        if (!isStateWanted && _stateStage != LagStage.AwaitsLeader) _stateStage = LagStage.None;

        bool isLate = now - _goal.SetAt > DelayMax;
        if (appliedIndex >= _goal.Index) (_isSlow, _goal) = (isLate, (TargetIndex, now));
        else _isSlow |= isLate;

        // A node that is being removed also receives entries, and must not mistake them for its admission.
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
