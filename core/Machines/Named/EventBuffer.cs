namespace DEngine.Core.StateMachine.Named;

/// <summary>Holds the events of a run of commands back until the run is published.</summary>
internal sealed class EventBuffer(IStateMachineObserver observer)
{
    private readonly List<StateMachineEvent> _events = [];

    /// <summary>The number of events that precede the current command. Those of a batch's earlier commands have the same index.</summary>
    private int _earlier;

    /// <summary>What the last command has thrown; null: nothing.</summary>
    public Exception? Failure { get; private set; }

    public void OnApplying() => (Failure, _earlier) = (null, _events.Count);

    public void Drop()
    {
        _events.Clear();
        _earlier = 0;
    }

    public void Add(StateMachineEvent emitted) => _events.Add(emitted);

    /// <summary>A command has no effect, so its events are taken back.</summary>
    public void OnFailed(long index, Exception failure)
    {
        int first = _events.FindIndex(_earlier, emitted => emitted.Index == index);
        if (first >= 0) _events.RemoveRange(first, _events.Count - first);
        observer.OnFailed(index, Failure = failure);
    }

    public void Flush()
    {
        foreach (StateMachineEvent emitted in _events) observer.OnEvent(emitted);
        Drop();
    }
}
