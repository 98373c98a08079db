using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Measuring;
using DEngine.Bench.Etcd.Rpc;

namespace DEngine.Bench.Etcd.Workloads;

/// <summary>Writes the keys of a case in transactions.</summary>
internal sealed class Fill(LoadRequest loadRequest) : EtcdWorkload(loadRequest)
{
    public const int Callers = 4;

    protected override int Choices => Case.Keys / KeysOfRequest(Case);

    /// <summary>Returns the number of keys in one transaction. It stays within etcd's limits of 128 operations and 1.5 MiB.</summary>
    public static int KeysOfRequest(LoadCase load) => load.ValueBytes <= 10_000 ? 100 : 1;

    protected override Request RequestOf(int caller) => number =>
    {
        IEnumerable<int> keys = Enumerable.Range(number * KeysOfRequest(Case), KeysOfRequest(Case));
        return StoreOf(caller)
            .TxnAsync(new TxnRequest { Success = { keys.Select(key => new Step { Put = new() { Key = KeyOf(key), Value = Value } }) } }).ResponseAsync;
    };
}

internal sealed class Puts(LoadRequest loadRequest) : EtcdWorkload(loadRequest)
{
    protected override Request RequestOf(int caller) => key => StoreOf(caller).PutAsync(new PutRequest { Key = KeyOf(key), Value = Value }).ResponseAsync;
}

internal sealed class Gets(LoadRequest loadRequest) : EtcdWorkload(loadRequest)
{
    protected override Request RequestOf(int caller) => async key =>
    {
        RangeResponse response = await StoreOf(caller).RangeAsync(new RangeRequest { Key = KeyOf(key) });
        Check(response.Records is [var record] && record.Value.Length == Value.Length, "a get returned no value");
    };
}

/// <summary>
/// Paged range reads. Each request reads one page of the size that Kubernetes uses. A list goes through all keys at the revision of its first page, and a seek
/// begins at a random key.
/// </summary>
internal sealed class Pages(LoadRequest loadRequest) : EtcdWorkload(loadRequest)
{
    private const int Limit = 500;

    private int _listed;
    private long _revision;

    protected override Request RequestOf(int caller) => async drawn =>
    {
        int first = Case.Operation == LoadOperation.List ? _listed : drawn;
        RangeResponse page = await StoreOf(caller)
            .RangeAsync(new RangeRequest { Key = KeyOf(first), RangeEnd = PrefixEnd, Limit = Limit, Revision = _revision });
        Check(page.Count == Case.Keys - first && page.Records.Count == Math.Min(Limit, page.Count), "a page has the wrong count or length");

        // Other clients write while Kubernetes lists, so the later pages are read at a past revision.
        if (Case.Operation == LoadOperation.List && first == 0) await StoreOf(caller).PutAsync(new PutRequest { Key = KeyOf(0), Value = Value });
        if (Case.Operation == LoadOperation.List) (_listed, _revision) = page.More ? (first + Limit, page.Header.Revision) : (0, 0);
    };
}
