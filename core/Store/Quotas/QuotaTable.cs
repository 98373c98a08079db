using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Quotas;

namespace DEngine.Core.StateMachine.Quotas;

/// <summary>The quota of a prefix, and its current usage.</summary>
internal sealed record PrefixQuota(Quota Quota, PrefixUsage Use)
{
    public static Comparer<PrefixQuota> Order { get; } =
        Comparer<PrefixQuota>.Create(static (left, right) => left.Use.Prefix.AsSpan().SequenceCompareTo(right.Use.Prefix));
}

/// <summary>All quotas as of one entry. Immutable, so any thread and any snapshot may keep it.</summary>
internal sealed record QuotaTable
{
    private QuotaTable()
    {
    }

    public static QuotaTable Empty { get; } = new();

    public ImmutableSortedDictionary<string, Quota> Users { get; private init; } = ImmutableSortedDictionary.Create<string, Quota>(StringComparer.Ordinal);

    /// <summary>The prefix quotas, in byte order of their prefixes.</summary>
    public ImmutableArray<PrefixQuota> Prefixes { get; private init; } = [];

    /// <summary>The sum of <see cref="DigestOf"/> over all quotas, or 0 if there are none.</summary>
    public ulong Digest { get; private init; }

    public int Count => Users.Count + Prefixes.Length;

    public IEnumerable<Quota> All => Users.Values.Concat(Prefixes.Select(static prefix => prefix.Quota));

    public static ulong DigestOf(Quota quota)
    {
        var bytes = new ArrayBufferWriter<byte>();
        quota.Write(new FieldWriter(bytes));
        var hash = default(StateHash);
        hash.Add(bytes.WrittenSpan);
        return hash.Value();
    }

    public Quota? Find(QuotaKind kind, string name) =>
        kind == QuotaKind.User ? Users.GetValueOrDefault(name) : PlaceOf(Encoding.UTF8.GetBytes(name)) is >= 0 and var place ? Prefixes[place].Quota : null;

    /// <summary>
    /// Returns the quota with the longest prefix that matches a key, or null if there is none. <see cref="Enclosing"/> returns the shorter matches.
    /// </summary>
    public PrefixQuota? Covering(ReadOnlySpan<byte> key)
    {
        while (true)
        {
            int place = PlaceOf(key);
            if (place >= 0) return Prefixes[place];
            if (~place == 0) return null;

            // Any stored prefix of the key is also a prefix of the key's predecessor in the order. For "ab/x" with the predecessor "aa/", only "a" and ""
            // remain possible.
            key = key[..key.CommonPrefixLength(Prefixes[~place - 1].Use.Prefix)];
        }
    }

    /// <summary>Returns the quota with the longest prefix that encloses another quota's prefix, or null if there is none.</summary>
    public PrefixQuota? Enclosing(PrefixQuota inner) => inner.Use.Prefix.Length == 0 ? null : Covering(inner.Use.Prefix.AsSpan(..^1));

    /// <summary>Adds a quota, or replaces the quota of the same user or prefix. A prefix keeps its counts.</summary>
    public QuotaTable With(Quota quota)
    {
        ulong digest = Digest + DigestOf(quota) - (Find(quota.Kind, quota.Name) is { } old ? DigestOf(old) : 0);
        if (quota.Kind == QuotaKind.User) return this with { Users = Users.SetItem(quota.Name, quota), Digest = digest };
        var use = new PrefixUsage(quota.Name);
        int place = PlaceOf(use.Prefix);
        return this with
        {
            Prefixes = place >= 0 ? Prefixes.SetItem(place, Prefixes[place] with { Quota = quota }) : Prefixes.Insert(~place, new(quota, use)),
            Digest = digest,
        };
    }

    /// <param name="quota">A quota in this table.</param>
    public QuotaTable Without(Quota quota) => quota.Kind == QuotaKind.User
        ? this with { Users = Users.Remove(quota.Name), Digest = Digest - DigestOf(quota) }
        : this with { Prefixes = Prefixes.RemoveAt(PlaceOf(Encoding.UTF8.GetBytes(quota.Name))), Digest = Digest - DigestOf(quota) };

    /// <returns>The index of the prefix, or, as in a binary search, the bitwise complement of its insertion point if it is absent.</returns>
    private int PlaceOf(ReadOnlySpan<byte> prefix)
    {
        (int low, int high) = (0, Prefixes.Length - 1);
        while (low <= high)
        {
            int middle = (low + high) / 2;
            int order = prefix.SequenceCompareTo(Prefixes[middle].Use.Prefix);
            if (order == 0) return middle;
            (low, high) = order < 0 ? (low, middle - 1) : (middle + 1, high);
        }

        return ~low;
    }
}
