using System.ComponentModel;

namespace DEngine.Core.Stopping;

/// <summary>How long each part of a stop may take; see <see cref="StopSequence"/>.</summary>
/// <param name="Drain">For what is under way to be answered; what is not by then is answered as it stands.</param>
/// <param name="HandOver">For a leader to hear from its successor.</param>
/// <param name="Disk">For everything submitted to be durable.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record StopLimits(TimeSpan Drain, TimeSpan HandOver, TimeSpan Disk);
