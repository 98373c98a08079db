using DEngine.Simulation.Checking.Histories;

namespace DEngine.Simulation.Checking;

internal enum HistoryStepKind : byte
{
    Read,
    Write,
    Cas,
    Append,
}

/// <summary>
/// An operation as the search represents it. Values are IDs in the key's <see cref="ValueTable"/>, and a delete is a write of the absent value.
/// </summary>
/// <param name="Kind">The kind of operation.</param>
/// <param name="First">The value that is read, written, or expected by a compare-and-set. For an append, the ID of the appended text.</param>
/// <param name="Second">The value that a compare-and-set writes.</param>
/// <param name="Class">The equivalence class. Steps with the same kind and values have the same class.</param>
/// <param name="Invoke">The position of the invocation among all events of the history.</param>
/// <param name="Complete">The position of the completion among all events, or int.MaxValue if the operation is open.</param>
/// <param name="Source">The operation from which the step was created.</param>
internal readonly record struct SearchStep(HistoryStepKind Kind, int First, int Second, int Class, int Invoke, int Complete, Operation Source)
{
    /// <summary>The state after the step. Not valid for an append, whose result depends on the previous state.</summary>
    public int Result => Kind == HistoryStepKind.Cas ? Second : First;
}

/// <summary>
/// The history of one key, prepared for the search. Each required step must be placed between its invocation and its completion. An optional step, whose
/// outcome is unknown, is placed after its invocation or not at all. Failed operations and reads with an unknown outcome impose no constraints.
/// </summary>
internal sealed class KeyProblem
{
    private KeyProblem(List<SearchStep> required, List<SearchStep> optional, ValueTable values, bool hasAppends, int classCount)
    {
        Required = [.. required];
        Optional = [.. optional];
        Values = values;
        HasAppends = hasAppends;
        ClassCount = classCount;
    }

    /// <summary>The required steps, in order of invocation.</summary>
    public SearchStep[] Required { get; }

    /// <summary>The optional steps, in order of invocation.</summary>
    public SearchStep[] Optional { get; }

    public ValueTable Values { get; }

    public bool HasAppends { get; }

    public int ClassCount { get; }

    /// <summary>Builds the problem for the prefix of the history up to and including the event at <paramref name="lastPosition"/>.</summary>
    /// <param name="operations">The operations on one key, in order of invocation.</param>
    /// <param name="lastPosition">The position of the last event to include. An operation that completes later is treated as open.</param>
    public static KeyProblem Build(IReadOnlyList<Operation> operations, int lastPosition)
    {
        bool hasAppends = operations.Any(o => o.Function == HistoryFunction.Append && o.Outcome != OperationResult.Fail);
        var values = new ValueTable(hasAppends);
        var classes = new Dictionary<(HistoryStepKind, int, int), int>();
        var required = new List<SearchStep>(operations.Count);
        var optional = new List<SearchStep>();
        foreach (Operation operation in operations)
        {
            if (operation.InvokePosition > lastPosition)
                break;
            if (operation.Outcome == OperationResult.Fail)
                continue;
            bool open = operation.Outcome != OperationResult.Ok || operation.CompletePosition > lastPosition;
            if (open && operation.Function == HistoryFunction.Read)
                continue;
            SearchStep step = Compile(operation, values, classes, open);
            (open ? optional : required).Add(step);
        }

        DropUnobserved(required, optional, values, hasAppends);
        return new KeyProblem(required, optional, values, hasAppends, classes.Count);
    }

    private static SearchStep Compile(Operation operation, ValueTable values, Dictionary<(HistoryStepKind, int, int), int> classes, bool open)
    {
        (HistoryStepKind kind, int first, int second) = operation.Function switch
        {
            HistoryFunction.Read => (HistoryStepKind.Read, values.Intern(operation.Value), 0),
            HistoryFunction.Write => (HistoryStepKind.Write, values.Intern(operation.Value), 0),
            HistoryFunction.Delete => (HistoryStepKind.Write, ValueTable.Absent, 0),
            HistoryFunction.Cas => (HistoryStepKind.Cas, values.Intern(operation.Value), values.Intern(operation.NewValue)),
            HistoryFunction.Append => (HistoryStepKind.Append, values.InternText(operation.Value.Text), 0),
            _ => throw new InvalidOperationException($"no such function: {operation.Function}"),
        };

        // A compare-and-set that writes the value that it expects is equivalent to a read.
        if (kind == HistoryStepKind.Cas && first == second)
            (kind, second) = (HistoryStepKind.Read, 0);
        if (!classes.TryGetValue((kind, first, second), out int @class))
        {
            @class = classes.Count;
            classes.Add((kind, first, second), @class);
        }

        int complete = open ? int.MaxValue : operation.CompletePosition;
        return new SearchStep(kind, first, second, @class, operation.InvokePosition, complete, operation);
    }

    // An optional write or compare-and-set (CAS) can be dropped if no read returns, and no CAS expects, the value that it writes. To see why, take any valid
    // order that contains it. No step between it and the next step that replaces the value depends on its value: a read there would have returned the value,
    // and a CAS there would have expected it. For a key with appends, the same holds for every string that extends the value. So the order is also valid
    // without the step, and omitting it is allowed because its outcome is unknown. A required step cannot be dropped: it did replace the value, and a later
    // read of the old value must be detected. The value that an open CAS expects counts as observed only while that CAS itself is kept, which is why the loop
    // repeats. The result of an optional append depends on where it is placed, so the search decides about it (see IsUseful).
    private static void DropUnobserved(List<SearchStep> required, List<SearchStep> optional, ValueTable values, bool hasAppends)
    {
        optional.RemoveAll(s => s.Kind == HistoryStepKind.Read);
        bool[] byRequired = new bool[values.Count];
        foreach (SearchStep step in required)
        {
            if (step.Kind is HistoryStepKind.Read or HistoryStepKind.Cas)
                byRequired[step.First] = true;
        }

        int before;
        bool[] observed;
        do
        {
            before = optional.Count;
            observed = (bool[])byRequired.Clone();
            foreach (SearchStep step in optional)
            {
                if (step.Kind == HistoryStepKind.Cas)
                    observed[step.First] = true;
            }

            if (!hasAppends)
                optional.RemoveAll(s => !observed[s.Result]);
        }
        while (optional.Count != before);

        values.Freeze(observed);
        if (hasAppends)
            optional.RemoveAll(s => s.Kind != HistoryStepKind.Append && !values.IsUseful(s.Result));
    }
}
