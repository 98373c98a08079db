namespace DEngine.Core.Pacing;

/// <summary>Describes a call into a state machine on the loop.</summary>
/// <param name="Member">The name of the member of <see cref="StateMachine.IVersionedStateMachine"/>.</param>
/// <param name="Machine">The state machine's name, or null if all state machines are called in turn.</param>
/// <param name="Index">The index of the entry that the call is for, or 0 if there is none.</param>
internal readonly record struct MachineCall(string Member, string? Machine, long Index);

/// <summary>
/// Receives notifications when the loop enters and leaves a state machine, so that it can report what is blocking the loop. It is called on the loop.
/// </summary>
internal interface IMachineCallWatcher
{
    void OnCall(in MachineCall call);

    void OnReturn(TimeSpan took);
}
