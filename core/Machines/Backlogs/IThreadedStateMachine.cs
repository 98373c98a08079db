namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// A durable state machine whose commands run on a thread of its own from feature level 0.9, so that a slow one delays nothing else (U21).
/// </summary>
/// <remarks>
/// While that thread runs a <see cref="StepBatch"/>, the event loop calls only the members of this interface, <see cref="IDurableStateMachine.BeginSync"/>, and
/// the members that inspect a command without reading the state.
/// </remarks>
internal interface IThreadedStateMachine
{
    /// <summary>
    /// Gets or sets the test that a command polls while it runs, or null while no batch runs. Once it returns true, the command must throw. The thread sets it.
    /// </summary>
    Func<bool>? IsInterrupted { get; set; }

    /// <summary>Returns the time after which this node asks the cluster to cancel a command, or null if there is no limit.</summary>
    TimeSpan? TimeLimitOf(bool isMigration);

    /// <summary>Captures the published state while the thread may be publishing another.</summary>
    /// <param name="receipt">The number of the newest receipt in the captured state.</param>
    IStateCapture Capture(out long receipt);
}
