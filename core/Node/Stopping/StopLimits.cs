namespace DEngine.Core.Stopping;

/// <summary>How long each part of a stop may take; see <see cref="StopSequence"/>.</summary>
/// <param name="Drain">The time limit for responding to the requests in progress. Any that remain get a response that reflects their current status.</param>
/// <param name="HandOver">The time limit for a leader to hear from its successor.</param>
/// <param name="Disk">The time limit for all submitted writes to become durable.</param>
internal sealed record StopLimits(TimeSpan Drain, TimeSpan HandOver, TimeSpan Disk);
