using DEngine.Core.Pacing;
using DEngine.Protocol.Client;
using DEngine.Protocol.Services;

namespace DEngine.Core.Writes;

/// <summary>One attempt at a command, on its way into the log.</summary>
/// <param name="Target">Where its answer goes.</param>
/// <param name="Command">Unwrapped once, for all checks.</param>
/// <param name="Machine">The cost of the application's state machine that it is for; null: it is for the store, or nothing is timed.</param>
/// <param name="Term">The term whose leader it is meant for.</param>
/// <param name="ArrivedAt">When it has reached this node.</param>
internal readonly record struct Write(ReplyTarget Target, UnwrappedCommand Command, MachineCost? Machine, long Term, TimeSpan ArrivedAt)
{
    /// <summary>Another thread reads its JSON while it waits in line; null: the loop reads it.</summary>
    public CommandCheck? JsonCheck { get; init; }

    /// <summary>How long slow state machines have kept it in line.</summary>
    public TimeSpan Delay { get; init; }

    public int Bytes => Command.Payload.Length;

    /// <summary>Such a command changes no key, so the limits of the key-value store do not apply to it.</summary>
    public bool IsForNamedMachine => Machine is { Name.Length: > 0 };

    public bool IsForwarded => Target.Route == ReplyRoute.Peer;

    /// <summary>Whether a node has sent this command for itself, such as an announcement or a digest result. No client is waiting for it.</summary>
    public bool IsInternal => Command.HasEnvelope && Command.Envelope.SessionId == 0 && Command.Classified.Kind == CommandKind.Control;
}
