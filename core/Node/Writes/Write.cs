using DEngine.Core.Pacing;
using DEngine.Protocol.Client;
using DEngine.Protocol.Services;

namespace DEngine.Core.Writes;

/// <summary>One attempt at a command, on its way into the log.</summary>
/// <param name="Target">The destination of the response.</param>
/// <param name="Command">The command, which is unwrapped once for all checks.</param>
/// <param name="Machine">
/// The cost of the application's state machine that the command is for, or null if the command is for the store or nothing is timed.
/// </param>
/// <param name="Term">The term whose leader the write is meant for.</param>
/// <param name="ArrivedAt">When the write reached this node.</param>
internal readonly record struct Write(ReplyTarget Target, UnwrappedCommand Command, MachineCost? Machine, long Term, TimeSpan ArrivedAt)
{
    /// <summary>The check that parses the write's JSON on another thread while it is queued, or null if the loop parses it.</summary>
    public CommandCheck? JsonCheck { get; init; }

    /// <summary>How long slow state machines have kept the write in the queue.</summary>
    public TimeSpan Delay { get; init; }

    public int Bytes => Command.Payload.Length;

    /// <summary>
    /// Whether the command is for a named state machine. Such a command changes no key, so the limits of the key-value store do not apply to it.
    /// </summary>
    public bool IsForNamedMachine => Machine is { Name.Length: > 0 };

    public bool IsForwarded => Target.Route == ReplyRoute.Peer;

    /// <summary>Whether a node has sent this command for itself, such as an announcement or a digest result. No client is waiting for it.</summary>
    public bool IsInternal => Command.HasEnvelope && Command.Envelope.SessionId == 0 && Command.Classified.Kind == CommandKind.Control;
}
