using DEngine.Protocol.KeyValue;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Parses the command that the event loop is checking or applying, once, when it is first requested. Later requests get the same result. The result references
/// the payload, so a large value is stored without a copy. Use it only on the event loop.
/// </summary>
internal sealed class CommandParser
{
    private ReadOnlyMemory<byte> _payload;

    /// <summary>The parsed command, or null if it has not been requested yet or is not a <see cref="StoreCommand"/>.</summary>
    public StoreCommand? Parsed { get; private set; }

    /// <summary>Switches to a new payload, whose bytes must never change.</summary>
    /// <param name="payload">The payload, which ends with its command.</param>
    /// <param name="parsed">The value that <see cref="Parsed"/> had when the same command was proposed, or null.</param>
    public void Begin(ReadOnlyMemory<byte> payload, StoreCommand? parsed = null)
    {
        if (parsed is not null || !payload.Equals(_payload)) (_payload, Parsed) = (payload, parsed);
    }

    /// <inheritdoc cref="StoreCommand.TryRead"/>
    /// <remarks>If the bytes are not the end of the current payload, they are parsed from a copy.</remarks>
    public StoreCommand? Read(ReadOnlySpan<byte> command)
    {
        if (!StoreCommand.IsIn(command)) return null;
        if (!_payload.Span.Overlaps(command, out int start) || start < 0 || start + command.Length != _payload.Length) return StoreCommand.TryRead(command);
        return Parsed ??= StoreCommand.TryReadInPlace(_payload[start..]);
    }
}
