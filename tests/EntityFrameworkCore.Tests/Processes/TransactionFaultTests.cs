using System.Net;
using DEngine.Server.Tests.Processes;
using static DEngine.Tests.Shared.ApplicationProcesses;

namespace DEngine.EntityFrameworkCore.Tests.Processes;

/// <summary>
/// On real processes, payments in explicit transactions keep their total and their consecutive numbers. Every acknowledged payment exists, and none that has
/// certainly failed does.
/// </summary>
[Collection(nameof(BankApplication))]
public sealed class TransactionFaultTests : IDisposable
{
    /// <summary>How long all nodes are stopped together. It is longer than the lock's lease and the election timeout.</summary>
    private static readonly TimeSpan Freeze = TimeSpan.FromSeconds(3);

    private readonly TellerProcesses _bank = new();

    public void Dispose() => _bank.Dispose();

    [Fact]
    public async Task Payments_survive_killing_and_stopping_the_holder_the_leader_and_all_nodes()
    {
        await _bank.OpenAsync();
        await _bank.UnderLoadAsync(async () =>
        {
            for (int round = 0; round < TestSize.Of(1, 6); round++)
            {
                foreach (bool kills in (bool[])[false, true])
                {
                    await FailHolderAsync(round % 2 == 0 ? await _bank.FollowerAsync() : await _bank.LeaderAsync(), kills);
                    await FailAsync([await _bank.LeaderAsync()], kills);
                    await FailAsync(Nodes, kills);
                }
            }
        });
        foreach (int node in Nodes) await _bank.AssertPaymentsAsync(node);
    }

    [Fact]
    public async Task Two_hundred_threads_in_synchronous_transactions_need_no_free_thread_and_cause_no_election()
    {
        _bank.Settings = TestSize.Of("[raft.election]\nelection_timeout_min = 5000\nelection_timeout_max = 7000", "");
        _bank.RetainedEntries = 5_000;
        await _bank.OpenAsync();
        int leader = await _bank.LeaderAsync(), before = await _bank.AssertPaymentsAsync(leader);
        long term = await _bank.GetTermAsync(leader);

        int[] paid = await Task.WhenAll(_bank.CallAsync<int>(leader, "teller/threads"), _bank.CallAsync<int>((leader % 3) + 1, "teller/threads"));
        Assert.All(paid, count => Assert.Equal(BankApplication.Threads * Teller.PaymentsPerThread, count));
        Assert.Equal(before + paid.Sum(), await _bank.AssertPaymentsAsync(leader));
        Assert.Equal(term, await _bank.GetTermAsync(leader));
    }

    [SmallDiskFact]
    public async Task On_full_disks_a_transaction_that_inserts_fails_and_frees_the_lock_and_those_that_read_or_delete_commit()
    {
        _bank.Settings = "[raft.election]\nelection_timeout_min = 5000\nelection_timeout_max = 7000";
        _bank.RetainedEntries = 5_000;
        foreach (int node in Nodes) _bank.Start(node, around: new SmallDisk(_bank.RootOf(node), megabytes: 100).Around());
        await _bank.OpenAsync();
        int scans = 0;
        foreach (int node in Nodes)
        {
            // A rejection can be temporary while a node drops its log, so the disks count as full only after many in a row.
            for (int rejections = 0; rejections < 10;)
            {
                (HttpStatusCode? status, string body) = await _bank.PostAsync(node, "teller/add-scan");
                Assert.True(status is HttpStatusCode.OK or HttpStatusCode.InsufficientStorage, $"{status} {body}\n{_bank[node].Output}");
                (scans, rejections) = status == HttpStatusCode.OK ? (scans + 1, 0) : (scans, rejections + 1);
            }

            int other = (node % 3) + 1;
            Assert.Equal(scans, (await _bank.CallAsync<TellerState>(other, "teller/state")).Scans);
            scans -= await _bank.CallAsync<int>(other, "teller/delete-scan");
        }

        while (scans > 0) scans -= await _bank.CallAsync<int>(node: 1, "teller/delete-scan");
        foreach (int node in Nodes) await _bank.PayAsync(node);
        foreach (int node in Nodes) await _bank.AssertPaymentsAsync(node);
    }

    /// <summary>The others can pay only after the holder has lost the lock, so its own payment must not commit afterwards.</summary>
    private async Task FailHolderAsync(int holder, bool kills)
    {
        Task<HttpStatusCode?> payment = await _bank.PauseInPaymentAsync(holder);
        await InterruptAsync([holder], kills);
        await _bank.UntilMorePaymentsAsync();
        await ContinueAsync([holder], kills);
        if (!kills) await _bank.ResumeAsync(holder);
        Assert.NotEqual(HttpStatusCode.OK, await payment);
        await _bank.PayAsync(holder);
    }

    /// <summary>The fault happens at any moment of the load, so some commits are in flight.</summary>
    private async Task FailAsync(int[] nodes, bool kills)
    {
        await _bank.UntilMorePaymentsAsync();
        await InterruptAsync(nodes, kills);
        if (nodes.Length < Nodes.Length) await _bank.UntilMorePaymentsAsync();
        else if (!kills) await Task.Delay(Freeze);
        await ContinueAsync(nodes, kills);
        foreach (int node in nodes) await _bank.PayAsync(node);
    }

    private Task InterruptAsync(int[] nodes, bool kills) =>
        Task.WhenAll(nodes.Select(node => kills ? _bank[node].KillAsync() : _bank[node].SignalAsync("STOP")));

    private async Task ContinueAsync(int[] nodes, bool wereKilled)
    {
        foreach (int node in nodes)
        {
            if (wereKilled) _bank.Start(node);
            else await _bank[node].SignalAsync("CONT");
        }
    }
}
