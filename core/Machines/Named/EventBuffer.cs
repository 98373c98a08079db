namespace DEngine.Core.StateMachine.Named;

/// <summary>Holds the events of a run of commands back until the run is published.</summary>
internal sealed class EventBuffer(IStateMachineObserver observer)
{
    private readonly List<StateMachineEvent> _events = [];

    /// <summary>What the last command has thrown; null: nothing.</summary>
    public Exception? Failure { get; private set; }

    public void OnApplying() => Failure = null;

    public void Drop() => _events.Clear();

    public void Add(StateMachineEvent emitted) => _events.Add(emitted);

    /// <summary>A command has no effect, so its events are taken back.</summary>
    public void OnFailed(long index, Exception failure)
    {
        _events.RemoveAll(emitted => emitted.Index == index);
        observer.OnFailed(index, Failure = failure);
    }

    public void Flush()
    {
        foreach (StateMachineEvent emitted in _events) observer.OnEvent(emitted);
        _events.Clear();
    }
}
