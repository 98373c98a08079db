namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Builds only the store from a snapshot of feature level 0.2 or later, and skips the pieces of all other state machines.</summary>
/// <param name="store">Receives the store's pieces.</param>
internal sealed class StoreOnlyRestore(IStateRestore store) : IStateRestore
{
    public IStateRestore Store => store;

    public ulong StateDigest => store.StateDigest;

    public void Read(ReadOnlySpan<byte> piece)
    {
        if (piece.StartsWith(StoreCapture.Mark) || piece.SequenceEqual(StoreCapture.PagesMark)) store.Read(piece);
    }

    public void Dispose() => store.Dispose();
}
