using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Client;

/// <summary>Counts the operations that a <see cref="SessionClient"/> has accepted with this counter, and has not completed yet.</summary>
internal sealed class OperationCounter
{
    private readonly OperationCounter _total;
    private readonly int _commandsEach;

    /// <summary>The counters that <see cref="For"/> has created, by the number of commands.</summary>
    private OperationCounter?[] _forBatches = [];

    public OperationCounter() => (_total, _commandsEach) = (this, 1);

    private OperationCounter(OperationCounter total, int commandsEach) => (_total, _commandsEach) = (total, commandsEach);

    public int Count { get; private set; }

    /// <summary>The number of commands in those operations. A batch has several.</summary>
    public int Commands { get; private set; }

    /// <summary>Returns the counter to submit with an operation that has the given number of commands. It adds to the totals of this counter.</summary>
    public OperationCounter For(int commands)
    {
        if (commands == 1) return this;
        if (commands >= _forBatches.Length) Array.Resize(ref _forBatches, commands + 1);
        return _forBatches[commands] ??= new OperationCounter(this, commands);
    }

    public void OnAccepted() => Add(1);

    public void OnCompleted() => Add(-1);

    private void Add(int operations)
    {
        _total.Count += operations;
        _total.Commands += operations * _commandsEach;
        bool isConsistent = _total.Count > 0 ? _total.Commands >= _total.Count : (_total.Count, _total.Commands) == (0, 0);
        Invariant.Holds(isConsistent, "an operation is completed once, with as many commands as it was accepted with", _total.Count, _total.Commands);
    }
}
