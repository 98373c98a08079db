using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Recovery;

/// <summary>
/// Tracks whether a node may have lost data that it acknowledged, or holds entries that its cluster has given up. In both cases it does not count toward a
/// quorum. The target that ends a recovery is set by one leader, and is valid only in that leader's term (Y1).
/// </summary>
internal sealed class RecoveryState
{
    private long _term;
    private long _termAtStart;
    private long? _target;
    private int _reportedStages;
    private NodeId[] _reportedMissing = [];

    /// <summary>Why the node may have lost data that it acknowledged, or none if it has not.</summary>
    public RecoveryReason Reason { get; private set; }

    /// <summary>The id that distinguishes this recovery from earlier ones, or 0 before the first.</summary>
    public ulong Id { get; private set; }

    /// <summary>Whether the node continues with the data that is left, although acknowledged entries may be lost (Y3).</summary>
    public bool IsLossAccepted { get; private set; }

    /// <summary>Whether it was an operator who accepted the loss. In that case, other nodes may hold more entries.</summary>
    public bool IsLossAcceptedByOperator { get; private set; }

    /// <summary>
    /// Null unless the node has accepted a data loss. Otherwise the highest term in which committed entries may have been given up although another node still
    /// holds them, or 0 if all members have reported and none holds any.
    /// </summary>
    public long? GivenUpTerm => !IsLossAccepted ? null : IsLossAcceptedByOperator ? _termAtStart : 0;

    /// <summary>Whether the node holds entries that its cluster has given up (Y6, Y7). This is never reset.</summary>
    public bool IsAbandoned { get; private set; }

    public bool IsRecovering => Reason != RecoveryReason.None;

    /// <summary>Whether the node counts toward a quorum: it is not abandoned, and it has either lost nothing or accepted the loss.</summary>
    public bool Counts => !IsAbandoned && (!IsRecovering || IsLossAccepted);

    /// <summary>Starts a recovery, because the node may have lost data. It can be called again during a recovery, with another reason.</summary>
    /// <param name="reason">Why data may have been lost.</param>
    /// <param name="id">See <see cref="Id"/>.</param>
    /// <param name="term">The node's current term. Any lost data was acknowledged in this term or an earlier one.</param>
    public void Begin(RecoveryReason reason, ulong id, long term)
    {
        Invariant.Holds(reason != RecoveryReason.None && id != 0, "a recovery has a reason and an id", reason, id);
        Reason = reason;
        Id = id;
        _termAtStart = term;
        IsLossAccepted = IsLossAcceptedByOperator = false;
    }

    /// <summary>Ends the recovery, because the node no longer lacks any data.</summary>
    public void End()
    {
        Invariant.Holds(Reason != RecoveryReason.Superseded, "a stale copy of a directory never completes recovery (Z4)", Reason, Id);
        Reason = RecoveryReason.None;
        IsLossAccepted = false;
    }

    /// <summary>Accepts the data loss, so that the node counts toward a quorum with the data that is left.</summary>
    /// <param name="isByOperator">Whether an operator accepted the loss, in which case other nodes may hold more entries.</param>
    public void AcceptLoss(bool isByOperator)
    {
        Invariant.Holds(IsRecovering && Reason != RecoveryReason.Superseded, "only a recovering node that is not a stale copy accepts a loss (Y3)", Reason, Id);
        IsLossAccepted = true;
        IsLossAcceptedByOperator |= isByOperator;

        // The acceptance supersedes the earlier reports. If the node has to wait again, it must say so again.
        _reportedStages = 0;
    }

    /// <summary>
    /// Marks the node as abandoned, because the leader's log contradicts entries that the node holds and that were, or may have been, committed.
    /// </summary>
    public void Abandon() => IsAbandoned = true;

    /// <summary>Records contact with a term's leader. Returns true for the first contact in that term, which discards the previous leader's target.</summary>
    public bool BeginTerm(long term)
    {
        Invariant.Holds(term >= _term, "the term never decreases (E2)", term, _term);
        if (term == _term) return false;
        _term = term;
        _target = null;
        return true;
    }

    /// <summary>
    /// Sets the recovery target: the end of the leader's log when it first heard of this recovery. Later targets in the same term are ignored.
    /// </summary>
    public void SetTarget(long index) => _target ??= index;

    /// <summary>Whether the node has reached the recovery target that the leader of a term has set.</summary>
    /// <param name="term">The current term.</param>
    /// <param name="index">The index up to which the node's log matches the leader's, and is durable and committed.</param>
    public bool HasReachedTarget(long term, long index) => _term == term && index >= _target;

    /// <summary>Records that a stage is being reported. Returns false if it has been reported before.</summary>
    public bool TryMarkReported(RecoveryStage stage)
    {
        int before = _reportedStages;
        _reportedStages |= 1 << (int)stage;
        return before != _reportedStages;
    }

    /// <summary>Records which missing members are being reported. Returns false if they are the ones that were reported last.</summary>
    public bool TryMarkReported(NodeId[] missing)
    {
        bool isNews = !missing.AsSpan().SequenceEqual(_reportedMissing);
        _reportedMissing = missing;
        return isNews;
    }

    /// <summary>Called at the end of every pass.</summary>
    public void CheckInvariants(bool isLeader, long term)
    {
        Invariant.Holds(!isLeader || Counts, "a leader counts toward a quorum (Y1)", Reason, IsAbandoned);
        Invariant.Holds(IsRecovering || !IsLossAccepted, "only a recovering node accepts a loss (Y3)", Reason, IsLossAccepted);
        Invariant.Holds(_term <= term, "the recovery state's term does not exceed the node's term", _term, term);
    }
}
