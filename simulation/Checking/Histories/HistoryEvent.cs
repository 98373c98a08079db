namespace DEngine.Simulation.Checking.Histories;

/// <summary>Specifies whether an event in a history starts an operation, or how it completes one.</summary>
public enum HistoryEventType : byte
{
    /// <summary>The client sent the operation.</summary>
    Invoke,

    /// <summary>The operation took effect at some instant between its invocation and this event.</summary>
    Ok,

    /// <summary>The operation definitely did not take effect, and never will.</summary>
    Fail,

    /// <summary>The outcome is unknown. The operation may have taken effect, may take effect at any later time, or may never take effect.</summary>
    Info,
}

/// <summary>Specifies what an operation does to its key.</summary>
public enum HistoryFunction : byte
{
    /// <summary>Returns the value.</summary>
    Read,

    /// <summary>Replaces the value.</summary>
    Write,

    /// <summary>Replaces the value if it equals an expected value (compare-and-set).</summary>
    Cas,

    /// <summary>Appends to a string. An absent value is treated as an empty string.</summary>
    Append,

    /// <summary>Removes the value.</summary>
    Delete,
}

/// <summary>Represents the invocation or completion of an operation, which is one line of a history file.</summary>
/// <param name="Process">The ID of the logical client. A process runs one operation at a time.</param>
/// <param name="Type">Whether the event invokes the operation, or how it completes it.</param>
/// <param name="Function">What the operation does. An invocation and its completion have the same function.</param>
/// <param name="Key">The key that the operation accesses. An invocation and its completion have the same key.</param>
/// <param name="Value">
/// The value that is written or appended, the value that a compare-and-set expects, or the value that a read returned in its <see cref="HistoryEventType.Ok"/>
/// event.
/// </param>
/// <param name="NewValue">The value that a compare-and-set writes, or <see cref="HistoryValue.Null"/> for other operations.</param>
/// <param name="TimeNanoseconds">The time of the event in nanoseconds. The origin is arbitrary, but must be the same for the whole history.</param>
public readonly record struct HistoryEvent(
    long Process,
    HistoryEventType Type,
    HistoryFunction Function,
    string Key,
    HistoryValue Value,
    HistoryValue NewValue,
    long TimeNanoseconds);

/// <summary>Converts event types and functions to and from their names in the history file format.</summary>
internal static class HistoryNames
{
    public static string Of(HistoryEventType type) => type switch
    {
        HistoryEventType.Invoke => "invoke",
        HistoryEventType.Ok => "ok",
        HistoryEventType.Fail => "fail",
        HistoryEventType.Info => "info",
        _ => throw new InvalidOperationException($"no such type of event: {type}"),
    };

    public static string Of(HistoryFunction function) => function switch
    {
        HistoryFunction.Read => "read",
        HistoryFunction.Write => "write",
        HistoryFunction.Cas => "cas",
        HistoryFunction.Append => "append",
        HistoryFunction.Delete => "delete",
        _ => throw new InvalidOperationException($"no such function: {function}"),
    };

    public static HistoryEventType? Type(string word) => word switch
    {
        "invoke" => HistoryEventType.Invoke,
        "ok" => HistoryEventType.Ok,
        "fail" => HistoryEventType.Fail,
        "info" => HistoryEventType.Info,
        _ => null,
    };

    public static HistoryFunction? Function(string word) => word switch
    {
        "read" => HistoryFunction.Read,
        "write" => HistoryFunction.Write,
        "cas" => HistoryFunction.Cas,
        "append" => HistoryFunction.Append,
        "delete" => HistoryFunction.Delete,
        _ => null,
    };
}
