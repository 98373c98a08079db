namespace DEngine.Protocol.KeyValue;

/// <summary>A placeholder for the events of a batch, which stay in the history until they can be sent. It is not sent on the wire.</summary>
/// <param name="Watch">The watch request, which determines which changes match.</param>
/// <param name="Offset">The number of the revision's changes that precede these events.</param>
/// <param name="Count">The number of events.</param>
/// <param name="Weight">The size of the batch with its events for flow control, as <see cref="Wire.WatchWindow"/> counts it.</param>
internal sealed record UnreadEvents(WatchRequest Watch, int Offset, int Count, int Weight);
