namespace DEngine.Core.StateMachine.Named;

/// <summary>Buffers the events of a sequence of commands until the effects of those commands are published.</summary>
internal sealed class EventBuffer(IStateMachineObserver observer)
{
    private readonly List<StateMachineEvent> _events = [];

    /// <summary>The number of events that precede the current command. Those of a batch's earlier commands have the same index.</summary>
    private int _earlier;

    /// <summary>The exception that the last command threw, or null if it threw none.</summary>
    public Exception? Failure { get; private set; }

    public void OnApplying() => (Failure, _earlier) = (null, _events.Count);

    public void Drop()
    {
        _events.Clear();
        _earlier = 0;
    }

    public void Add(StateMachineEvent emitted) => _events.Add(emitted);

    /// <summary>Discards the events of a command that has failed, because it has no effect, and notifies the observer of the failure.</summary>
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
