using DEngine.Simulation.Checking;
using DEngine.Simulation.Checking.Histories;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.Workload;

namespace DEngine.Simulation.Reporting;

/// <summary>Records the operations that clients started, and how each one ended, for the HTML report. A row is the number of an event in that report.</summary>
internal sealed class OperationTrack
{
    private readonly List<TrackedOperation> _operations = [];
    private readonly Dictionary<int, int> _open = [];

    public IReadOnlyList<TrackedOperation> Operations => _operations;

    /// <summary>
    /// Process numbers in the history that are at or below this value belong to callers' threads on the nodes. Their reads are recorded as steps.
    /// </summary>
    public const int ThreadProcessMax = -1;

    public int Begin(int row, OperationStep step)
    {
        _open[step.Client] = _operations.Count;
        _operations.Add(new TrackedOperation(step, row));
        return _operations.Count - 1;
    }

    public int End(int row, OperationStep step, string outcome)
    {
        if (!_open.Remove(step.Client, out int operation)) throw new InvalidOperationException($"client {step.Client} ends an operation that it has not begun");
        _operations[operation].EndRow = row;
        _operations[operation].Outcome = outcome;
        return operation;
    }

    /// <summary>Adds the information that only the history has: the values that were read and expected.</summary>
    public void Complete(HistoryRecorder history)
    {
        var next = new Dictionary<long, int>();
        foreach (HistoryEvent happened in history.Events)
        {
            if (happened.Process <= ThreadProcessMax) continue;
            int from = next.GetValueOrDefault(happened.Process);
            if (happened.Type == HistoryEventType.Invoke)
                from = _operations.FindIndex(from, operation => operation.IsInHistory && operation.Step.Client == happened.Process);
            if (from < 0) throw new InvalidOperationException($"the history contains an operation of client {happened.Process} that was never begun");
            _operations[from].Add(happened);
            next[happened.Process] = happened.Type == HistoryEventType.Invoke ? from : from + 1;
        }
    }

    /// <summary>Returns the index of the tracked operation that corresponds to a history operation, or -1 if there is none.</summary>
    public int Find(Operation wanted) =>
        _operations.FindIndex(operation => operation.Step.Client == wanted.Process && operation.InvokedAtNanoseconds == wanted.InvokedAtNanoseconds);
}

/// <summary>One operation of a client.</summary>
internal sealed class TrackedOperation(OperationStep step, int beginRow)
{
    public OperationStep Step { get; } = step;

    public int BeginRow { get; } = beginRow;

    /// <summary>Whether the operation is recorded in the history. Other operations are checked immediately by other checkers.</summary>
    public bool IsInHistory { get; } = ClientOperation.CheckerKindOf(step) == CheckerKind.History;

    /// <summary>The row at which the operation ended, or -1 if it never ended.</summary>
    public int EndRow { get; set; } = -1;

    public string Outcome { get; set; } = "";

    public long InvokedAtNanoseconds { get; private set; } = -1;

    /// <summary>What was read, or the value that a compare-and-set expected.</summary>
    public string Value { get; private set; } = "";

    public void Add(in HistoryEvent happened)
    {
        bool isRead = happened is { Type: HistoryEventType.Ok, Function: HistoryFunction.Read };
        bool isSwap = happened is { Type: HistoryEventType.Invoke, Function: HistoryFunction.Cas };
        if (isRead || isSwap) Value = Operation.Shown(happened.Value);
        if (happened.Type == HistoryEventType.Invoke) InvokedAtNanoseconds = happened.TimeNanoseconds;
    }
}
