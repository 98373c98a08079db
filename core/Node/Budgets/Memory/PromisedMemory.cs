namespace DEngine.Core.Memory;

/// <summary>The memory that a leader holds for a command from its proposal until it is applied.</summary>
/// <param name="Growth">See <see cref="StoreGrowth"/>.</param>
/// <param name="DeletionBytes">See <see cref="DeletionCost"/>.</param>
internal readonly record struct PromisedMemory(StoreSize Growth, long DeletionBytes);
