namespace DEngine;

/// <summary>A message for another <see cref="RawNode"/>. The host may lose, delay, repeat or reorder it.</summary>
/// <param name="To">The number of the node that is to <see cref="RawNode.Receive"/> it.</param>
/// <param name="Bytes">The whole message, with its sender and checksums. The host owns them.</param>
public readonly record struct RawMessage(uint To, ReadOnlyMemory<byte> Bytes);
