namespace DEngine.Protocol.Client;

/// <summary>Counts the operations that a <see cref="SessionClient"/> has accepted with this counter, and has not completed yet.</summary>
internal sealed class OperationCounter
{
    public int Count { get; private set; }

    public void OnAccepted() => Count++;

    public void OnCompleted() => Count--;
}
