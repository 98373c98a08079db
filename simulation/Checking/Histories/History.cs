namespace DEngine.Simulation.Checking.Histories;

/// <summary>
/// Represents the operations that clients ran, for checking linearizability. Each operation has an event for its start and one for its result.
/// </summary>
/// <remarks>
/// A history sorts its events by time, and keeps the recorded order of events with the same time. You can therefore concatenate histories that were
/// recorded with the same clock.
/// </remarks>
public sealed class History
{
    private History(HistoryEvent[] events, List<Operation> operations)
    {
        Events = events;
        Operations = operations;
    }

    /// <summary>Gets all events, ordered by time.</summary>
    public IReadOnlyList<HistoryEvent> Events { get; }

    /// <summary>Gets all operations, in the order in which they were invoked.</summary>
    public IReadOnlyList<Operation> Operations { get; }

    // The events must have been validated by HistoryRecorder.TryAdd: they are well formed, and time never decreases within a process.
    internal static History From(IReadOnlyList<HistoryEvent> recorded)
    {
        // OrderBy is stable, so events with the same time, and therefore the events of each process, stay in recorded order.
        HistoryEvent[] events = IsOrdered(recorded) ? [.. recorded] : [.. recorded.OrderBy(e => e.TimeNanoseconds)];
        var operations = new List<Operation>(events.Length / 2);
        var open = new Dictionary<long, Operation>();
        for (int position = 0; position < events.Length; position++)
        {
            ref readonly HistoryEvent happened = ref events[position];
            if (happened.Type == HistoryEventType.Invoke)
            {
                var operation = new Operation(happened, position);
                operations.Add(operation);
                open.Add(happened.Process, operation);
            }
            else
            {
                open.Remove(happened.Process, out Operation? operation);
                (operation ?? throw new InvalidOperationException($"process {happened.Process} has no open operation to complete"))
                    .Complete(happened, position);
            }
        }

        return new History(events, operations);
    }

    /// <summary>
    /// Returns true if the events are already ordered by time, as those of a single recorder usually are. Sorting a long history needs twice its size in
    /// additional memory.
    /// </summary>
    private static bool IsOrdered(IReadOnlyList<HistoryEvent> recorded)
    {
        for (int i = 1; i < recorded.Count; i++)
        {
            if (recorded[i].TimeNanoseconds < recorded[i - 1].TimeNanoseconds) return false;
        }

        return true;
    }
}
