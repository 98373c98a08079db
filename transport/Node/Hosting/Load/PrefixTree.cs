using System.Runtime.InteropServices;
using System.Text;
using DEngine.Network.Requests;

namespace DEngine.Load;

/// <summary>A prefix or a whole key, as Latin-1 text, with the sum of all keys that it stands for.</summary>
internal sealed record PrefixTally(string Prefix, bool IsKey, Tally Tally);

/// <summary>Sums for each of the <see cref="KeyPrefixes"/>. The root stands for everything. Names are Latin-1 text, and go on from their parent's. One thread.</summary>
internal sealed class PrefixTree
{
    private const double ShareMin = 0.01, RestShareMin = 0.001, KeyShareMin = 0.05;
    private const int KeysMax = 3;

    public Tally Total { get; set; } = new();

    public Dictionary<string, PrefixTree> Prefixes { get; set; } = [];

    /// <summary>Whole keys that have no longer prefix.</summary>
    public Dictionary<string, Tally> Keys { get; set; } = [];

    /// <param name="key">Only its beginning counts.</param>
    /// <param name="amounts">Is not kept.</param>
    /// <param name="withKey">False: only the prefixes of the key get sums.</param>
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

        // A key that fills its sample may have been cut.
        if (withKey && start < text.Length && key.Length < SampleBuffer.KeyBytesMax) Child(node.Keys, text[start..]).Add(amounts);
    }

    public void Add(PrefixTree other)
    {
        Total.Add(other.Total);
        foreach ((string name, PrefixTree child) in other.Prefixes) Child(Prefixes, name).Add(child);
        foreach ((string name, Tally key) in other.Keys) Child(Keys, name).Add(key);
    }

    /// <summary>Forgets small prefixes and keys. Their parents' sums stay as they are.</summary>
    /// <param name="isKept">Whether a sum is large enough.</param>
    /// <param name="spared">The prefixes of this key stay, because they may still grow.</param>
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
    /// The longest prefixes that explain a measure (hierarchical heavy hitters), and its few largest keys. A prefix is named if it has a large share beside the
    /// longer prefixes that are named. So "users:" stands for a million users, while one busy namespace of Kubernetes is named itself.
    /// </summary>
    public IEnumerable<PrefixTally> Heaviest(Func<Tally, double> measure, int prefixesMax)
    {
        double total = measure(Total);
        if (total <= 0) return [];
        List<PrefixTally> named = [];
        for (double share = ShareMin; ; share *= 1.5, named.Clear())
        {
            _ = Name("", measure, share * total, named);
            if (named.Count <= prefixesMax) break;
        }

        // Rows that are left go to the largest first levels that have none yet.
        IEnumerable<PrefixTally> rest = Prefixes
            .Where(first => measure(first.Value.Total) >= RestShareMin * total && !named.Exists(row => row.Prefix.StartsWith(first.Key, StringComparison.Ordinal)))
            .Select(first => first.Value.Narrowest(first.Key, measure));
        IEnumerable<PrefixTally> keys = AllKeys("").Where(key => measure(key.Tally) >= KeyShareMin * total);
        return named.Concat(Largest(rest, prefixesMax - named.Count)).Union(Largest(keys, KeysMax));

        IEnumerable<PrefixTally> Largest(IEnumerable<PrefixTally> rows, int count) =>
            rows.OrderByDescending(row => measure(row.Tally)).ThenBy(static row => row.Prefix, StringComparer.Ordinal).Take(count);
    }

    private static T Child<T>(Dictionary<string, T> children, ReadOnlySpan<char> name)
        where T : class, new() => CollectionsMarshal.GetValueRefOrAddDefault(children.GetAlternateLookup<ReadOnlySpan<char>>(), name, out _) ??= new T();

    /// <returns>How much of this prefix the named ones explain.</returns>
    private double Name(string prefix, Func<Tally, double> measure, double least, List<PrefixTally> named)
    {
        if (measure(Total) < least) return 0;
        double explained = Prefixes.Sum(child => child.Value.Name(prefix + child.Key, measure, least, named));

        // Beside a longer prefix that is named, this prefix's row would mostly repeat that one, and hide its own keys.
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

    /// <summary>This prefix, or the longer one or the key that has all of its measure.</summary>
    private PrefixTally Narrowest(string prefix, Func<Tally, double> measure)
    {
        if (Prefixes.Count == 1 && Prefixes.First() is var (name, child) && measure(child.Total) == measure(Total)) return child.Narrowest(prefix + name, measure);
        return Keys.Count == 1 && Keys.First() is var (rest, key) && measure(key) == measure(Total) ? new(prefix + rest, IsKey: true, key) : new(prefix, IsKey: false, Total);
    }

    private IEnumerable<PrefixTally> AllKeys(string prefix) =>
        Keys.Select(key => new PrefixTally(prefix + key.Key, IsKey: true, key.Value)).Concat(Prefixes.SelectMany(child => child.Value.AllKeys(prefix + child.Key)));
}
