namespace DEngine.Core.Scrub;

/// <summary>Limits how fast a node rereads its data on disk, which it does to detect corruption while it still has everything in memory.</summary>
/// <param name="BytesPerSecond">The maximum read rate, which applies separately to the log's thread and to the snapshot thread. The minimum is 1.</param>
/// <param name="Interval">
/// The minimum time from the start of one pass over all data to the start of the next. It must be positive. Startup reads everything, so the first pass begins
/// this long after startup.
/// </param>
/// <param name="PieceBytes">
/// The maximum number of bytes to read in one step, so that other work does not wait long. The minimum is 1. A record or chunk is always read whole.
/// </param>
internal sealed record ScrubLimits(long BytesPerSecond, TimeSpan Interval, int PieceBytes)
{
    /// <summary>Throws <see cref="ArgumentOutOfRangeException"/> naming the first limit that is out of range.</summary>
    public void Validate()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(BytesPerSecond, 1);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(Interval, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThan(PieceBytes, 1);
    }
}
