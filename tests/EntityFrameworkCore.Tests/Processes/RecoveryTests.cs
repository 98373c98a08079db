using System.Net;
using System.Text.Json;
using DEngine.Server.Tests.Processes;
using static DEngine.Tests.Shared.ApplicationProcesses;

namespace DEngine.EntityFrameworkCore.Tests.Processes;

/// <summary>On real processes, transfers keep their total through each failure, and every acknowledged one is applied once.</summary>
[Collection(nameof(BankApplication))]
public sealed class RecoveryTests : IDisposable
{
    private readonly BankProcesses _bank = new();

    public void Dispose() => _bank.Dispose();

    [Fact]
    public async Task Transfers_survive_killing_the_leader_and_all_nodes_and_a_rolling_release_with_a_migration()
    {
        await _bank.OpenAsync();
        await _bank.UnderLoadAsync(async () =>
        {
            for (int round = 0; round < TestSize.Of(1, 4); round++)
            {
                int leader = await _bank.LeaderAsync();
                await _bank[leader].KillAsync();
                await _bank.UntilMoreTransfersAsync();
                _bank.Start(leader);

                // The split query must see one state while the transfers continue.
                await _bank.AssertBalancedAsync(leader);
                await Task.WhenAll(Nodes.Select(node => _bank[node].KillAsync()));
                foreach (int node in Nodes) _bank.Start(node);
                await _bank.UntilMoreTransfersAsync();
            }

            await File.WriteAllTextAsync(_bank.PathOf("next-release"), "");
            foreach (int node in Nodes)
            {
                await _bank[node].TerminateAsync();
                _bank.Start(node);
                await _bank.AssertBalancedAsync(node, migrations: 2);
                await _bank.UntilMoreTransfersAsync();
            }
        });
        await _bank.AssertAllTransfersAsync(migrations: 2);
    }

    [Fact]
    public async Task Two_hundred_threads_that_save_synchronously_need_no_free_thread_and_cause_no_election()
    {
        _bank.Settings = TestSize.Of("[raft.election]\nelection_timeout_min = 3000\nelection_timeout_max = 4000", "");
        _bank.RetainedEntries = 5_000;
        await _bank.OpenAsync();
        int leader = await _bank.LeaderAsync();
        long term = await TermAsync();
        foreach (int node in (int[])[leader, (leader % 3) + 1])
            Assert.Equal(2000, (await _bank.RequestAsync(HttpMethod.Post, node, "threads")).GetProperty("saved").GetInt32());
        Assert.Equal(term, await TermAsync());

        async Task<long> TermAsync() => (await _bank.RequestAsync(HttpMethod.Get, leader, "leader")).GetProperty("term").GetInt64();
    }

    [Fact]
    public async Task More_callers_than_fit_in_the_heap_either_save_or_are_rejected_as_overloaded()
    {
        const int Callers = 6000;
        _bank.Founder = 1;
        _bank.Start(1, program: null, "env", $"DOTNET_GCHeapHardLimit={128 << 20:x}", "Logging__LogLevel__Microsoft.EntityFrameworkCore=None");
        await _bank.TransferAsync(1, at: 1);
        using HttpResponseMessage response = await _bank.TryRequestAsync(HttpMethod.Post, 1, $"burst/{Callers}");
        Assert.True(response.IsSuccessStatusCode, _bank[1].Output);
        BurstOutcome outcome = JsonSerializer.Deserialize<BurstOutcome>(await response.Content.ReadAsStringAsync(), JsonSerializerOptions.Web)!;
        Assert.InRange(outcome.Waited, BankApplication.Threads, Callers - 1);
        Assert.InRange(outcome.Saved, 1, outcome.Waited);
        Assert.Equal(outcome.Saved + 1, outcome.Rows);
        await _bank.TransferAsync(1, at: 1);
    }

    [Fact]
    [Trait("Size", "Long")]
    public async Task Transfers_survive_a_wiped_node()
    {
        await _bank.OpenAsync();
        int node = await _bank.LeaderAsync();
        await _bank[node].KillAsync();
        Directory.Delete(_bank.DataOf(node), recursive: true);
        _bank.Start(node);
        await _bank.CommandLineAsync("replace", $"{node}", "--endpoints", _bank.EndpointOf(await _bank.LeaderAsync()));
        await _bank.TransferAsync(10, at: node);
        await _bank.AssertAllTransfersAsync();
    }

    [Fact]
    [Trait("Size", "Long")]
    public async Task Transfers_survive_a_lost_majority()
    {
        await _bank.OpenAsync();
        await _bank.AssertAllTransfersAsync();
        int survivor = await _bank.FollowerAsync();
        await Task.WhenAll(Nodes.Select(node => _bank[node].KillAsync()));
        foreach (int node in Nodes.Except([survivor])) Directory.Delete(_bank.DataOf(node), recursive: true);
        _bank.Founder = survivor;
        string program = Path.Combine(AppContext.BaseDirectory, "DEngine.EntityFrameworkCore.Tests");
        using (RealNode command = RealNode.Run(program, "--config", _bank.Configure(survivor), "dengine-recover", "--yes"))
            Assert.True(await command.WaitForExitAsync() == 0, command.Output);
        foreach (int node in Nodes) _bank.Start(node);
        await _bank.TransferAsync(10, at: survivor);
        await _bank.AssertAllTransfersAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Size", "Long")]
    public async Task A_restore_has_exactly_the_transfers_of_its_backup_or_point_in_time(bool isPointInTime)
    {
        (string archive, string backup) = (_bank.PathOf("archive"), _bank.PathOf("backup.snap"));
        _bank.Settings = $"[backup]\nto = '{archive}'\ninterval_secs = 1";
        await _bank.OpenAsync();

        // The archive reaches back only to its first full backup.
        await _bank.CommandLineAsync("snapshot", "save", _bank.PathOf("probe.snap"), "--from", archive);
        await _bank.TransferAsync(10, at: 1);
        await using DEngineClient client = DEngineClient.Connect(_bank.EndpointOf(1));
        string[] point = ["--from", archive, "--revision", $"{await client.PutAsync("marker", "the restore point")}"];
        await _bank.CommandLineAsync("snapshot", "save", backup, "--endpoints", _bank.EndpointOf(1));
        int transfers = await _bank.AssertBalancedAsync(node: 1);
        await _bank.TransferAsync(30, at: 3);
        await _bank.CommandLineAsync(["snapshot", "save", _bank.PathOf("point.snap"), .. point]);
        await Task.WhenAll(Nodes.Select(node => _bank[node].KillAsync()));

        _bank.Settings = "";
        foreach (int node in Nodes)
        {
            Directory.Delete(_bank.DataOf(node), recursive: true);
            await _bank.CommandLineAsync(["snapshot", "restore", .. isPointInTime ? point : [backup], "--config", _bank.Configure(node)]);
        }

        foreach (int node in Nodes) _bank.Start(node);
        foreach (int node in Nodes) Assert.Equal(transfers, await _bank.AssertBalancedAsync(node));
    }

    [SmallDiskFact]
    [Trait("Size", "Long")]
    public async Task On_full_disks_an_instance_can_restart_and_delete_rows()
    {
        foreach (int node in Nodes) _bank.Start(node, around: new SmallDisk(_bank.RootOf(node), megabytes: 100).Around(runsTwice: true));
        await _bank.OpenAsync();
        for (int rejections = 0; rejections < 20;)
        {
            using HttpResponseMessage response = await _bank.TryRequestAsync(HttpMethod.Post, node: 1, "scans");
            rejections = response.StatusCode == HttpStatusCode.InsufficientStorage ? rejections + 1 : 0;
        }

        await _bank[2].SignalChildAsync("KILL");
        await _bank.AssertBalancedAsync(node: 2);
        for (int i = 0; i < 20; i++) await _bank.RequestAsync(HttpMethod.Delete, node: 2, "scans");
        await _bank.TransferAsync(10, at: 3);
        await _bank.AssertAllTransfersAsync();
    }
}
