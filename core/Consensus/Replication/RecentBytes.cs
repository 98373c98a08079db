namespace DEngine.Core.Replication;

/// <summary>
/// Estimates how many bytes were counted in the last period. Older bytes decay, so at a steady rate the value approaches the rate times the period.
/// </summary>
internal sealed class RecentBytes
{
    private double _bytes;
    private TimeSpan _decayedAt;

    public long Bytes => (long)_bytes;

    public void Add(long bytes) => _bytes += bytes;

    public void Decay(TimeSpan period, TimeSpan now)
    {
        if (now > _decayedAt) (_bytes, _decayedAt) = (_bytes * (period / (period + now - _decayedAt)), now);
    }
}
