using System.Collections.Immutable;
using System.Text;
using DEngine.Protocol.Access;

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

    /// <summary>The user who has granted it, from feature level 0.5 on; empty: no user has. The name stays when the user is deleted.</summary>
    public string Owner { get; init; } = "";

    /// <summary>Without the keys, whose records name their lease.</summary>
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
        new(Id, TimeSpan.FromMilliseconds(TimeToLiveMs), TimeSpan.FromMilliseconds(Math.Max(0, DeadlineMs - clock.NowMs))) { KeyCount = Keys.Count, Owner = Owner };
}
