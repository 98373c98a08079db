namespace DEngine.Hosting.Tests.Store;

public sealed class RevertTests(CoordinationNode node) : IClassFixture<CoordinationNode>
{
    private IKeyValueClient Store => node.Store;

    [Fact]
    public async Task A_revert_puts_back_what_was_changed_leaves_leases_and_neighbours_alone_and_can_be_undone()
    {
        KeyRange keys = KeyRange.Prefix("r/");
        PutOptions leased = new() { Lease = (await Store.GrantLeaseAsync(TimeSpan.FromHours(1))).Id };
        byte[] binary = [.. "r/"u8, 0xFF, 0];
        long then = (await Store.CommitAsync(Txn.Do(
            Txn.Put("r/gone", "1"), Txn.Put("r/other", "1"), Txn.Put("r/same", "1"), Txn.Put(binary, ""), Txn.Put("r/locked-since", "1"),
            Txn.Put("r/was-lock", "1", leased), Txn.Put("r/was-lock-gone", "1", leased), Txn.Put("r0", "1")))).Revision;
        await Store.CommitAsync(Txn.Do(
            Txn.Delete("r/gone"), Txn.Put("r/other", "2"), Txn.Put("r/same", "1"), Txn.Delete(binary), Txn.Put("r/locked-since", "2", leased),
            Txn.Put("r/was-lock", "2"), Txn.Delete("r/was-lock-gone"), Txn.Put("r/new", "2"), Txn.Put("r/new-lock", "2", leased), Txn.Put("r0", "2")));
        string mistaken = await DescribeAsync(keys);

        using RevertPlan plan = await Store.PlanRevertAsync(keys, then);
        Assert.Equal(
        [
            "Restore r/gone", "Leased r/locked-since", "Delete r/new", "Leased r/new-lock",
            "Replace r/other", "Leased r/was-lock", "Leased r/was-lock-gone", "Restore r/\uFFFD\0",
        ],
            plan.ReadChanges().Select(change => $"{change.Action} {change.KeyText}"));
        Assert.Equal((mistaken, 4, true), (await DescribeAsync(keys), plan.Count, plan.IsAtomic));
        RevertResult result = await plan.ApplyAsync();

        Assert.Equal((4, 0), (result.Reverted, result.Conflicts));
        Assert.Equal("r/gone=1 r/locked-since=2 r/new-lock=2 r/other=1 r/same=1 r/was-lock=2 r/\uFFFD\0= r0=2",
            await DescribeAsync(KeyRange.Between("r/", "r1")));
        Assert.Equal(result.Revision, (await Store.GetAsync(binary))?.Revision);
        using RevertPlan undo = await Store.PlanRevertAsync(keys, plan.UndoRevision);
        await undo.ApplyAsync();
        Assert.Equal(mistaken, await DescribeAsync(keys));
    }

    [Fact]
    public async Task ReadUndoneAsync_lists_the_reverted_keys_that_another_writer_has_changed_since()
    {
        long then =
            (await Store.CommitAsync(Txn.Do(Txn.Put("u/busy", "1"), Txn.Put("u/collected", "1"), Txn.Put("u/other", "1"), Txn.Put("u/stays", "1")))).Revision;
        await Store.DeleteRangeAsync(KeyRange.Prefix("u/"));
        await Store.CommitAsync(Txn.Do(Txn.Put("u/new", "2"), Txn.Put("u/z", "2")));
        using RevertPlan plan = await Store.PlanRevertAsync(KeyRange.Prefix("u/"), then);
        await Store.PutAsync("u/busy", "3");
        await plan.ApplyAsync();
        Assert.Empty(await plan.ReadUndoneAsync().ToArrayAsync());

        await Store.CommitAsync(
            Txn.Do(Txn.Delete("u/collected"), Txn.Put("u/new", "2"), Txn.Put("u/other", "4"), Txn.Put("u/stays", "1"), Txn.Put("u/unseen", "4")));
        Assert.Equal(["u/collected", "u/new", "u/other"], await plan.ReadUndoneAsync().Select(change => change.KeyText).ToArrayAsync());
    }

    [Fact]
    public async Task A_key_that_changes_after_the_plan_is_left_alone_and_reported()
    {
        long then = (await Store.CommitAsync(Txn.Do(Txn.Put("c/gone", "1"), Txn.Put("c/other", "1"), Txn.Put("c/quiet", "1")))).Revision;
        await Store.CommitAsync(Txn.Do(Txn.Delete("c/gone"), Txn.Put("c/new", "2"), Txn.Put("c/other", "2"), Txn.Put("c/quiet", "2")));
        using RevertPlan plan = await Store.PlanRevertAsync(KeyRange.Prefix("c/"), then);
        await Store.CommitAsync(Txn.Do(Txn.Put("c/gone", "3"), Txn.Put("c/new", "3"), Txn.Put("c/other", "3"), Txn.Put("c/unseen", "3")));

        List<string> conflicts = [];
        RevertResult result = await plan.ApplyAsync(change => conflicts.Add(change.KeyText));

        Assert.Equal((1, 3, "c/gone c/new c/other"), (result.Reverted, result.Conflicts, string.Join(' ', conflicts)));
        Assert.Equal("c/gone=3 c/new=3 c/other=3 c/quiet=1 c/unseen=3", await DescribeAsync(KeyRange.Prefix("c/")));
    }

    [Fact]
    public async Task The_largest_values_come_back_although_history_is_compacted_after_the_plan()
    {
        KeyRange keys = KeyRange.Prefix("large/");
        for (int i = 0; i < 8; i++) await Store.PutAsync($"large/{i}".PadRight(4096, '.'), new string((char)('a' + i), i % 2 == 0 ? 1536 << 10 : 400 << 10));
        string before = await DescribeAsync(keys);
        long then = (await Store.DeleteRangeAsync(keys)).Revision - 1;
        using RevertPlan plan = await Store.PlanRevertAsync(keys, then);

        await node.CompactAsync();
        await Assert.ThrowsAsync<RevisionCompactedException>(() => Store.PlanRevertAsync(keys, then));

        Assert.Equal((false, 8, 8), (plan.IsAtomic, plan.ReadChanges().Count(), (await plan.ApplyAsync()).Reverted));
        Assert.True(before == await DescribeAsync(keys));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Lost_responses_neither_lose_a_key_nor_count_the_reverts_own_writes_as_conflicts(bool isApplied)
    {
        string prefix = $"lost-{isApplied}/";
        long then = await PutManyAsync(prefix, 300);
        await Store.CommitAsync(Txn.Do(Txn.Delete(KeyRange.Prefix($"{prefix}1")), Txn.Delete(KeyRange.Prefix($"{prefix}2")), Txn.Put($"{prefix}0-new", "x")));
        var client = new MeddlingClient(Store);
        using RevertPlan plan = await client.PlanRevertAsync(KeyRange.Prefix(prefix), then);
        await Store.PutAsync($"{prefix}100", "newer");
        int commits = 0;
        client.Commit = async (transaction, consistency, cancellationToken) =>
        {
            bool isLost = commits++ % 2 == 0;
            TxnResult? result = isApplied || !isLost ? await Store.CommitAsync(transaction, consistency, cancellationToken) : null;
            return isLost ? throw new UnknownOutcomeException("lost") : result!;
        };

        RevertResult result = await plan.ApplyAsync();

        Assert.Equal((200, 1), (result.Reverted, result.Conflicts));
        Assert.Equal(299, await Store.ScanAllAsync(KeyRange.Prefix(prefix)).CountAsync(entry => entry.ValueText == "old"));
    }

    [Fact]
    public async Task An_interrupted_revert_reports_its_progress_and_resumes_from_there()
    {
        long then = await PutManyAsync("off/", 400);
        await Store.DeleteRangeAsync(KeyRange.Prefix("off/"));
        var client = new MeddlingClient(Store);
        using RevertPlan plan = await client.PlanRevertAsync(KeyRange.Prefix("off/"), then);
        int commits = 0;
        client.Commit = async (transaction, consistency, cancellationToken) =>
        {
            if (++commits == 2) throw new StorageFullException("full");
            TxnResult result = await Store.CommitAsync(transaction, consistency, cancellationToken);
            return commits == 3 ? throw new OperationCanceledException() : result;
        };

        await Assert.ThrowsAsync<StorageFullException>(() => plan.ApplyAsync());
        Assert.Equal((await CountAsync(), 0), (plan.Progress.Reverted, plan.KeysInDoubt));
        await Assert.ThrowsAsync<OperationCanceledException>(() => plan.ApplyAsync());
        Assert.Equal(await CountAsync(), plan.Progress.Reverted + plan.KeysInDoubt);
        RevertResult result = await plan.ApplyAsync();

        Assert.Equal((400, 0, 400), (result.Reverted, result.Conflicts, await CountAsync()));

        ValueTask<int> CountAsync() => Store.ScanAllAsync(KeyRange.Prefix("off/")).CountAsync();
    }

    private async Task<long> PutManyAsync(string prefix, int count)
    {
        long revision = 0;
        foreach (int[] some in Enumerable.Range(0, count).Chunk(100))
            revision = (await Store.CommitAsync(Txn.Do(some.Select(i => Txn.Put($"{prefix}{i:D3}", "old"))))).Revision;
        return revision;
    }

    private async Task<string> DescribeAsync(KeyRange keys) =>
        string.Join(' ', await Store.ScanAllAsync(keys).Select(entry => $"{entry.KeyText}={entry.ValueText}").ToArrayAsync());
}
