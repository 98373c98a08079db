namespace DEngine.Core.Pacing;

/// <summary>A call of a state machine on the loop.</summary>
/// <param name="Member">The name of the member of <see cref="StateMachine.IVersionedStateMachine"/>.</param>
/// <param name="Machine">The state machine's name; null: all of them are called, one after the other.</param>
/// <param name="Index">The entry that the call is about; 0: none.</param>
internal readonly record struct MachineCall(string Member, string? Machine, long Index);

/// <summary>Is told when the loop enters and leaves a state machine, so that it can say what holds the loop up. Called on the loop.</summary>
internal interface IMachineCallWatcher
{
    void OnCall(in MachineCall call);

    void OnReturn(TimeSpan took);
}
