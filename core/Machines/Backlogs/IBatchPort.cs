namespace DEngine.Core.StateMachine.Replicas;

/// <summary>Runs each <see cref="IThreadedStateMachine"/> on its own thread. In the simulator, the event queue does.</summary>
internal interface IBatchPort
{
    /// <summary>
    /// Calls <see cref="StepBatch.Run"/> and <see cref="StepBatch.MarkDone"/> on the state machine's thread, and then wakes the event loop. Each state machine
    /// has one batch at a time.
    /// </summary>
    void Submit(StepBatch batch);

    /// <summary>Blocks until a batch is done. Returns false if it is not done within the timeout, counted from its submission.</summary>
    /// <param name="batch">The last batch that was submitted for its state machine.</param>
    /// <param name="timeout">The timeout, or null to wait for an aborted batch after the event loop has ended.</param>
    bool Wait(StepBatch batch, TimeSpan? timeout);
}
