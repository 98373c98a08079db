using DEngine.Simulation.Checking.Histories;

namespace DEngine.Simulation.Checking;

/// <summary>
/// Checks whether a history is linearizable, which means that every key behaved like a single copy that executes one operation at a time. Keys are checked
/// independently, because a history is linearizable exactly when each key's history is (the locality property; Herlihy and Wing, 1990).
/// </summary>
public static class LinearizabilityChecker
{
    /// <summary>
    /// Checks whether <paramref name="history"/> is linearizable. The check is deterministic: the same arguments always produce the same result.
    /// </summary>
    /// <exception cref="ArgumentException">The history contains an operation that the model does not support. See <see cref="FindForeign"/>.</exception>
    public static LinearizabilityResult Check(History history, LinearizabilityModel model, LinearizabilityOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(history);
        options ??= new LinearizabilityOptions();
        ArgumentOutOfRangeException.ThrowIfLessThan(options.ConfigurationsMax, 1);
        if (FindForeign(history, model) is { } foreign)
            throw new ArgumentException($"{foreign} is not supported by the model {model}", nameof(history));

        List<List<Operation>> keys = Partition(history.Operations);
        List<string> violating = [];
        List<string> undecided = [];
        Violation? violation = null;
        long configurations = 0;
        foreach (List<Operation> operations in keys)
        {
            var search = new LinearizationSearch(KeyProblem.Build(operations, int.MaxValue), options.ConfigurationsMax);
            Verdict verdict = search.Run();
            configurations += search.Configurations;
            if (verdict == Verdict.Undecided)
                undecided.Add(operations[0].Key);
            if (verdict != Verdict.NotLinearizable)
                continue;
            violating.Add(operations[0].Key);
            violation ??= ViolationFinder.Find(operations, search.FurthestPosition, options.ConfigurationsMax);
        }

        Verdict worst = violating.Count > 0 ? Verdict.NotLinearizable
            : undecided.Count > 0 ? Verdict.Undecided
            : Verdict.Linearizable;
        return new LinearizabilityResult(
            worst, history.Operations.Count, keys.Count, violating, undecided, violation, configurations);
    }

    /// <summary>Returns the first operation in the history that <paramref name="model"/> does not support, or null if it supports them all.</summary>
    public static Operation? FindForeign(History history, LinearizabilityModel model)
    {
        ArgumentNullException.ThrowIfNull(history);
        HistoryFunction last = model switch
        {
            LinearizabilityModel.Register => HistoryFunction.Write,
            LinearizabilityModel.Cas => HistoryFunction.Cas,
            LinearizabilityModel.KeyValue => HistoryFunction.Delete,
            _ => throw new ArgumentOutOfRangeException(nameof(model), model, "no such model"),
        };
        return history.Operations.FirstOrDefault(o => o.Function > last);
    }

    internal static List<List<Operation>> Partition(IReadOnlyList<Operation> operations)
    {
        var indexes = new Dictionary<string, int>(StringComparer.Ordinal);
        var keys = new List<List<Operation>>();
        foreach (Operation operation in operations)
        {
            if (!indexes.TryGetValue(operation.Key, out int index))
            {
                index = keys.Count;
                indexes.Add(operation.Key, index);
                keys.Add([]);
            }

            keys[index].Add(operation);
        }

        return keys;
    }
}
