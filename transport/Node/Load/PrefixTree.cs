using System.Runtime.InteropServices;
using System.Text;
using DEngine.Network.Requests;

namespace DEngine.Load;

/// <summary>A prefix or a whole key, as Latin-1 text, with the sum of all keys that it stands for.</summary>
internal sealed record PrefixTally(string Prefix, bool IsKey, Tally Tally);

/// <summary>
/// Holds sums for each of the <see cref="KeyPrefixes"/>. The root covers all keys. Names are Latin-1 text, and each is relative to its parent's prefix. Not
/// thread-safe.
/// </summary>
internal sealed class PrefixTree
{
    private const double ShareMin = 0.01, RestShareMin = 0.001, KeyShareMin = 0.05;
    private const int KeysMax = 3;

    public Tally Total { get; set; } = new();

    public Dictionary<string, PrefixTree> Prefixes { get; set; } = [];

    /// <summary>The whole keys for which this is the longest prefix.</summary>
    public Dictionary<string, Tally> Keys { get; set; } = [];

    /// <param name="key">The key. Only its beginning is used.</param>
    /// <param name="amounts">The amounts to add. The tree keeps no reference to this object.</param>
    /// <param name="withKey">If false, the amounts are added only to the key's prefixes, and not to the key itself.</param>
    public void Add(ReadOnlySpan<byte> key, Tally amounts, bool withKey = true)
    {
        Span<char> text = stackalloc char[SampleBuffer.KeyBytesMax];
        text = text[..Encoding.Latin1.GetChars(key[..Math.Min(key.Length, text.Length)], text)];
        Span<int> lengths = stackalloc int[KeyPrefixes.CountMax];
        (PrefixTree node, int start) = (this, 0);
        Total.Add(amounts);
        foreach (int length in lengths[..KeyPrefixes.Find(text, lengths)])
        {
            (node, start) = (Child(node.Prefixes, text[start..length]), length);
            node.Total.Add(amounts);
        }

        // A key that fills the sample buffer may have been truncated.
        if (withKey && start < text.Length && key.Length < SampleBuffer.KeyBytesMax) Child(node.Keys, text[start..]).Add(amounts);
    }

    public void Add(PrefixTree other)
    {
        Total.Add(other.Total);
        foreach ((string name, PrefixTree child) in other.Prefixes) Child(Prefixes, name).Add(child);
        foreach ((string name, Tally key) in other.Keys) Child(Keys, name).Add(key);
    }

    /// <summary>Removes small prefixes and keys. The sums of their parents do not change.</summary>
    /// <param name="isKept">Returns whether a sum is large enough to keep.</param>
    /// <param name="spared">A key whose prefixes are kept regardless, because they may still grow.</param>
    public void Prune(Func<Tally, bool> isKept, ReadOnlySpan<char> spared = default)
    {
        foreach ((string name, PrefixTree child) in Prefixes)
        {
            if (spared.StartsWith(name)) child.Prune(isKept, spared[name.Length..]);
            else if (isKept(child.Total)) child.Prune(isKept);
            else Prefixes.Remove(name);
        }

        foreach ((string name, Tally key) in Keys)
        {
            if (!isKept(key)) Keys.Remove(name);
        }
    }

    /// <summary>
    /// Returns the longest prefixes that account for a measure (hierarchical heavy hitters), and the few largest keys. A prefix is listed if it has a large
    /// share that the longer listed prefixes do not account for. So "users:" stands for a million users, while one busy Kubernetes namespace is listed by
    /// itself.
    /// </summary>
    public IEnumerable<PrefixTally> Heaviest(Func<Tally, double> measure, int prefixesMax)
    {
        double total = measure(Total);
        if (total <= 0) return [];
        List<PrefixTally> named = [];
        for (double share = ShareMin; ; share *= 1.5, named.Clear())
        {
            _ = CollectRows("", measure, share * total, named);
            if (named.Count <= prefixesMax) break;
        }

        // The remaining rows go to the largest top-level prefixes that have no row yet.
        IEnumerable<PrefixTally> rest = Prefixes
            .Where(
                first => measure(first.Value.Total) >= RestShareMin * total && !named.Exists(row => row.Prefix.StartsWith(first.Key, StringComparison.Ordinal)))
            .Select(first => first.Value.Narrowest(first.Key, measure));
        IEnumerable<PrefixTally> keys = AllKeys("").Where(key => measure(key.Tally) >= KeyShareMin * total);
        return named.Concat(Largest(rest, prefixesMax - named.Count)).Union(Largest(keys, KeysMax));

        IEnumerable<PrefixTally> Largest(IEnumerable<PrefixTally> rows, int count) =>
            rows.OrderByDescending(row => measure(row.Tally)).ThenBy(static row => row.Prefix, StringComparer.Ordinal).Take(count);
    }

    private static T Child<T>(Dictionary<string, T> children, ReadOnlySpan<char> name)
        where T : class, new() => CollectionsMarshal.GetValueRefOrAddDefault(children.GetAlternateLookup<ReadOnlySpan<char>>(), name, out _) ??= new T();

    /// <returns>How much of this prefix's measure the listed rows account for.</returns>
    private double CollectRows(string prefix, Func<Tally, double> measure, double least, List<PrefixTally> named)
    {
        if (measure(Total) < least) return 0;
        double explained = Prefixes.Sum(child => child.Value.CollectRows(prefix + child.Key, measure, least, named));

        // If a longer prefix is listed, a row for this prefix would mostly repeat it and hide this prefix's own keys, so the large keys get their own rows.
        if (explained > 0)
        {
            foreach ((string name, Tally key) in Keys.Where(key => measure(key.Value) >= least))
            {
                named.Add(new PrefixTally(prefix + name, IsKey: true, key));
                explained += measure(key);
            }
        }

        if (prefix.Length == 0 || measure(Total) - explained < least) return explained;
        named.Add(Narrowest(prefix, measure));
        return measure(Total);
    }

    /// <summary>Returns the row for this prefix, or for the longer prefix or key that accounts for all of its measure.</summary>
    private PrefixTally Narrowest(string prefix, Func<Tally, double> measure)
    {
        if (Prefixes.Count == 1 && Prefixes.First() is var (name, child) && measure(child.Total) == measure(Total))
            return child.Narrowest(prefix + name, measure);
        return Keys.Count == 1 && Keys.First() is var (rest, key) && measure(key) == measure(Total)
            ? new(prefix + rest, IsKey: true, key)
            : new(prefix, IsKey: false, Total);
    }

    private IEnumerable<PrefixTally> AllKeys(string prefix) =>
        Keys.Select(key => new PrefixTally(prefix + key.Key, IsKey: true, key.Value))
            .Concat(Prefixes.SelectMany(child => child.Value.AllKeys(prefix + child.Key)));
}
