using System.Text.Json;
using DEngine.Server.Tests.CommandLine;

namespace DEngine.Server.Tests.Etcd.Admin;

public sealed class ImportTests : IDisposable
{
    private readonly ScratchDirectory _directory = new();

    private string Backup => Path.Combine(_directory.Path, "etcd.snap");

    public void Dispose() => _directory.Dispose();

    /// <summary>A node with etcd's API stands in for etcd.</summary>
    [Fact]
    public async Task Keys_and_leases_are_imported_with_their_revisions_and_new_revisions_continue_above_etcds()
    {
        await using EmbeddedTestCluster etcd = await LoggedCluster.StartAsync(
            1, new EngineServices().WithEtcdApi(), options => options.Limits.MaxValueBytes = 2 << 20);
        using GatewayClient source = new(etcd.Endpoints[0]);
        _ = await source.CallAsync("lease/grant", "{'ID':-7,'TTL':600}");
        _ = await source.CallAsync("lease/grant", "{'ID':8,'TTL':900}");
        _ = await source.CallAsync("kv/txn", $"{{'success':[{string.Join(',', Enumerable.Range(0, 100).Select(Put))}]}}");
        _ = await source.CallAsync("kv/put", "{'key':'AA==','value':'/w==','lease':-7}");
        _ = await source.CallAsync("kv/deleterange", "{'key':'AQ=='}");
        _ = await source.CallAsync("kv/put", $"{{'key':'//8=','value':'{Convert.ToBase64String(new byte[1_600_000])}'}}");
        JsonElement all = await source.CallAsync("kv/range", "{'key':'AA==','range_end':'AA=='}");
        long revision = Number(all.GetProperty("header"), "revision");

        Session import = await Session.Run("import", "--from-etcd", etcd.Endpoints[0], Backup);

        Assert.Contains($"imported 100 keys and 2 leases from etcd revision {revision}", import.Out, StringComparison.Ordinal);
        Assert.Contains($"[{new string('#', 50)}]", import.Error, StringComparison.Ordinal);
        Assert.Contains("1600000 bytes: set raft.limits.max_value_bytes", import.Error, StringComparison.Ordinal);
        Assert.Equal(0, (await Session.Run("snapshot", "restore", Backup, "--data-dir", Path.Combine(_directory.Path, "1"))).ExitCode);
        await using EmbeddedEngine engine = await EmbeddedEngine.StartInDirectoryAsync(_directory.Path);
        IKeyValueClient store = engine.Client;
        Assert.Equal(
            all.GetProperty("kvs").EnumerateArray().Select(key =>
                (Text(key, "key"), Text(key, "value"), Number(key, "create_revision"),
                    Number(key, "mod_revision"), Number(key, "version"), Number(key, "lease"))),
            await store.ScanAllAsync(KeyRange.All).Select(key =>
                (Convert.ToBase64String(key.Key.Span), Convert.ToBase64String(key.Value.Span), key.CreateRevision, key.Revision, key.Version, key.Lease))
                    .ToArrayAsync());
        Assert.Equal([(-7L, 600.0), (8L, 900.0)], await store.ListLeasesAsync().Select(lease => (lease.Id, lease.TimeToLive.TotalSeconds)).ToArrayAsync());

        // A watcher that has seen all of etcd's changes continues. One that lacks the last change must not miss it silently.
        Assert.True(await store.RevokeLeaseAsync(-7));
        WatchBatch next = await store.WatchAsync(KeyRange.All, new() { FromRevision = revision + 1 }).FirstAsync();
        Assert.Equal((true, KeyEventType.Delete, "\0"), (next.Revision > revision, next.Events[0].Type, Assert.Single(next.Events).Entry.KeyText));
        _ = await Assert.ThrowsAsync<RevisionCompactedException>(
            async () => await store.WatchAsync(KeyRange.All, new() { FromRevision = revision }).FirstAsync());

        static string Put(int key) => $"{{'request_put':{{'key':'{Convert.ToBase64String([(byte)key])}'}}}}";

        static string Text(JsonElement json, string name) => json.TryGetProperty(name, out JsonElement value) ? value.GetString()! : "";

        static long Number(JsonElement json, string name) => Text(json, name) is { Length: > 0 } text ? long.Parse(text, provider: null) : 0;
    }

    [Fact]
    public async Task A_failure_names_its_cause_and_leaves_the_file_as_it_was()
    {
        string closed = $"127.0.0.1:{FreePorts.Take(1)[0]}";
        await File.WriteAllTextAsync(Backup, "earlier");

        await FailsAsync(2, $"The file {Backup} already exists", closed);
        await FailsAsync(2, "specify one member as HOST:PORT", "127.0.0.1");
        await FailsAsync(2, "ETCDCTL_PASSWORD", closed, "--user", "root");
        await FailsAsync(3, $"nothing was imported from etcd at {closed}", closed, "--force");

        Assert.Equal("earlier", await File.ReadAllTextAsync(Assert.Single(Directory.GetFiles(_directory.Path))));

        async Task FailsAsync(int exitCode, string text, params string[] arguments)
        {
            Session import = await Session.Run(["import", Backup, "--from-etcd", .. arguments]);
            Assert.Contains(text, import.Error, StringComparison.Ordinal);
            Assert.Equal(exitCode, import.ExitCode);
        }
    }
}
