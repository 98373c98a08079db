using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Locks;

/// <summary>A user passes through these stages in order, and can end from any of them.</summary>
internal enum LockStage
{
    Waiting,

    /// <summary>A transaction may run statements, or a write may be sent.</summary>
    Open,

    /// <summary>The application has committed the transaction, and waits for its outcome.</summary>
    Committing,
    Ended,
}

/// <summary>Why a <see cref="LockUser"/> has ended. Apart from the first two, these mean that a transaction has certainly had no effect.</summary>
internal enum LockOutcome
{
    Committed,
    Unknown,

    /// <summary>The application has rolled the transaction back, has stopped waiting, or has finished its write.</summary>
    Left,

    /// <summary>The user's deadline has passed while it waited.</summary>
    TimedOut,

    /// <summary>The transaction has exceeded <see cref="LockOptions.IdleLimit"/>.</summary>
    Idle,

    /// <summary>The turn has ended, or a transaction on whose changes this one was built has failed.</summary>
    LostLock,

    /// <summary>The cluster has not accepted an entry, and <see cref="LockUser.Cause"/> says why.</summary>
    Rejected,
    Stopped,
}

/// <summary>A transaction, or a write outside a transaction, that uses a <see cref="LockCoordinator"/>. Only the coordinator changes its state.</summary>
/// <param name="isTransaction">False for a write, which only has to wait until the lock admits it.</param>
internal class LockUser(bool isTransaction)
{
    public bool IsTransaction => isTransaction;

    /// <summary>The time at which the user stops waiting for the lock.</summary>
    public TimeSpan Deadline { get; init; } = TimeSpan.MaxValue;

    /// <summary>The <see cref="WriteLock.Turn"/> that has rejected the last attempt of a write, or 0. This node may not have seen that turn yet.</summary>
    public long BlockedBy { get; init; }

    /// <summary>Only transactions with equal senders share an entry, because the cluster may reject one sender and accept another.</summary>
    public object? Sender { get; init; }

    /// <summary>The size of a committing transaction in its entry.</summary>
    public int Bytes { get; set; }

    public LockStage Stage { get; private set; }

    /// <summary>The outcome, once the user has ended.</summary>
    public LockOutcome Outcome { get; private set; } = LockOutcome.Left;

    public Exception? Cause { get; private set; }

    /// <summary>When the user entered its stage, or last finished a statement.</summary>
    public TimeSpan Since { get; set; }

    public bool IsRunningStatement { get; set; }

    public void Enter(LockStage stage, TimeSpan now)
    {
        Invariant.Holds(stage == Stage + 1 && stage != LockStage.Ended, "a user of the lock passes through its stages in order (U20)", Stage, stage);
        (Stage, Since) = (stage, now);
    }

    public void End(LockOutcome outcome, ILockPort port, Exception? cause = null)
    {
        bool isPossible = Stage == LockStage.Committing ? outcome != LockOutcome.Left : outcome is not (LockOutcome.Committed or LockOutcome.Unknown);
        Invariant.Holds(Stage != LockStage.Ended && isPossible, "a user of the lock has one outcome, which fits its stage (U20)", Stage, outcome);
        (Stage, Outcome, Cause) = (LockStage.Ended, outcome, cause);
        port.OnEnded(this);
    }
}

/// <summary>Receives the output of a <see cref="LockCoordinator"/>. Its methods must not call the coordinator.</summary>
internal interface ILockPort
{
    /// <summary>Proposes an entry, at most once, and later calls <see cref="LockCoordinator.OnSendFailed"/> if that has failed.</summary>
    /// <param name="request">The request. A commit goes in a <see cref="CommitCommand"/>, and any other in a control command.</param>
    /// <param name="transactions">The transactions of a commit, in order.</param>
    void Send(LockRequest request, IReadOnlyList<LockUser> transactions);

    /// <summary>Called when a user has become <see cref="LockStage.Open"/>.</summary>
    void OnStarted(LockUser user);

    void OnEnded(LockUser user);
}
