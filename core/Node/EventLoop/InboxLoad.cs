namespace DEngine.Core.EventLoop;

/// <summary>How well the loop keeps up with its arrivals.</summary>
/// <param name="Length">The number of items that are waiting now.</param>
/// <param name="Batches">The number of times that the loop has taken items since startup.</param>
/// <param name="Lag">The total time since startup during which at least one item was waiting.</param>
internal readonly record struct InboxLoad(int Length, long Batches, TimeSpan Lag);
