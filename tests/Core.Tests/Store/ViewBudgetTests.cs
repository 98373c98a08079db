using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;
using static DEngine.Txn;

namespace DEngine.Core.Tests.StateMachine.Store;

/// <summary>
/// A view keeps one state of the store in memory for a reader. Views that retain too much are revoked, so that slow readers cannot exhaust a
/// node's memory, and cheap views are left alone. The store has about a megabyte of data.
/// </summary>
public sealed class ViewBudgetTests
{
    private const int Keys = 1000, DataBytes = Keys * 1000;

    private readonly StoreDriver _driver = new(TreeNode.Capacity);
    private readonly ViewBudget _budget = new();
    private TimeSpan _now = TimeSpan.FromHours(1);

    public ViewBudgetTests() => Overwrite(Keys);

    private IStore Store => _driver.Store;

    [Fact]
    public void Beyond_the_limit_the_oldest_views_are_revoked_even_while_the_clock_stands_still()
    {
        const int Limit = DataBytes * 5 / 2;
        using StoreView backup = Store.Open();
        List<StoreView> views = [];
        for (int round = 0; round < 5; round++)
        {
            views.Add(Store.Open(ViewOptions.Revocable));
            Overwrite(Keys);
            Enforce(Limit);
            Assert.InRange(_budget.RetainedBytes, DataBytes * 9 / 10, Limit);
        }

        Assert.Equal([false, false, false, true, true], views.Select(CanRead));
        Assert.Equal((3, Keys + 1), (_budget.Revocations, backup.Root.Count));
    }

    [Fact]
    public void Views_of_one_state_are_charged_once()
    {
        StoreView[] views = [.. Enumerable.Range(0, 20).Select(_ => Store.Open(ViewOptions.Revocable))];
        Overwrite(Keys);
        Enforce(DataBytes * 3 / 2);
        Assert.All(views, view => Assert.True(CanRead(view)));

        foreach (StoreView view in views) view.Dispose();
        Enforce(DataBytes * 3 / 2);
        Assert.Equal((0, 0), (_budget.RetainedBytes, _budget.Revocations));
    }

    [Fact]
    public void A_view_is_not_charged_for_what_is_written_and_overwritten_after_it()
    {
        using StoreView view = Store.Open(ViewOptions.Revocable);
        for (int round = 0; round < 200; round++)
        {
            Overwrite(keys: 20);
            Enforce(DataBytes / 3);
        }

        Assert.True(CanRead(view));
    }

    [Fact]
    public void Large_values_that_come_and_go_after_a_view_are_freed_or_charged()
    {
        // Many slabs, so that the table has space for more without a copy.
        Overwrite(20 * Keys);
        using StoreView view = Store.Open(ViewOptions.Revocable);
        WeakReference[] values = [.. Enumerable.Range(0, 8).Select(PutLarge)];
        _driver.Do(Delete(KeyRange.Prefix("large")));
        Overwrite(keys: 0);

        Enforce(long.MaxValue / 2);
        GC.Collect();

        Assert.InRange(values.Count(value => value.IsAlive) * (long)DataBytes, 0, _budget.RetainedBytes);

        WeakReference PutLarge(int number)
        {
            _driver.Do(Put($"large{number}", new byte[DataBytes]));
            return new WeakReference(Store.Newest.Changes[^1].Record.Slab);
        }
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, true)]
    public void A_view_is_charged_only_for_the_files_that_it_keeps(int revisionsYounger, bool isKept)
    {
        using StoreView view = Store.Open(ViewOptions.Revocable);

        _ = Store.Views.Retire(2 * ViewLimits.DiskBytesDefault, oldestRevision: _driver.Index + revisionsYounger);
        Enforce(DataBytes);

        Assert.Equal(isKept, CanRead(view));
    }

    [Fact]
    public void A_view_of_a_state_that_a_snapshot_has_replaced_is_charged_for_all_of_it()
    {
        using StoreView view = Store.Open(ViewOptions.Revocable);
        Enforce(DataBytes / 2);
        Assert.True(CanRead(view));
        IStateRestore restore = _driver.Store.BeginRestore();
        using (IStateCapture capture = _driver.Store.Capture()) StoreDriver.PiecesOf(capture).ForEach(piece => restore.Read(piece));
        _driver.Store.Restore(restore, _driver.Index);

        _now += TimeSpan.FromSeconds(1);
        Enforce(DataBytes / 2);

        Assert.False(CanRead(view));
    }

    [Fact]
    public void A_view_that_nobody_reads_is_revoked_and_one_that_is_read_slowly_is_not()
    {
        using StoreView idle = Store.Open(ViewOptions.Revocable), slow = Store.Open(ViewOptions.Revocable);
        for (int round = 0; round < 5; round++)
        {
            Enforce(DataBytes);
            Assert.Equal(round >= 2, idle.IsReleased);
            Assert.True(CanRead(slow));
            _now += ViewBudget.IdleTimeMax * 0.6;
        }
    }

    [Fact]
    public void The_reader_of_a_revoked_view_continues_from_history_until_that_is_compacted()
    {
        long revision = _driver.Do(Put("key", "then")).Index;
        var reader = new RevisionView(() => Store.Open(ViewOptions.Revocable), revision);
        Assert.Equal((StoreStatus.Ok, "then"), Read());
        _driver.Do(Put("key", "now"));

        Store.Views.ListRevocable().Single().Dispose();
        Assert.Equal((StoreStatus.Ok, "then"), Read());
        Overwrite(Keys);
        Assert.Equal((StoreStatus.Ok, "then"), Read());
        Enforce(DataBytes / 2);
        Assert.Equal((StoreStatus.Compacted, null), Read());
        Assert.False(Store.Views.HasRevocable);

        (StoreStatus, string?) Read() => (reader.TryRead(ValueIn, out string value), value);

        string ValueIn(PublishedRoot root) =>
            QueryReader.Execute(root, new StoreQuery.Ranges([new("key", new() { Revision = revision })])).Pages[0].Entries[0].ValueText;
    }

    private static bool CanRead(StoreView view) => view.TryRead(root => root.Count, out _);

    private void Enforce(long memoryBytes) => _budget.Enforce(Store.Views, Store.Newest, new ViewLimits(memoryBytes, ViewLimits.DiskBytesDefault), _now);

    private void Overwrite(int keys)
    {
        foreach (int[] batch in Enumerable.Range(0, keys).Chunk(100)) _driver.Do(batch.Select(key => Put($"k{key}", new byte[DataBytes / Keys])));
        _driver.Apply(new StoreCommand.Compact(_driver.Do(Put("last", "")).Index));
    }
}
