namespace DEngine.Core.StateMachine;

/// <summary>
/// A state machine that is told why it is captured. Every wrapper through which a node finds its store or its named state machines implements this, and passes
/// the purpose on.
/// </summary>
internal interface ICapturesForPurpose
{
    /// <inheritdoc cref="IStateMachine.Capture"/>
    IStateCapture CaptureFor(CapturePurpose purpose);

    /// <summary>
    /// Captures any state machine. An application's own state machine is always captured in full. That is correct even if it wraps a store, because the node
    /// does not see that store, and so never asks for a capture that omits the store's pages.
    /// </summary>
    static IStateCapture Capture(IStateMachine machine, CapturePurpose purpose) =>
        machine is ICapturesForPurpose aware ? aware.CaptureFor(purpose) : new CheckedCapture(machine.Capture());
}
