using System.ComponentModel;

namespace DEngine.Core.StateMachine.Named;

/// <summary>Told what happens in one named state machine. Called on the loop; must not block.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IStateMachineObserver
{
    /// <summary>A command has emitted this, and its effect is published (U3).</summary>
    void OnEvent(StateMachineEvent emitted);

    /// <summary>A snapshot has replaced the state: the events of the commands in it do not come.</summary>
    void OnRestored();

    /// <summary>The command at an index has thrown, and changed nothing.</summary>
    void OnFailed(long index, Exception failure);
}
