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
/// <param name="name">In the log and on the wire.</param>
/// <param name="role">What it is for.</param>
/// <param name="format">Of the message.</param>
/// <param name="answer">Of its reply or result; null: it has none.</param>
internal class MessageType(string name, MessageRole role, MessageFormat format, MessageFormat? answer = null)
{
    public string Name => name;

    public MessageRole Role => role;

    public MessageFormat Format => format;

    public MessageFormat? Answer => answer;

    /// <summary>Callers on the network may use it.</summary>
    public bool IsExposed { get; set; }

    /// <summary>It makes the state no larger, so it is accepted when memory is short.</summary>
    public bool IsShrinking { get; set; }
}

/// <summary>What came of a command.</summary>
/// <param name="Reply">As JSON; empty if it has failed, or has no reply.</param>
/// <param name="Failure">What it has thrown; null: it has been applied.</param>
internal readonly record struct CommandOutcome(byte[] Reply, Exception? Failure);

/// <summary>Decodes a command and runs its handler, on the loop.</summary>
/// <exception cref="InvalidDataException">Another version of the application has written the command, and this one cannot read it (U1).</exception>
internal delegate CommandOutcome CommandRunner(ReadOnlySpan<byte> json, in ApplyContext context);

internal sealed class CommandType(string name, MessageFormat format, MessageFormat? reply, CommandRunner run)
    : MessageType(name, reply is null ? MessageRole.Timer : MessageRole.Command, format, reply)
{
    public CommandRunner Run => run;
}

/// <param name="name">On the wire.</param>
/// <param name="format">Of the query.</param>
/// <param name="result">Of its result.</param>
/// <param name="run">Answers a query from the published state, on any thread. It throws what the application's code throws.</param>
internal sealed class QueryType(string name, MessageFormat format, MessageFormat result, Func<object, QueryContext, object?> run)
    : MessageType(name, MessageRole.Query, format, result)
{
    public Func<object, QueryContext, object?> Run => run;
}
