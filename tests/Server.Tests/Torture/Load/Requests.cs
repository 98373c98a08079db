using DEngine.Server.Tests.Torture.Checking;

namespace DEngine.Server.Tests.Torture.Load;

/// <summary>Generates keys, ranges and transactions for one call. A few hot keys cause conflicts. The cold ones far exceed the cache.</summary>
/// <param name="random">The caller's random number generator.</param>
/// <param name="call">The call's number.</param>
/// <param name="observer">Knows recent entries, so that conditions often hold.</param>
internal sealed class Requests(Random random, long call, Observer observer)
{
    public const int ColdKeys = 600;

    public const string Prefix = "t/";

    private const int HotKeys = 12, LeasedKeys = 24;

    private readonly HashSet<string> _written = [];
    private int _parts;

    public static KeyRange All => KeyRange.Prefix(Prefix);

    /// <summary>All keys, in ranges that each fit into one response.</summary>
    public static IEnumerable<KeyRange> Parts =>
        Enumerable.Range(0, ColdKeys / 30).Select(part => KeyRange.Between(ColdKey(30 * part), ColdKey(30 * (part + 1))))
            .Append(KeyRange.Between(ColdKey(ColdKeys), All.End));

    public static string ColdKey(int number) => $"{Prefix}cold/{number:D3}";

    public string HotKey() => $"{Prefix}hot/{random.Next(HotKeys):D2}";

    /// <summary>
    /// Returns a key that may get a lease. Plain deletes never use these keys, and a transaction that writes always puts a value with its call's
    /// number. A revision that only deletes such keys must therefore be the end of a lease.
    /// </summary>
    public string LeasedKey() => $"{Prefix}leased/{random.Next(LeasedKeys):D2}";

    public string UnleasedKey() => Chance(60) ? HotKey() : ColdKey(random.Next(ColdKeys));

    public string AnyKey() => Chance(15) ? LeasedKey() : UnleasedKey();

    /// <summary>The sizes reach each place where the store keeps a value: in its row, in a slab, and in an array of its own.</summary>
    public byte[] ValueFor(string key) => Values.Make(call, _parts++, !key.Contains("cold", StringComparison.Ordinal) ? random.Next(Chance(50) ? 20 : 3000)
        : random.Next(Chance(10) ? Values.BytesMax : 24 << 10));

    public KeyRange Interval()
    {
        int first = random.Next(ColdKeys);
        return random.Next(10) switch
        {
            < 3 => KeyRange.Prefix($"{Prefix}hot/"),
            < 4 => KeyRange.Prefix($"{Prefix}leased/"),
            < 5 => All,
            _ => KeyRange.Between(ColdKey(first), ColdKey(first + random.Next(1, 40))),
        };
    }

    /// <summary>The limit keeps a response below 4 MiB, where a page would end early.</summary>
    public RangeOptions Options() => new()
    {
        Limit = random.Next(1, Chance(20) ? 25 : 6),
        OrderBy = Chance(30) ? (RangeOrder)random.Next((int)RangeOrder.Value + (Chance(30) ? 1 : 0)) : RangeOrder.Key,
        Descending = Chance(25),
        KeysOnly = Chance(20),
        WithCount = Chance(30),
        CountOnly = Chance(5),
        MinRevision = Chance(10) ? PastRevision() : 0,
        MaxRevision = Chance(10) ? PastRevision() : 0,
        MinCreateRevision = Chance(5) ? PastRevision() : 0,
        MaxCreateRevision = Chance(5) ? PastRevision() : 0,
    };

    public long PastRevision() => Math.Max(1, observer.SeenThrough - random.Next(Chance(50) ? 30 : 2000));

    /// <summary>
    /// Generates a transaction. A branch that writes begins by putting a value with the call's number, so that the checker can match the
    /// resulting revision to this call.
    /// </summary>
    public Txn Transaction(bool writes)
    {
        Txn txn = Txn.If(Conditions()).Then(Branch(writes));
        _written.Clear();
        return txn.Else(Branch(writes && Chance(50)));
    }

    private bool Chance(int percent) => random.Next(100) < percent;

    private TxnOperation[] Branch(bool writes) => [writes ? Put(HotKey()) : Get(), .. Operations(writes, depth: 0)];

    private TxnOperation[] Operations(bool writes, int depth) => [.. Enumerable.Range(0, random.Next(4)).Select(_ => random.Next(writes ? 12 : 5) switch
    {
        0 when depth < 2 => Txn.If(Conditions()).Then(Operations(writes, depth + 1)).Else(Operations(writes, depth + 1)),
        < 5 => Get(),
        < 9 => Put(UnleasedKey()),
        < 10 => Keep(AnyKey()),
        _ => Delete(),
    })];

    private TxnOperation Get() => Chance(50) ? Txn.Get(AnyKey()) : Txn.Get(Interval(), Options());

    /// <summary>A branch may write a key only once, so a second write becomes a read.</summary>
    private TxnOperation Put(string key) => _written.Add(key) ? Txn.Put(key, ValueFor(key), new PutOptions { WithPrevious = Chance(30) }) : Txn.Get(key);

    private TxnOperation Keep(string key) => !_written.Add(key) ? Txn.Get(key) : Txn.If(Txn.Exists(key)).Then(Chance(50)
        ? Txn.Put(key, "", new PutOptions { KeepValue = true, KeepLease = Chance(50) })
        : Txn.Put(key, ValueFor(key), new PutOptions { KeepLease = true }));

    private TxnOperation Delete()
    {
        int first = random.Next(ColdKeys);
        string[] keys = Chance(90) ? [AnyKey()] : [.. Enumerable.Range(first, random.Next(2, 7)).Select(ColdKey)];
        if (_written.Overlaps(keys)) return Get();
        _written.UnionWith(keys);
        return Txn.Delete(keys is [var key] ? KeyRange.Key(key) : KeyRange.Between(keys[0], ColdKey(first + keys.Length)), withPrevious: Chance(50));
    }

    private TxnCondition[] Conditions() => [.. Enumerable.Range(0, random.Next(3)).Select(_ =>
    {
        string key = AnyKey();
        KeyValueEntry recent = observer.Recent(key) ?? default;
        KeyRange keys = Chance(90) ? KeyRange.Key(key) : Interval();
        return random.Next(5) switch
        {
            0 => Compare(Txn.Value(KeyRange.Key(key)), recent.Value),
            1 => Compare(Txn.Version(keys), recent.Version),
            2 => Compare(Txn.CreateRevision(keys), recent.CreateRevision),
            3 => Compare(Txn.Revision(keys), recent.Revision),
            _ => Compare(Txn.Lease(keys), recent.Lease),
        };
    })];

    private TxnCondition Compare<T>(TxnField<T> field, T other)
        where T : struct =>
            random.Next(8) switch { 0 => field.IsNot(other), 1 => field.IsLessThan(other), 2 => field.IsGreaterThan(other), _ => field.Is(other) };
}
