using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace DEngine.Extensions.Clustering;

/// <summary>
/// An Orleans membership table, stored in the keys <c>version</c>, <c>silos/ADDRESS</c> and <c>alive/ADDRESS</c>. An entity tag is a key's revision. Heartbeats
/// have their own keys, because they must not invalidate a tag. An unknown outcome is thrown, because returning false would promise that nothing has changed.
/// </summary>
internal sealed partial class MembershipTable(
    IKeyValueClient store, string folder, IOptions<ClusterOptions> cluster, IOptions<ClusterMembershipOptions> membership, ILogger<MembershipTable> log)
    : IMembershipTable
{
    private static readonly RangeOptions Newest = new() { Consistency = Consistency.Linearizable };

    private readonly string _table = KeyNames.Subfolder(folder, cluster.Value.ClusterId);

    private readonly Lock _gate = new();
    private int _highestVersion;

    private string VersionKey => _table + "version";

    private string Rows => _table + "silos/";

    private string Heartbeats => _table + "alive/";

    /// <summary>
    /// Waits until the table can be read, because with embedded nodes the first silo has to wait for a quorum. Nothing is written, because a table without keys
    /// has version 0.
    /// </summary>
    public async Task InitializeMembershipTableAsync(bool tryInitTableVersion, CancellationToken cancellationToken)
    {
        for (long start = Stopwatch.GetTimestamp(); ; await Task.Delay(TransientErrors.RetryDelay, cancellationToken).ConfigureAwait(false))
        {
            try
            {
                await ReadAllAsync(cancellationToken).ConfigureAwait(false);
                return;
            }
            catch (DEngineException error)
                when (TransientErrors.IsTransientForCurrentRead(error) && Stopwatch.GetElapsedTime(start) < membership.Value.MaxJoinAttemptTime)
            {
                log.LogWarning("The silo is waiting for its membership table in DEngine: {Reason}", error.Message);
            }
        }
    }

    public Task<MembershipTableData> ReadAllAsync(CancellationToken cancellationToken) => ReadAsync(
        async () => await store.ScanAllAsync(KeyRange.Prefix(_table), Newest, cancellationToken).ToListAsync(cancellationToken).ConfigureAwait(false),
        cancellationToken);

    public Task<MembershipTableData> ReadRowAsync(SiloAddress key, CancellationToken cancellationToken)
    {
        StoreBytes[] keys = [VersionKey, RowOf(key), HeartbeatOf(key)];
        return ReadAsync(
            async () => (await store.GetManyAsync(keys, Consistency.Linearizable, cancellationToken).ConfigureAwait(false)).OfType<KeyValueEntry>(),
            cancellationToken);
    }

    public Task<bool> InsertRowAsync(MembershipEntry entry, TableVersion tableVersion, CancellationToken cancellationToken) =>
        WriteAsync(entry, tableVersion, [Txn.Absent(RowOf(entry.SiloAddress))], cancellationToken);

    public Task<bool> UpdateRowAsync(MembershipEntry entry, string etag, TableVersion tableVersion, CancellationToken cancellationToken) =>
        WriteAsync(entry, tableVersion, [Txn.Exists(RowOf(entry.SiloAddress)), HasTag(RowOf(entry.SiloAddress), etag)], cancellationToken);

    public Task UpdateIAmAliveAsync(MembershipEntry entry, CancellationToken cancellationToken) => CommitAsync(
        Txn.If(Txn.Exists(RowOf(entry.SiloAddress))).Then(Put(HeartbeatOf(entry.SiloAddress), entry.IAmAliveTime, TableJson.Default.DateTime)),
        cancellationToken);

    public async Task DeleteMembershipTableEntriesAsync(string clusterId, CancellationToken cancellationToken)
    {
        await store.DeleteRangeAsync(KeyRange.Prefix(KeyNames.Subfolder(folder, clusterId)), cancellationToken).ConfigureAwait(false);
        if (clusterId != cluster.Value.ClusterId) return;
        lock (_gate) _highestVersion = 0;
    }

    public async Task CleanupDefunctSiloEntriesAsync(DateTimeOffset beforeDate, CancellationToken cancellationToken)
    {
        foreach ((MembershipEntry silo, string etag) in (await ReadAllAsync(cancellationToken).ConfigureAwait(false)).Members)
        {
            DateTime[] updates = [silo.StartTime, silo.IAmAliveTime, .. silo.SuspectTimes!.Select(vote => vote.Item2)];
            if (silo.Status != SiloStatus.Dead || updates.Max() >= beforeDate.UtcDateTime) continue;
            string row = RowOf(silo.SiloAddress);
            Txn delete = Txn.If(HasTag(row, etag)).Then(Txn.Delete(row), Txn.Delete(HeartbeatOf(silo.SiloAddress)));
            await CommitAsync(delete, cancellationToken).ConfigureAwait(false);
        }
    }

    private static string TagOf(KeyValueEntry entry) => entry.Revision.ToString(CultureInfo.InvariantCulture);

    /// <summary>Returns the condition that a key has the given entity tag. A tag that is not a number matches nothing.</summary>
    private static TxnCondition HasTag(string key, string etag) =>
        Txn.Revision(key).Is(long.TryParse(etag, NumberStyles.None, CultureInfo.InvariantCulture, out long revision) ? revision : long.MaxValue);

    private static TxnOperation Put<T>(string key, T value, JsonTypeInfo<T> type) => Txn.Put(key, JsonSerializer.SerializeToUtf8Bytes(value, type));

    private static T Parse<T>(KeyValueEntry entry, JsonTypeInfo<T> type)
    {
        try
        {
            return JsonSerializer.Deserialize(entry.Value.Span, type) ?? throw new JsonException("The value is null.");
        }
        catch (JsonException error)
        {
            throw new InvalidDataException($"The key \"{entry.KeyText}\" is not valid membership table data. Use a dedicated prefix for Orleans.", error);
        }
    }

    private string RowOf(SiloAddress silo) => Rows + silo.ToParsableString();

    private string HeartbeatOf(SiloAddress silo) => Heartbeats + silo.ToParsableString();

    /// <summary>
    /// Reads the table. A restore can bring back an older table, and silos ignore a version below one that they have seen. Such a table's version is therefore
    /// raised above the highest that this instance has seen.
    /// </summary>
    private async Task<MembershipTableData> ReadAsync(Func<Task<IEnumerable<KeyValueEntry>>> read, CancellationToken cancellationToken)
    {
        while (true)
        {
            int seenBefore = Volatile.Read(ref _highestVersion);
            MembershipTableData table = ToTable(await read().ConfigureAwait(false));
            if (table.Version.Version >= seenBefore)
            {
                RecordVersion(table.Version);
                return table;
            }

            Txn raise = Txn.If(HasTag(VersionKey, table.Version.VersionEtag)).Then(Put(VersionKey, seenBefore + 1, TableJson.Default.Int32));
            await CommitAsync(raise, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task<bool> WriteAsync(MembershipEntry entry, TableVersion version, TxnCondition[] rowConditions, CancellationToken cancellationToken)
    {
        Txn write = Txn.If([HasTag(VersionKey, version.VersionEtag), .. rowConditions])
            .Then(Put(VersionKey, version.Version, TableJson.Default.Int32), Put(RowOf(entry.SiloAddress), SiloRow.Of(entry), TableJson.Default.SiloRow));
        bool isWritten = await CommitAsync(write, cancellationToken).ConfigureAwait(false);
        if (isWritten) RecordVersion(version);
        return isWritten;
    }

    private void RecordVersion(TableVersion version)
    {
        lock (_gate) _highestVersion = Math.Max(_highestVersion, version.Version);
    }

    private async Task<bool> CommitAsync(Txn transaction, CancellationToken cancellationToken) =>
        (await store.CommitAsync(transaction, null, cancellationToken).ConfigureAwait(false)).Succeeded;

    private MembershipTableData ToTable(IEnumerable<KeyValueEntry> entries)
    {
        Dictionary<string, KeyValueEntry> stored = entries.ToDictionary(entry => entry.KeyText);
        List<Tuple<MembershipEntry, string>> members = [];
        foreach ((string key, KeyValueEntry entry) in stored)
        {
            if (!key.StartsWith(Rows, StringComparison.Ordinal)) continue;
            SiloRow row = Parse(entry, TableJson.Default.SiloRow);
            DateTime heartbeat = stored.TryGetValue(Heartbeats + row.Address, out KeyValueEntry alive) ? Parse(alive, TableJson.Default.DateTime) : default;
            members.Add(Tuple.Create(row.ToEntry(heartbeat), TagOf(entry)));
        }

        int number = stored.TryGetValue(VersionKey, out KeyValueEntry version) ? Parse(version, TableJson.Default.Int32) : 0;
        return new MembershipTableData(members, new TableVersion(number, TagOf(version)));
    }
}
