namespace DEngine.Core.Persistence;

/// <summary>The result of one step of a <see cref="LogWork"/>.</summary>
/// <param name="Ticket">The ticket up to which all batches may be acknowledged, or 0 if no further batch has completed.</param>
/// <param name="Synced">True if the step completed a sync.</param>
/// <param name="Refused">True if there was no disk space for the next batch.</param>
internal readonly record struct LogStep(long Ticket, bool Synced, bool Refused);
