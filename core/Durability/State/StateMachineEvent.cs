using System.Text;

namespace DEngine.Core.StateMachine;

/// <summary>
/// An event that a command emitted with <see cref="ApplyContext.Emit(ReadOnlySpan{byte})"/>. It is delivered to the callers of <c>WatchAsync</c> on the local
/// node, and is not stored.
/// </summary>
/// <param name="Index">The log index of the command that emitted the event.</param>
/// <param name="Data">The payload of the event. The bytes are never modified.</param>
public sealed record StateMachineEvent(long Index, ReadOnlyMemory<byte> Data)
{
    /// <summary>Gets the payload of the event, decoded as UTF-8.</summary>
    public string Text => Encoding.UTF8.GetString(Data.Span);
}
