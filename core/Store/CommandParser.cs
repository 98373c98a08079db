using DEngine.Protocol.KeyValue;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Parses the command that the loop is judging or applying when the first check asks for it, and gives all others the same result. That result refers to the
/// payload, so a large value is stored without a copy. The loop's thread.
/// </summary>
internal sealed class CommandParser
{
    private ReadOnlyMemory<byte> _payload;

    /// <summary>Null: no check has asked for it, or it is no <see cref="StoreCommand"/>.</summary>
    public StoreCommand? Parsed { get; private set; }

    /// <summary>Turns to a payload, whose bytes never change.</summary>
    /// <param name="payload">Ends with its command.</param>
    /// <param name="parsed">What <see cref="Parsed"/> was when the same command was proposed.</param>
    public void Begin(ReadOnlyMemory<byte> payload, StoreCommand? parsed = null)
    {
        if (parsed is not null || !payload.Equals(_payload)) (_payload, Parsed) = (payload, parsed);
    }

    /// <inheritdoc cref="StoreCommand.TryRead"/>
    /// <remarks>Bytes that are not the end of the payload are parsed from a copy.</remarks>
    public StoreCommand? Read(ReadOnlySpan<byte> command)
    {
        if (!StoreCommand.IsIn(command)) return null;
        if (!_payload.Span.Overlaps(command, out int start) || start < 0 || start + command.Length != _payload.Length) return StoreCommand.TryRead(command);
        return Parsed ??= StoreCommand.TryReadInPlace(_payload[start..]);
    }
}
