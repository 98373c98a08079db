using System.Globalization;
using DEngine.Simulation.Checking.Histories;

namespace DEngine.Simulation.Checking;

/// <summary>Specifies the outcome of an operation in a history.</summary>
public enum OperationResult : byte
{
    /// <summary>The operation took effect between its invocation and its completion.</summary>
    Ok,

    /// <summary>The operation did not take effect, and never will.</summary>
    Fail,

    /// <summary>
    /// The outcome is unknown, because the operation was reported as <c>info</c> or never completed. It may take effect at any time after its invocation, or
    /// never.
    /// </summary>
    Info,
}

/// <summary>Represents one client operation in a history: an invocation together with its completion.</summary>
public sealed class Operation
{
    private const int ShownTextMax = 48;

    internal Operation(in HistoryEvent invoke, int invokePosition)
    {
        Process = invoke.Process;
        Function = invoke.Function;
        Key = invoke.Key;
        Value = invoke.Value;
        NewValue = invoke.NewValue;
        InvokedAtNanoseconds = invoke.TimeNanoseconds;
        InvokePosition = invokePosition;
    }

    /// <summary>Gets the ID of the logical client that invoked the operation.</summary>
    public long Process { get; }

    /// <summary>Gets what the operation does to its key.</summary>
    public HistoryFunction Function { get; }

    /// <summary>Gets the key that the operation accesses.</summary>
    public string Key { get; }

    /// <summary>
    /// Gets the value that is written or appended, the value that a compare-and-set expects, or the value that a successful read returned. Otherwise it is
    /// <see cref="HistoryValue.Null"/>.
    /// </summary>
    public HistoryValue Value { get; private set; }

    /// <summary>Gets the value that a compare-and-set writes, or <see cref="HistoryValue.Null"/> for other operations.</summary>
    public HistoryValue NewValue { get; }

    /// <summary>Gets the time at which the client sent the operation, in nanoseconds.</summary>
    public long InvokedAtNanoseconds { get; }

    /// <summary>Gets the time at which the client learned the outcome, in nanoseconds, or null if the outcome is unknown.</summary>
    public long? CompletedAtNanoseconds { get; private set; }

    /// <summary>Gets the outcome of the operation.</summary>
    public OperationResult Outcome { get; private set; } = OperationResult.Info;

    // Positions in the history's total order of events. Operation a precedes b in real time exactly when a.CompletePosition < b.InvokePosition.
    internal int InvokePosition { get; }

    internal int CompletePosition { get; private set; } = int.MaxValue;

    /// <summary>Returns a human-readable description, such as <c>write(3) by process 2 [1.5ms..2.25ms]</c>.</summary>
    public override string ToString()
    {
        string end = CompletedAtNanoseconds is { } at ? Milliseconds(at) : "open";
        return $"{Call()} by process {Process} [{Milliseconds(InvokedAtNanoseconds)}..{end}]";
    }

    internal void Complete(in HistoryEvent completion, int position)
    {
        switch (completion.Type)
        {
            case HistoryEventType.Ok:
                Outcome = OperationResult.Ok;
                if (Function == HistoryFunction.Read)
                    Value = completion.Value;
                break;
            case HistoryEventType.Fail:
                Outcome = OperationResult.Fail;
                break;
            case HistoryEventType.Info:
                return;
            case HistoryEventType.Invoke:
            default:
                throw new InvalidOperationException($"{this} cannot be completed by an event of type {completion.Type}");
        }

        CompletePosition = position;
        CompletedAtNanoseconds = completion.TimeNanoseconds;
    }

    internal static string Shown(HistoryValue value)
    {
        string text = value.ToString();
        return text.Length <= ShownTextMax
            ? text
            : $"{text[..(ShownTextMax / 2)]}…{text[^(ShownTextMax / 2)..]} ({value.Text.Length} characters)";
    }

    private string Call() => Function switch
    {
        HistoryFunction.Read => Outcome == OperationResult.Ok ? $"read → {Shown(Value)}" : "read",
        HistoryFunction.Write => $"write({Shown(Value)})",
        HistoryFunction.Cas => $"cas({Shown(Value)} → {Shown(NewValue)})",
        HistoryFunction.Append => $"append({Shown(Value)})",
        HistoryFunction.Delete => "delete",
        _ => throw new InvalidOperationException($"no such function: {Function}"),
    };

    private static string Milliseconds(long nanoseconds) =>
        (nanoseconds / 1_000_000m).ToString("0.######", CultureInfo.InvariantCulture) + "ms";
}
