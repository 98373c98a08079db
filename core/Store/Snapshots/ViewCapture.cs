namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Captures a full snapshot of a view, which stays open until the capture is disposed of.</summary>
internal sealed class ViewCapture(StoreView view, int pieceBytes) : StoreCapture(view.Root, pieceBytes)
{
    public override void Dispose()
    {
        view.Dispose();
        base.Dispose();
    }
}
