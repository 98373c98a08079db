using System.Text;
using DEngine.Simulation.Checking.Histories;

namespace DEngine.Simulation.Checking;

/// <summary>Explains in at most 30 lines why an operation cannot be placed, for readers who have the history but do not know the algorithm.</summary>
internal static class ViolationText
{
    private const int PlacedMax = 8;
    private const int ConcurrentMax = 8;
    private const int WritersMax = 5;

    /// <param name="operations">The operations on the key, in order of invocation.</param>
    /// <param name="culprit">
    /// The operation that cannot be placed. It is a read or a compare-and-set, because any other operation can always be placed last.
    /// </param>
    /// <param name="exact">Whether it is certain that no earlier completion violates linearizability.</param>
    /// <param name="placed">A valid order of all operations that completed before the culprit.</param>
    /// <param name="concurrent">The operations that overlap the culprit in time.</param>
    public static string Write(
        IReadOnlyList<Operation> operations, Operation culprit, bool exact, Operation[] placed, Operation[] concurrent)
    {
        var text = new StringBuilder();
        Operation? before = placed.LastOrDefault(o => o.Function != HistoryFunction.Read && o.CompletePosition < culprit.InvokePosition);
        text.Append("not linearizable: key ").Append(Operation.Shown(HistoryValue.From(culprit.Key))).Append(": ");
        if (before is not null)
            text.Append("after ").Append(before).Append(", ");
        text.Append(culprit).Append(culprit.Function == HistoryFunction.Read
            ? " returned a value that no order of the concurrent operations explains"
            : " succeeded, which no order of the concurrent operations explains");
        if (!exact)
            text.Append("\n  (there may be an earlier violation: the search for one reached its limit)");

        AddPlaced(text, placed);
        AddWriters(text, operations, culprit);
        AddConcurrent(text, concurrent);
        return text.ToString();
    }

    private static void AddPlaced(StringBuilder text, Operation[] placed)
    {
        if (placed.Length == 0)
        {
            text.Append("\n  no operation that completed before it determines the value");
            return;
        }

        int shown = Math.Min(placed.Length, PlacedMax);
        text.Append($"\n  the {placed.Length} earlier operations can be ordered; one valid order ends with:");
        foreach (Operation operation in placed.AsSpan(placed.Length - shown))
            text.Append("\n    ").Append(operation);
        text.Append("\n    leaving the value ").Append(Operation.Shown(StateAfter(placed)));
    }

    private static void AddWriters(StringBuilder text, IReadOnlyList<Operation> operations, Operation culprit)
    {
        // A string that is built by appends has no single operation that wrote it.
        if (operations.Any(o => o.Function == HistoryFunction.Append))
            return;
        HistoryValue value = culprit.Value;
        string name = Operation.Shown(value);
        Operation[] writers = [.. operations.Where(o => WritesValue(o, value) && o.InvokePosition < culprit.CompletePosition)];
        Operation[] failed = [.. writers.Where(o => o.Outcome == OperationResult.Fail)];
        writers = [.. writers.Where(o => o.Outcome != OperationResult.Fail)];
        if (writers.Length == 0)
        {
            text.Append(value == HistoryValue.Null
                ? "\n  the key is absent only before the first write takes effect"
                : $"\n  nothing had written {name}");
            if (value != HistoryValue.Null && failed.Length > 0)
                text.Append($", except {failed[^1]}, which was reported as failed");
            return;
        }

        text.Append($"\n  {name} was written by");
        AddList(text, writers, WritersMax);
    }

    private static void AddConcurrent(StringBuilder text, Operation[] concurrent)
    {
        if (concurrent.Length == 0)
        {
            text.Append("\n  nothing was concurrent with it");
            return;
        }

        text.Append("\n  concurrent with it");
        AddList(text, concurrent, ConcurrentMax);
    }

    private static void AddList(StringBuilder text, Operation[] operations, int countMax)
    {
        int shown = Math.Min(operations.Length, countMax);
        text.Append(shown < operations.Length ? $" (the last {shown} of {operations.Length}):" : ":");
        foreach (Operation operation in operations.AsSpan(operations.Length - shown))
            text.Append("\n    ").Append(operation);
    }

    private static bool WritesValue(Operation operation, HistoryValue value) => operation.Function switch
    {
        HistoryFunction.Write => operation.Value == value,
        HistoryFunction.Cas => operation.NewValue == value,
        HistoryFunction.Delete => value == HistoryValue.Null,
        HistoryFunction.Append or HistoryFunction.Read => false,
        _ => throw new InvalidOperationException($"no such function: {operation.Function}"),
    };

    private static HistoryValue StateAfter(Operation[] placed)
    {
        // Only the operations from the last overwrite onward matter, so a long series of appends is concatenated just once.
        int last = Array.FindLastIndex(placed, o => o.Function is not (HistoryFunction.Append or HistoryFunction.Read));
        HistoryValue start = last < 0 ? HistoryValue.Null : placed[last].Function switch
        {
            HistoryFunction.Write => placed[last].Value,
            HistoryFunction.Cas => placed[last].NewValue,
            _ => HistoryValue.Null,
        };
        Operation[] appends = [.. placed.Skip(last + 1).Where(o => o.Function == HistoryFunction.Append)];
        if (appends.Length == 0)
            return start;
        var whole = new StringBuilder(start.Text);
        foreach (Operation append in appends)
            whole.Append(append.Value.Text);
        return HistoryValue.From(whole.ToString());
    }
}
