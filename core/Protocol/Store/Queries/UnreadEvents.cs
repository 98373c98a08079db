namespace DEngine.Protocol.KeyValue;

/// <summary>Stands for the events of a batch, which stay in history until they can be sent. Not on the wire.</summary>
/// <param name="Watch">Says which changes match.</param>
/// <param name="Offset">Changes of the revision that lie before these events.</param>
/// <param name="Count">Of the events.</param>
/// <param name="Weight">Of the batch with its events, as <see cref="Wire.WatchWindow"/> counts.</param>
internal sealed record UnreadEvents(WatchRequest Watch, int Offset, int Count, int Weight);
