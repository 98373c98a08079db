using System.Collections.Concurrent;
using System.Globalization;
using DEngine.Configuration;
using DEngine.Golden;
using DEngine.Hosting.Tests.Engine;
using DEngine.Network.Access;
using DEngine.Quotas;
using Shop = DEngine.Golden.Shop;

namespace DEngine.Hosting.Tests.Releases;

/// <summary>The calls, timers, quotas and owners that each release since 0.5.0 has stored still work (tests/golden/README.md).</summary>
public sealed class GoldenShopTests
{
    private readonly ConcurrentQueue<Exception> _fatal = NodeWatch.FatalErrors();
    private readonly ConcurrentQueue<string> _called = new();
    private readonly TaskCompletionSource _mayRespond = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public static TheoryData<string> Sets => [.. GoldenSet.ShopNames];

    private EngineServices Services => Shop.ServicesWith(CallAsync) with { OnFatal = _fatal.Enqueue };

    [Theory]
    [MemberData(nameof(Sets))]
    public async Task A_killed_node_resumes_with_its_calls_timers_quotas_and_owners(string name)
    {
        using var golden = new GoldenSet(name);
        await using var cluster = new EngineCluster(1);
        golden.MoveTo(cluster, "shop", 1);
        await AssertResumesAsync(golden, await GoldenNode.StartAsync(cluster, Services));
    }

    [Theory]
    [MemberData(nameof(Sets))]
    public async Task A_backup_contains_the_calls_timers_quotas_and_owners(string name)
    {
        using var golden = new GoldenSet(name);
        await using var cluster = new EngineCluster(1);
        using (FileStream backup = File.OpenRead(golden.PathOf("shop.snap"))) await GoldenNode.RestoreAsync(backup, cluster);
        await AssertResumesAsync(golden, await GoldenNode.StartAsync(cluster, Services));
    }

    [Theory]
    [MemberData(nameof(Sets))]
    public async Task An_encrypted_and_merged_archive_restores_the_complete_shop_but_only_with_its_key(string name)
    {
        using var golden = new GoldenSet(name);
        await using var cluster = new EngineCluster(1);
        Assert.NotEmpty(Directory.GetFiles(golden.PathOf("archive"), "*.logs", SearchOption.AllDirectories));
        using var keyless = new BackupArchive(golden.PathOf("archive"));
        IOException rejection = await Assert.ThrowsAnyAsync<IOException>(() => keyless.SaveAsync(Stream.Null));
        Assert.Contains("encrypted", rejection.Message, StringComparison.Ordinal);

        using var archive = new BackupArchive(golden.PathOf("archive")) { EncryptionKeyPath = golden.PathOf("archive.key") };
        await GoldenNode.RestoreAsync(archive, cluster);
        await AssertResumesAsync(golden, await GoldenNode.StartAsync(cluster, Services));
    }

    [Theory]
    [MemberData(nameof(Sets))]
    public async Task An_encrypted_and_merged_archive_is_valid_and_grows_without_a_gap_when_its_node_is_updated(string name)
    {
        using var golden = new GoldenSet(name);
        await using var cluster = new EngineCluster(1);
        using var archive = new BackupArchive(golden.PathOf("archive"), Services) { EncryptionKeyPath = golden.PathOf("archive.key") };
        RestorableSpan released = Assert.Single(await archive.ListAsync());
        await GoldenNode.AssertValidAsync(archive, released);

        // The golden archive's files get older every day, so retention is turned off to keep them from expiring.
        golden.MoveTo(cluster, "shop", 1);
        var backup = new BackupOptions { To = golden.PathOf("archive"), IntervalSecs = 1, KeepDays = 0, EncryptionKeyPath = archive.EncryptionKeyPath };
        await AssertResumesAsync(golden, await GoldenNode.StartAsync(cluster, Services, backup));
        await GoldenNode.AssertArchiveGrowsAsync(cluster, archive, released);
    }

    private static async Task<Ledger> LedgerOfAsync(EmbeddedEngine engine) => await engine.Service(Shop.Name).QueryAsync(new ReadLedger());

    /// <summary>Each customer has used up its quotas of one lease and one key. Both are free again when the leases of that owner are revoked.</summary>
    private static async Task AssertQuotasAndOwnersHoldAsync(EmbeddedEngine engine)
    {
        Assert.Equal(Shop.Customers, engine.Parts.Gateway.IdempotencyBytes.Keys.Select(owner => owner.User).Order(StringComparer.Ordinal));
        foreach (string customer in Shop.Customers)
        {
            Assert.Equal(
                ["requests_per_second 500", "leases 1", "bytes 1000", "keys 1"],
                QuotaReport.Of(engine.Parts.Store.Service).Where(use => use.Name.TrimEnd('/') == customer).Select(use => $"{use.Resource} {use.Limit}"));
            await using DEngineClient client = Shop.Connect(engine, customer);
            Assert.Equal("kept", (await client.GetAsync($"{customer}/leased"))?.ValueText);
            await Assert.ThrowsAsync<StorageFullException>(() => client.GrantLeaseAsync(TimeSpan.FromHours(1)).AsTask());
            await Assert.ThrowsAsync<StorageFullException>(() => client.PutAsync($"{customer}/new", "refused").AsTask());

            Assert.Equal(1, (await OwnedLeases.RevokePieceAsync(engine.Parts.Store, Caller.Trusted, customer, long.MinValue, CancellationToken.None)).Revoked);
            await client.GrantLeaseAsync(TimeSpan.FromHours(1));
            await client.PutAsync($"{customer}/new", "allowed");
        }
    }

    private async Task AssertResumesAsync(GoldenSet golden, EmbeddedEngine engine)
    {
        var soon = DateTimeOffset.Parse(await File.ReadAllTextAsync(golden.PathOf("shop-soon.txt")), CultureInfo.InvariantCulture);
        Assert.Equal(
            await File.ReadAllLinesAsync(golden.PathOf("shop.txt")),
            await ShopDescription.OfAsync(engine, soon).ToArrayAsync().AsTask().WaitAsync(EngineCluster.WaitLimit));
        await AssertQuotasAndOwnersHoldAsync(engine);
        int ended = (await LedgerOfAsync(engine)).Results.Count;

        // The two "soon" timers do not fire on a computer whose clock is before their stored due date.
        await EngineCluster.UntilAsync(async () => (await LedgerOfAsync(engine)).Rung.Count == 2 || DateTimeOffset.UtcNow < soon);

        _mayRespond.SetResult();
        await EngineCluster.UntilAsync(async () => (await engine.GetStateMachineAsync(Shop.Name)).Calls.Count == 0);
        await engine.Service(Shop.Name).SendAsync(new Mend());
        Assert.Equal(new RetryFailedResult(Succeeded: 4, FailedAgain: 0), await engine.RetryFailedAsync(Shop.Name));

        Ledger ledger = await LedgerOfAsync(engine);
        Assert.Equal(["early/Pending", "late/Pending"], _called.Distinct().Order(StringComparer.Ordinal));
        Assert.Equal(
            [
                "early/Pending Answered: new receipt", "early/ResultThrows Answered: old receipt for early/ResultThrows",
                "late/Pending Answered: new receipt", "late/ResultThrows Answered: old receipt for late/ResultThrows",
            ],
            ledger.Results.Skip(ended).Order(StringComparer.Ordinal));
        Assert.Equal(["early/throws", "late/throws"], ledger.Rung.Except(["early/soon", "late/soon"]).Order(StringComparer.Ordinal));
    }

    /// <summary>The handler waits until the stored calls have been compared.</summary>
    private async Task<string> CallAsync(Charge charge, CallAttempt attempt, CancellationToken cancellationToken)
    {
        _called.Enqueue(attempt.Key);
        await _mayRespond.Task.WaitAsync(cancellationToken);
        return "new receipt";
    }
}
