namespace DEngine.Core.StateMachine.Services;

internal enum MessageRole : byte
{
    Command,

    /// <summary>A command without a reply, which only a timer runs.</summary>
    Timer,
    Query,
    Event,

    /// <summary>A request to the outside world.</summary>
    Call,
}

/// <summary>One type of message that a state machine knows.</summary>
/// <param name="name">The name that is used in the log and on the wire.</param>
/// <param name="role">What the message is used for.</param>
/// <param name="format">The format of the message.</param>
/// <param name="responseFormat">The format of the message's reply or result, or null if it has none.</param>
internal class MessageType(string name, MessageRole role, MessageFormat format, MessageFormat? responseFormat = null)
{
    public string Name => name;

    public MessageRole Role => role;

    public MessageFormat Format => format;

    public MessageFormat? ReplyFormat => responseFormat;

    /// <summary>Whether remote callers may use the message.</summary>
    public bool IsExposed { get; set; }

    /// <summary>Whether the command never grows the state, so that it is accepted even when memory is low.</summary>
    public bool IsShrinking { get; set; }
}

/// <summary>The outcome of a command.</summary>
/// <param name="Reply">The reply as JSON. It is empty if the command has failed or has no reply.</param>
/// <param name="Failure">The exception that the command threw, or null if it was applied.</param>
internal readonly record struct CommandOutcome(byte[] Reply, Exception? Failure);

/// <summary>Decodes a command and runs its handler, on the loop.</summary>
/// <exception cref="InvalidDataException">Another version of the application has written the command, and this one cannot read it (U1).</exception>
internal delegate CommandOutcome CommandRunner(ReadOnlySpan<byte> json, in ApplyContext context);

internal sealed class CommandType(string name, MessageFormat format, MessageFormat? reply, CommandRunner run)
    : MessageType(name, reply is null ? MessageRole.Timer : MessageRole.Command, format, reply)
{
    public CommandRunner Run => run;
}

/// <param name="name">The name that is used on the wire.</param>
/// <param name="format">The format of the query.</param>
/// <param name="result">The format of the query's result.</param>
/// <param name="run">Runs a query against the published state, on any thread. Exceptions from the application's code propagate to the caller.</param>
internal sealed class QueryType(string name, MessageFormat format, MessageFormat result, Func<object, QueryContext, object?> run)
    : MessageType(name, MessageRole.Query, format, result)
{
    public Func<object, QueryContext, object?> Run => run;
}
