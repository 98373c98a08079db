namespace DEngine;

/// <summary>Represents a message that the host must deliver to another <see cref="RawNode"/>. Messages may be lost, delayed, duplicated or reordered.</summary>
/// <param name="To">The ID of the destination node. Pass the message to that node's <see cref="RawNode.Receive"/> method.</param>
/// <param name="Bytes">The complete message, including its sender and checksums. The host owns this memory.</param>
public readonly record struct RawMessage(uint To, ReadOnlyMemory<byte> Bytes);
