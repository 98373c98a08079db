using System.Collections.Immutable;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>A lease of keys. Immutable, so that readers and snapshots share it with the writer.</summary>
/// <param name="Id">Never 0.</param>
/// <param name="TimeToLiveMs">From each renewal.</param>
/// <param name="DeadlineMs">It ends when the <see cref="LeaseClock"/> is past this.</param>
/// <param name="IsImplicit">A put with a time to live has made it. It ends with its last key, or overwritten keys would leave leases behind without bound.</param>
internal sealed record LeaseRecord(long Id, long TimeToLiveMs, long DeadlineMs, bool IsImplicit)
{
    private static readonly ImmutableSortedSet<byte[]> NoKeys =
        ImmutableSortedSet.Create<byte[]>(Comparer<byte[]>.Create(static (left, right) => left.AsSpan().SequenceCompareTo(right)));

    public ImmutableSortedSet<byte[]> Keys { get; init; } = NoKeys;

    /// <summary>Without the keys, whose records name their lease.</summary>
    public ulong Digest()
    {
        var hash = default(StateHash);
        hash.Add((ulong)Id);
        hash.Add((ulong)(IsImplicit ? -TimeToLiveMs : TimeToLiveMs));
        hash.Add((ulong)DeadlineMs);
        return hash.Value();
    }

    public LeaseInfo ToInfo(LeaseClock clock) =>
        new(Id, TimeSpan.FromMilliseconds(TimeToLiveMs), TimeSpan.FromMilliseconds(Math.Max(0, DeadlineMs - clock.NowMs))) { KeyCount = Keys.Count };
}
