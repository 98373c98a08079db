namespace DEngine.Protocol.KeyValue;

/// <summary>
/// The memory budget of a response that is sent out of the node. The store reserves memory from it before it reads values. If the reservation is declined, the
/// data stays in the store, and is represented by an <see cref="UnreadPage"/> or by <see cref="UnreadEvents"/>.
/// </summary>
internal interface IResponseMemory
{
    /// <summary>Whether the response is sent as a single frame, so that its unread pages also count toward its size limit.</summary>
    bool IsOneFrame => false;

    /// <summary>Reserves <paramref name="bytes"/> more bytes. Returns false if the reservation is declined.</summary>
    bool TryHold(long bytes);
}
