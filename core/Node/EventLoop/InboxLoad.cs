using System.ComponentModel;

namespace DEngine.Core.EventLoop;

/// <summary>How well the loop keeps up with its arrivals.</summary>
/// <param name="Length">Arrivals that wait now.</param>
/// <param name="Batches">How often the loop has taken arrivals since its start.</param>
/// <param name="Lag">The time since its start in which at least one arrival waited.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct InboxLoad(int Length, long Batches, TimeSpan Lag);
