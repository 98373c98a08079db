namespace DEngine.Simulation.Checking.Histories;

/// <summary>
/// Records client operations as they happen, for a linearizability check. Record an invocation just before the request is sent, and a completion just after the
/// response arrives. This class is not thread-safe.
/// </summary>
/// <remarks>
/// A process (a logical client) runs one operation at a time. After <see cref="Info"/>, the process may continue, and the operation with the unknown outcome
/// stays open forever. Invoking a second operation while one is in progress, completing an operation that was not invoked, or recording a time earlier than the
/// process's previous event throws <see cref="InvalidOperationException"/>.
/// </remarks>
public sealed class HistoryRecorder
{
    private const int NanosecondsPerTick = 100;

    private readonly List<HistoryEvent> _events = [];
    private readonly Dictionary<long, HistoryEvent> _open = [];
    private readonly Dictionary<long, long> _lastTimes = [];

    /// <summary>Gets all events so far, in the order in which they were recorded.</summary>
    public IReadOnlyList<HistoryEvent> Events => _events;

    /// <summary>Returns whether <paramref name="process"/> has an operation that must be completed before it can invoke another.</summary>
    public bool IsOpen(long process) => _open.ContainsKey(process);

    /// <summary>Records that a process is sending a read.</summary>
    public void InvokeRead(long process, string key, TimeSpan now) => Invoke(process, HistoryFunction.Read, key, default, now);

    /// <summary>Records that a process is sending a write.</summary>
    public void InvokeWrite(long process, string key, HistoryValue value, TimeSpan now) =>
        Invoke(process, HistoryFunction.Write, key, value, now);

    /// <summary>
    /// Records that a process is sending a compare-and-set. If <paramref name="expected"/> is <see cref="HistoryValue.Null"/>, the key must not exist.
    /// </summary>
    public void InvokeCas(long process, string key, HistoryValue expected, HistoryValue value, TimeSpan now) =>
        Add(new HistoryEvent(process, HistoryEventType.Invoke, HistoryFunction.Cas, key, expected, value, Nanoseconds(now)));

    /// <summary>Records that a process is sending an append.</summary>
    public void InvokeAppend(long process, string key, HistoryValue value, TimeSpan now) =>
        Invoke(process, HistoryFunction.Append, key, value, now);

    /// <summary>Records that a process is sending a delete.</summary>
    public void InvokeDelete(long process, string key, TimeSpan now) => Invoke(process, HistoryFunction.Delete, key, default, now);

    /// <summary>Records that a process is sending an operation other than a compare-and-set. For a compare-and-set, use <see cref="InvokeCas"/>.</summary>
    public void Invoke(long process, HistoryFunction function, string key, HistoryValue value, TimeSpan now)
    {
        if (function == HistoryFunction.Cas)
            throw new ArgumentException("A compare-and-set has two values. Use InvokeCas to record it.", nameof(function));
        Add(new HistoryEvent(process, HistoryEventType.Invoke, function, key, value, default, Nanoseconds(now)));
    }

    /// <summary>
    /// Records that the process's open operation took effect. For a read, <paramref name="read"/> is the value that it returned, or
    /// <see cref="HistoryValue.Null"/> if the key was absent. For other operations, it is ignored.
    /// </summary>
    public void Ok(long process, TimeSpan now, HistoryValue read = default)
    {
        HistoryEvent invoke = GetOpenInvocation(process, HistoryEventType.Ok);
        Add(invoke with
        {
            Type = HistoryEventType.Ok,
            Value = invoke.Function == HistoryFunction.Read ? read : invoke.Value,
            TimeNanoseconds = Nanoseconds(now),
        });
    }

    /// <summary>
    /// Records that the process's open operation definitely did not take effect and never will, such as a compare-and-set whose comparison failed.
    /// </summary>
    public void Fail(long process, TimeSpan now) =>
        Add(GetOpenInvocation(process, HistoryEventType.Fail) with { Type = HistoryEventType.Fail, TimeNanoseconds = Nanoseconds(now) });

    /// <summary>Records that the outcome of the process's open operation is unknown. The process may then invoke another operation.</summary>
    public void Info(long process, TimeSpan now) =>
        Add(GetOpenInvocation(process, HistoryEventType.Info) with { Type = HistoryEventType.Info, TimeNanoseconds = Nanoseconds(now) });

    /// <summary>Returns the history that has been recorded so far, to be checked or written. Recording can continue afterward.</summary>
    public History ToHistory() => History.From(_events);

    /// <summary>Returns the invocation event of a process's open operation.</summary>
    internal HistoryEvent InvokeOf(long process) => GetOpenInvocation(process, HistoryEventType.Ok);

    /// <summary>
    /// Completes the open operation, and rewrites it as a read of <paramref name="found"/> or, if <paramref name="hasDeleted"/> is true, as a compare-and-set
    /// from <paramref name="found"/> to the absent value.
    /// </summary>
    internal void OkHavingFound(long process, TimeSpan now, HistoryValue found, bool hasDeleted)
    {
        HistoryEvent invoke = GetOpenInvocation(process, HistoryEventType.Ok);
        _events[_events.FindLastIndex(happened => happened.Process == process)] = _open[process] =
            invoke with { Function = hasDeleted ? HistoryFunction.Cas : HistoryFunction.Read, Value = hasDeleted ? found : default, NewValue = default };
        Ok(process, now, found);
    }

    /// <summary>Adds an event if it is consistent with the preceding events.</summary>
    /// <returns>The reason why the event is invalid, or null if it was added.</returns>
    internal string? TryAdd(in HistoryEvent happened)
    {
        HistoryEvent whole = happened;
        string? reason = happened.Type == HistoryEventType.Invoke ? ValidateInvocation(happened) : ValidateCompletion(happened, out whole);
        if (reason is null && _lastTimes.TryGetValue(happened.Process, out long last) && happened.TimeNanoseconds < last)
            reason = $"time of process {happened.Process} goes back from {last} to {happened.TimeNanoseconds}";
        if (reason is not null)
            return reason;

        if (happened.Type == HistoryEventType.Invoke)
            _open.Add(happened.Process, happened);
        else
            _open.Remove(happened.Process);
        _lastTimes[happened.Process] = happened.TimeNanoseconds;
        _events.Add(whole);
        return null;
    }

    private string? ValidateInvocation(in HistoryEvent invoke)
    {
        if (_open.TryGetValue(invoke.Process, out HistoryEvent open))
        {
            return $"process {invoke.Process} invokes {HistoryNames.Of(invoke.Function)} of {Quoted(invoke.Key)} "
                + $"while its {HistoryNames.Of(open.Function)} of {Quoted(open.Key)} is still open";
        }

        if (invoke.Function == HistoryFunction.Read && invoke.Value != HistoryValue.Null)
            return $"the invoke of a read carries the value {invoke.Value}; it is known only at its completion";
        if (invoke.Function == HistoryFunction.Append && invoke.Value == HistoryValue.Null)
            return "an append needs a value";
        return null;
    }

    // A completion need not repeat the values of its invocation. `whole` includes them, so that every stored event is self-contained.
    private string? ValidateCompletion(in HistoryEvent completion, out HistoryEvent whole)
    {
        whole = completion;
        string type = HistoryNames.Of(completion.Type);
        if (!_open.TryGetValue(completion.Process, out HistoryEvent open))
            return $"{type} of process {completion.Process}, which has no open operation";
        if (open.Function != completion.Function)
        {
            return $"{type} of {HistoryNames.Of(completion.Function)} by process {completion.Process}, "
                + $"whose open operation is {HistoryNames.Of(open.Function)}";
        }

        if (!string.Equals(open.Key, completion.Key, StringComparison.Ordinal))
            return $"{type} for key {Quoted(completion.Key)}, but the operation was invoked for key {Quoted(open.Key)}";
        if (completion.Function == HistoryFunction.Read)
            return null;

        bool repeats = open.Value == completion.Value && open.NewValue == completion.NewValue;
        bool silent = completion.Value == HistoryValue.Null && completion.NewValue == HistoryValue.Null;
        if (!repeats && !silent)
            return $"{type} of {HistoryNames.Of(completion.Function)} has a different value from its invoke";
        whole = completion with { Value = open.Value, NewValue = open.NewValue };
        return null;
    }

    private HistoryEvent GetOpenInvocation(long process, HistoryEventType type) =>
        _open.TryGetValue(process, out HistoryEvent open)
            ? open
            : throw new InvalidOperationException($"{HistoryNames.Of(type)} of process {process}, which has no open operation");

    private void Add(in HistoryEvent happened)
    {
        if (TryAdd(happened) is { } reason)
            throw new InvalidOperationException(reason);
    }

    private static long Nanoseconds(TimeSpan now) => checked(now.Ticks * NanosecondsPerTick);

    private static HistoryValue Quoted(string key) => HistoryValue.From(key);
}
