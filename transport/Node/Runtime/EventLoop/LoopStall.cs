namespace DEngine.Runtime.EventLoop;

/// <summary>The cause of an event loop stall.</summary>
internal enum StallCause
{
    /// <summary>A slow call to a state machine, which has returned.</summary>
    StateMachine,

    /// <summary>A call to a state machine that has not returned yet.</summary>
    StateMachineHangs,

    GarbageCollection,

    /// <summary>The thread woke late.</summary>
    NotScheduled,

    /// <summary>The pass spent a long time outside the application's state machines.</summary>
    LongPass,

    /// <summary>The loop is running, but the work that it queues to the thread pool is not.</summary>
    BlockedPool,
}

/// <summary>Describes an event loop stall that was long enough to delay heartbeats.</summary>
/// <param name="Cause">The cause that accounts for at least half of the time.</param>
/// <param name="Duration">The duration of the stall.</param>
/// <param name="Member">The member of the state machine that was called, if that is the cause.</param>
/// <param name="Machine">The name of that state machine, or null if all state machines were called.</param>
/// <param name="Index">The index of the entry that the call was for, or 0 if there is none.</param>
internal readonly record struct LoopStall(StallCause Cause, TimeSpan Duration, string? Member = null, string? Machine = null, long Index = 0);
