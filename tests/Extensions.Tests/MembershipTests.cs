using System.Net;
using Microsoft.Extensions.Configuration;
using Orleans.Configuration;
using Orleans.Messaging;

namespace DEngine.Extensions.Tests;

public sealed class MembershipTests(SharedNode node) : StoreTest(node)
{
    private static readonly DateTime Noon = new(2020, 1, 1, 12, 0, 0, DateTimeKind.Utc);

    private IMembershipTable Table => field ??= TableOf(Remote);

    [Fact]
    public async Task A_row_is_read_back_with_all_its_fields()
    {
        MembershipEntry silo = Silo(1);
        (silo.SiloAddress, silo.RoleName, silo.UpdateZone, silo.FaultZone) = (SiloAddress.New(IPAddress.IPv6Loopback, 1, 7), "role", 2, 3);
        silo.AddSuspector(Silo(2).SiloAddress, Noon.AddTicks(1));
        await InsertAsync(silo, Silo(2));
        MembershipTableData read = await Table.ReadRowAsync(silo.SiloAddress, default);
        MembershipEntry back = Assert.Single(read.Members).Item1;
        Assert.Equal((silo.ToFullString(), DateTimeKind.Utc, 2), (back.ToFullString(), back.StartTime.Kind, read.Version.Version));
        Assert.Equal(silo.SuspectTimes, back.SuspectTimes);
    }

    [Fact]
    public async Task One_of_the_silos_that_race_for_a_version_wins()
    {
        TableVersion next = (await ReadAsync()).Version.Next();
        Assert.Single(await Task.WhenAll(Enumerable.Range(1, 8).Select(port => Table.InsertRowAsync(Silo(port), next, default))), won => won);
        Assert.Single((await ReadAsync()).Members);
    }

    [Fact]
    public async Task A_rejected_write_changes_nothing()
    {
        TableVersion stale = (await ReadAsync()).Version.Next();
        await InsertAsync(Silo(1));
        MembershipTableData read = await ReadAsync();
        Assert.False(await Table.InsertRowAsync(Silo(1), read.Version.Next(), default));
        Assert.False(await Table.UpdateRowAsync(Silo(1), read.Members[0].Item2, stale, default));
        Assert.False(await Table.UpdateRowAsync(Silo(1), "other", read.Version.Next(), default));
        Assert.False(await Table.UpdateRowAsync(Silo(2), "0", read.Version.Next(), default));
        Assert.Equal(read.Version, (await ReadAsync()).Version);
    }

    /// <summary>Silos ignore a table whose version is below one that they have seen.</summary>
    [Fact]
    public async Task The_version_keeps_increasing_when_a_restore_brings_an_older_table_back()
    {
        await InsertAsync(Silo(1));
        IReadOnlyList<KeyValueEntry> backup = await StoredAsync();
        await InsertAsync(Silo(2), Silo(3));
        int seen = (await ReadAsync()).Version.Version;

        await Embedded.DeleteRangeAsync(KeyRange.Prefix(Prefix));
        foreach (KeyValueEntry entry in backup) await Embedded.PutAsync(entry.Key, entry.Value);

        MembershipTableData restored = await ReadAsync();
        Assert.Equal((1, seen + 1), (restored.Members.Count, restored.Version.Version));
        Assert.Equal(restored.Version, (await TableOf(Embedded).ReadAllAsync(default)).Version);
        Assert.True(await Table.InsertRowAsync(Silo(4), restored.Version.Next(), default));
    }

    [Fact]
    public async Task A_heartbeat_and_an_update_do_not_disturb_each_other()
    {
        await InsertAsync(Silo(1));
        MembershipTableData read = await ReadAsync();
        await Table.UpdateIAmAliveAsync(new() { SiloAddress = Silo(1).SiloAddress, IAmAliveTime = Noon.AddHours(1) }, default);
        Assert.True(await Table.UpdateRowAsync(Silo(1, SiloStatus.Dead), read.Members[0].Item2, read.Version.Next(), default));
        MembershipEntry silo = (await ReadAsync()).Members[0].Item1;
        Assert.Equal((SiloStatus.Dead, Noon.AddHours(1)), (silo.Status, silo.IAmAliveTime));
    }

    [Fact]
    public async Task Cleanup_removes_only_silos_that_are_long_dead_and_a_late_heartbeat_leaves_nothing()
    {
        MembershipEntry justDeclared = Silo(2, SiloStatus.Dead);
        justDeclared.AddSuspector(Silo(1).SiloAddress, Noon.AddHours(1));
        await InsertAsync(Silo(1, SiloStatus.Joining), justDeclared, Silo(3, SiloStatus.Dead));
        await Table.UpdateIAmAliveAsync(Silo(3), default);
        await Table.CleanupDefunctSiloEntriesAsync(Noon.AddHours(1), default);
        await Table.UpdateIAmAliveAsync(Silo(3), default);
        Assert.Equal([1, 2], (await ReadAsync()).Members.Select(member => member.Item1.SiloAddress.Endpoint.Port).Order());
        Assert.DoesNotContain(await StoredAsync(), entry => entry.KeyText.Contains(":3@", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Only_the_named_cluster_is_deleted()
    {
        await InsertAsync(Silo(1));
        await Table.DeleteMembershipTableEntriesAsync("shop", default);
        Assert.Single((await ReadAsync()).Members);
        await Table.DeleteMembershipTableEntriesAsync("shop/blue", default);
        Assert.Empty(await StoredAsync());
    }

    [Fact]
    public async Task A_silo_waits_for_a_leader_and_does_not_mistake_a_lost_response_for_a_rejection()
    {
        IKeyValueClient store = Intercepted.Before(Remote, nameof(Remote.GetRangeAsync), _ => throw new NoLeaderException("away"));
        IMembershipTable table = TableOf(Intercepted.LosingOneResponse(store));
        await table.InitializeMembershipTableAsync(true, default);
        await Assert.ThrowsAsync<UnknownOutcomeException>(async () => await table.InsertRowAsync(Silo(1), (await ReadAsync()).Version.Next(), default));
    }

    [Fact]
    public async Task Gateways_are_the_active_silos_with_a_port_for_clients()
    {
        MembershipEntry closed = Silo(3);
        closed.ProxyPort = 0;
        await InsertAsync(Silo(1), Silo(2, SiloStatus.Joining), closed);
        IGatewayListProvider list = ServicesOf(Remote, builder => ((IClientBuilder)builder).UseDEngineClustering(Prefix))
            .GetRequiredService<IGatewayListProvider>();
        Assert.Equal(new Uri("gwy.tcp://127.0.0.1:101/7"), Assert.Single(await list.GetGatewaysAsync(default)));
    }

    private static MembershipEntry Silo(int port, SiloStatus status = SiloStatus.Active) => new()
    {
        SiloAddress = SiloAddress.New(IPAddress.Loopback, port, 7),
        Status = status,
        ProxyPort = 100 + port,
        HostName = "host",
        SiloName = "name",
        StartTime = Noon.AddHours(-1),
        IAmAliveTime = Noon,
    };

    private Task<MembershipTableData> ReadAsync() => Table.ReadAllAsync(default);

    private async Task InsertAsync(params MembershipEntry[] silos)
    {
        foreach (MembershipEntry silo in silos) Assert.True(await Table.InsertRowAsync(silo, (await ReadAsync()).Version.Next(), default));
    }

    private IMembershipTable TableOf(IKeyValueClient store) =>
        ServicesOf(store, builder => ((ISiloBuilder)builder).UseDEngineClustering(Prefix)).GetRequiredService<IMembershipTable>();

    private IServiceProvider ServicesOf(IKeyValueClient store, Action<Builder> use) =>
        Application(
            store, app => use(new Builder(app.Services.Configure<ClusterOptions>(cluster => cluster.ClusterId = "shop/blue"), app.Configuration))).Services;

    /// <summary>A fake builder that avoids starting Orleans. Real silos run in .ci/test-extensions.sh.</summary>
    private sealed record Builder(IServiceCollection Services, IConfiguration Configuration) : ISiloBuilder, IClientBuilder;
}
