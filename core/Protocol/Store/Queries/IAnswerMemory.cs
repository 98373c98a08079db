namespace DEngine.Protocol.KeyValue;

/// <summary>
/// The memory of an answer that leaves the node. The store asks it before it reads values. What it declines stays in the store, as an <see cref="UnreadPage"/>
/// or as <see cref="UnreadEvents"/>.
/// </summary>
internal interface IAnswerMemory
{
    /// <summary>The answer is sent as one frame, so its unread pages count towards its limit of bytes too.</summary>
    bool IsOneFrame => false;

    /// <summary>Takes so many bytes more, or declines.</summary>
    bool TryHold(long bytes);
}
