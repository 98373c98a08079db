using System.Text;

namespace DEngine.Core.StateMachine;

/// <summary>What a command has emitted: see <see cref="ApplyContext.Emit(ReadOnlySpan{byte})"/>.</summary>
/// <param name="Index">Of the command's entry.</param>
/// <param name="Data">Never changed.</param>
public sealed record StateMachineEvent(long Index, ReadOnlyMemory<byte> Data)
{
    /// <summary>The data, read as UTF-8.</summary>
    public string Text => Encoding.UTF8.GetString(Data.Span);
}
