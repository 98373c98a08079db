using System.Buffers;
using System.Text.Json.Serialization.Metadata;

namespace DEngine.Core.StateMachine.Json;

/// <summary>Gathers the pieces of a <see cref="JsonCapture{TState}"/>, and reads the state with the last one.</summary>
internal sealed class JsonRestore<TState>(TState initial, JsonTypeInfo<TState> json) : IStateRestore
{
    private ArrayBufferWriter<byte> _document = new();

    public TState State { get; private set; } = initial;

    public void Read(ReadOnlySpan<byte> piece)
    {
        if (piece is not [0 or 1, ..]) throw new InvalidDataException($"A snapshot of {typeof(TState).Name} is not JSON: another kind of state machine wrote it.");
        _document.Write(piece[1..]);
        if (piece[0] == 0) return;
        State = StateShape.Read(_document.WrittenSpan, json, "A snapshot");
        _document = new ArrayBufferWriter<byte>();
    }

    public void Dispose()
    {
    }
}
