using System.Collections.Immutable;
using System.Text;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Quotas;

namespace DEngine.Simulation.Model;

/// <summary>A key with its value and metadata. Strings have one character for each byte, so their ordinal order is that of the bytes.</summary>
internal sealed record ModelRecord(string Key, string Value, long Created, long Modified, long Version, long Lease = 0)
{
    public override string ToString() =>
        $"{Key} = '{(Value.Length <= 40 ? Value : $"{Value[..20]}…{Value[^20..]}")}' "
        + $"(created {Created}, modified {Modified}, version {Version}{(Lease == 0 ? "" : $", lease {Lease}")})";
}

/// <summary>A change of one key. The record of a deletion has only its key and revision.</summary>
internal sealed record ModelEvent(ModelRecord Record, ModelRecord? Previous)
{
    public bool IsDeletion => Record.Version == 0;
}

/// <summary>A key lease. <c>Granted</c> and <c>Renewed</c> are entry indexes. An implicit lease was created by a put with a time to live.</summary>
internal sealed record ModelLease(long Id, long TimeToLiveMs, long DeadlineMs, bool IsImplicit, long Granted, long Renewed)
{
    /// <summary>The owner of the lease, or an empty string if it has none.</summary>
    public string Owner { get; init; } = "";
}

/// <summary>One limit of a user or a prefix. <c>SetAt</c> is the index of the entry that last changed its quota.</summary>
internal sealed record ModelLimit(QuotaKind Kind, string Name, string Resource, long Most, long SetAt)
{
    public const string Rate = "rate", Leases = "leases", Bytes = "bytes", Keys = "keys";

    public static IEnumerable<ModelLimit> Of(Quota quota, long index) =>
        from limit in new (string Resource, long? Most)[] { (Rate, quota.RequestsPerSecond), (Leases, quota.Leases), (Bytes, quota.Bytes), (Keys, quota.Keys) }
        where limit.Most is not null
        select new ModelLimit(quota.Kind, quota.Name, limit.Resource, limit.Most.GetValueOrDefault(), index);

    public long UseIn(ModelState state) => Resource switch
    {
        Rate => 0,
        Leases => state.Leases.Values.Count(lease => lease.Owner == Name),
        _ => state.Records.Values.Where(record => record.Key.StartsWith(Name, StringComparison.Ordinal))
            .Sum(record => Resource == Keys ? 1 : record.Key.Length + record.Value.Length),
    };

    public override string ToString() => $"{Most} {Resource} of {Kind} '{Name}'";
}

/// <summary>The whole store after one entry. The store's history is a list of these states.</summary>
internal sealed record ModelState
{
    public long Index { get; init; }

    public ImmutableSortedDictionary<string, ModelRecord> Records { get; init; } =
        ImmutableSortedDictionary.Create<string, ModelRecord>(StringComparer.Ordinal);

    public ImmutableSortedDictionary<long, ModelLease> Leases { get; init; } = ImmutableSortedDictionary<long, ModelLease>.Empty;

    public ImmutableList<ModelLimit> Limits { get; init; } = [];

    /// <summary>The revision of the last change.</summary>
    public long Revision { get; init; }

    /// <summary>The oldest readable revision, or 0 if the cluster is below feature level 0.2.</summary>
    public long CompactRevision { get; init; }

    public long QuotaBytes { get; init; }

    /// <summary>The time that has counted against leases.</summary>
    public long ClockMs { get; init; }

    /// <summary>The changes that this entry made, in order.</summary>
    public ImmutableList<ModelEvent> Events { get; init; } = [];

    /// <summary>The leases that this entry found to be expired.</summary>
    public IReadOnlyList<ModelLease> Expired { get; init; } = [];

    /// <summary>The response of each operation, if this entry is a transaction.</summary>
    public IReadOnlyList<string> Responses { get; init; } = [];

    public bool HasHistory => CompactRevision > 0;

    public bool ExceedsQuota => QuotaBytes > 0 && Records.Values.Sum(record => record.Key.Length + record.Value.Length) > QuotaBytes;

    public static string Text(ReadOnlyMemory<byte> bytes) => Encoding.Latin1.GetString(bytes.Span);

    public static bool Covers(KeyRange keys, string key) => keys.IsSingleKey
        ? key == Text(keys.Start)
        : string.CompareOrdinal(key, Text(keys.Start)) >= 0 && (keys.End.IsEmpty || string.CompareOrdinal(key, Text(keys.End)) < 0);

    /// <summary>Formats a page of records as text, which is the form in which pages are compared.</summary>
    public static string Page(IEnumerable<ModelRecord> records, bool more = false, long? count = null) =>
        $"[{string.Join(", ", records)}]{(more ? " and more" : "")}{(count is null ? "" : $" of {count}")}";

    public ModelRecord[] RecordsIn(KeyRange keys) => [.. Records.Values.Where(record => Covers(keys, record.Key))];

    public string[] KeysOf(long lease) => [.. Records.Values.Where(record => record.Lease == lease).Select(record => record.Key)];

    public string[] KeysOf(long lease, ReadOnlyMemory<byte> after) => Array.FindAll(KeysOf(lease), key => string.CompareOrdinal(key, Text(after)) > 0);

    /// <summary>Reads a page of a scan, which has as many records as its two limits allow, and at least one.</summary>
    public string Scan(StoreQuery.Scan scan)
    {
        ModelRecord[] rest = Array.FindAll(RecordsIn(KeyRange.Prefix(scan.Prefix)), record => string.CompareOrdinal(record.Key, Text(scan.After)) > 0);
        long bytes = 0;
        int count = rest.Take(scan.Limit)
            .TakeWhile((record, place) => (bytes += record.Key.Length + record.Value.Length) <= scan.BytesMax || place == 0).Count();
        return Page(rest[..count], count < rest.Length);
    }

    public ModelState Put(string key, string value, long lease)
    {
        ModelRecord? old = Records.GetValueOrDefault(key);
        var record = new ModelRecord(key, value, old?.Created ?? Index, Index, (old?.Version ?? 0) + 1, lease);
        return this with { Records = Records.SetItem(key, record), Revision = Index, Events = Events.Add(new(record, old)) };
    }

    public ModelState Delete(IEnumerable<string> keys) => keys.Where(Records.ContainsKey).Aggregate(this, (state, key) => state with
    {
        Records = state.Records.Remove(key),
        Revision = Index,
        Events = state.Events.Add(new(new ModelRecord(key, "", 0, Index, 0), Records[key])),
    });

    public ModelState Grant(long id, long timeToLiveMs, bool isImplicit, string owner = "") =>
        this with { Leases = Leases.SetItem(id, new ModelLease(id, timeToLiveMs, ClockMs + timeToLiveMs, isImplicit, Index, Index) { Owner = owner }) };

    public ModelState Renew(long id) => Leases.TryGetValue(id, out ModelLease? lease)
        ? this with { Leases = Leases.SetItem(id, lease with { DeadlineMs = ClockMs + lease.TimeToLiveMs, Renewed = Index }) }
        : this;

    public ModelState End(long lease) => Delete(KeysOf(lease)) with { Leases = Leases.Remove(lease) };

    /// <summary>Applies a quota change. A change that names no limit deletes the quota, and any other change keeps the limits that it does not name.</summary>
    public ModelState Change(Quota change)
    {
        ModelLimit[] named = [.. ModelLimit.Of(change, Index)];
        ImmutableList<ModelLimit> old = Limits.FindAll(limit => (limit.Kind, limit.Name) == (change.Kind, change.Name));
        IEnumerable<ModelLimit> kept = old.Where(limit => named.Length > 0 && !named.Any(other => other.Resource == limit.Resource));
        return this with { Limits = Limits.RemoveRange(old).AddRange(named).AddRange(kept.Select(limit => limit with { SetAt = Index })) };
    }

    /// <summary>Returns the status of reading a revision from this state. Revision 0 means the current state.</summary>
    public StoreStatus StatusOf(long revision) =>
        revision == 0 ? StoreStatus.Ok
        : !HasHistory ? StoreStatus.UpgradeRequired
        : revision > Index ? StoreStatus.FutureRevision
        : revision < CompactRevision ? StoreStatus.Compacted
        : StoreStatus.Ok;

    /// <summary>Reads a range by applying the filters, then the sort order, and then the limit. The count covers the whole range.</summary>
    public string Read(KeyRange keys, RangeOptions options)
    {
        static bool IsWithin(long number, long min, long max) => number >= min && (max == 0 || number <= max);
        string RankOf(ModelRecord record) => options.OrderBy switch
        {
            RangeOrder.Key => record.Key,
            RangeOrder.Value => record.Value,
            RangeOrder.Version => $"{record.Version:D19}",
            RangeOrder.CreateRevision => $"{record.Created:D19}",
            _ => $"{record.Modified:D19}",
        };

        ModelRecord[] all = RecordsIn(keys);
        if (options.CountOnly) return Page([], more: false, all.Length);
        ModelRecord[] matching = Array.FindAll(all, record =>
            IsWithin(record.Modified, options.MinRevision, options.MaxRevision)
                && IsWithin(record.Created, options.MinCreateRevision, options.MaxCreateRevision));
        IEnumerable<ModelRecord> ordered = options.Descending
            ? matching.OrderByDescending(RankOf, StringComparer.Ordinal)
            : matching.OrderBy(RankOf, StringComparer.Ordinal);
        return Page(
            ordered.Take(options.Limit).Select(record => options.KeysOnly ? record with { Value = "" } : record),
            matching.Length > options.Limit, options.WithCount ? all.Length : null);
    }
}
