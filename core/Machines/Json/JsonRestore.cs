namespace DEngine.Core.StateMachine.Json;

/// <summary>Builds a state from the pieces of a <see cref="JsonCapture"/>. The state is available after the last piece.</summary>
internal sealed class JsonRestore<TState>(TState initial, JsonFormat<TState> json) : IStateRestore
{
    private DocumentReader<TState>? _document;

    public TState State { get; private set; } = initial;

    public void Read(ReadOnlySpan<byte> piece)
    {
        if (piece is not [0 or 1, ..])
            throw new InvalidDataException($"A snapshot of {TypeFacts.NameOf(typeof(TState))} is not JSON: another kind of state machine wrote it.");
        _document ??= new DocumentReader<TState>(json.Exact, json.Rules);
        try
        {
            _document.Read(piece[1..], isLast: piece[0] == 1);
            if (piece[0] == 0) return;
            State = _document.Finish();
            _document = null;
        }
        catch (Exception unfit) when (unfit is not OutOfMemoryException)
        {
            throw StateShape.Unreadable("A snapshot", typeof(TState), unfit, $" It was reading {_document!.Path}.");
        }
    }

    public void Dispose() => _document = null;
}
