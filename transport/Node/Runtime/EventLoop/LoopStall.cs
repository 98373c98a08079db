namespace DEngine.Runtime.EventLoop;

/// <summary>What has held a loop up.</summary>
internal enum StallCause
{
    /// <summary>A call of a state machine, which has returned.</summary>
    StateMachine,

    /// <summary>A call of a state machine, which has not returned yet.</summary>
    StateMachineHangs,

    GarbageCollection,

    /// <summary>The thread woke late.</summary>
    NotScheduled,

    /// <summary>The pass took long, outside the application's state machines.</summary>
    LongPass,

    /// <summary>The loop runs, but what it leaves to the thread pool does not.</summary>
    BlockedPool,
}

/// <summary>A loop was held up for so long that heartbeats were late.</summary>
/// <param name="Cause">What took at least half of the time.</param>
/// <param name="Duration">How long.</param>
/// <param name="Member">The member of the state machine that was called, if that is the cause.</param>
/// <param name="Machine">That state machine's name; null: all were called.</param>
/// <param name="Index">The entry that the call was about; 0: none.</param>
internal readonly record struct LoopStall(StallCause Cause, TimeSpan Duration, string? Member = null, string? Machine = null, long Index = 0);
