using System.Collections.Immutable;
using System.Text;
using DEngine.Protocol.Access;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>A lease that keys can be attached to. Immutable, so that readers and snapshots can share it with the writer.</summary>
/// <param name="Id">The lease ID, which is never 0.</param>
/// <param name="TimeToLiveMs">The time to live, which restarts with each renewal.</param>
/// <param name="DeadlineMs">The lease expires when the <see cref="LeaseClock"/> is past this time.</param>
/// <param name="IsImplicit">
/// True if a put with a time to live created the lease. Such a lease ends with its last key, because otherwise overwritten keys would leave an unbounded number
/// of leases behind.
/// </param>
internal sealed record LeaseRecord(long Id, long TimeToLiveMs, long DeadlineMs, bool IsImplicit)
{
    private static readonly ImmutableSortedSet<byte[]> NoKeys =
        ImmutableSortedSet.Create<byte[]>(Comparer<byte[]>.Create(static (left, right) => left.AsSpan().SequenceCompareTo(right)));

    public ImmutableSortedSet<byte[]> Keys { get; init; } = NoKeys;

    /// <summary>
    /// The user who granted the lease, or empty if no user did. It is recorded from feature level 0.5 on, and remains after the user is deleted.
    /// </summary>
    public string Owner { get; init; } = "";

    /// <summary>Returns the lease's digest. It excludes the keys, whose own records contain the lease ID.</summary>
    public ulong Digest()
    {
        var hash = default(StateHash);
        hash.Add((ulong)Id);
        hash.Add((ulong)(IsImplicit ? -TimeToLiveMs : TimeToLiveMs));
        hash.Add((ulong)DeadlineMs);
        if (Owner.Length == 0) return hash.Value();
        Span<byte> name = stackalloc byte[AccessFields.NameBytesMax];
        hash.Add(name[..Encoding.UTF8.GetBytes(Owner, name)]);
        return hash.Value();
    }

    public LeaseInfo ToInfo(LeaseClock clock) =>
        new(Id, TimeSpan.FromMilliseconds(TimeToLiveMs), TimeSpan.FromMilliseconds(Math.Max(0, DeadlineMs - clock.NowMs)))
        {
            KeyCount = Keys.Count,
            Owner = Owner,
        };
}
