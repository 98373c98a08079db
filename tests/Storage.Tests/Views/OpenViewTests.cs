using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Pages;
using DEngine.Tests.Shared;

namespace DEngine.Storage.Tests.Views;

/// <summary>A view reads the same state for as long as it is open, and retains nothing after it is closed (K7).</summary>
public sealed class OpenViewTests
{
    private static readonly PageOptions Tiny = new() { PageBytes = 16 << 10, CacheBytes = 0, DeadBytesMin = 0, Floors = default, PieceBytes = 4096 };

    [Theory]
    [InlineData(4)]
    [InlineData(TreeNode.Capacity)]
    public void In_memory_each_open_view_reads_the_state_that_the_model_had_when_it_was_opened(int nodeSlots) =>
        Seeds.Check(3, random => new ViewProperty(new KeyValueStore(pieceBytes: 4096, new NodeFill(nodeSlots)), random).Check());

    [Theory]
    [InlineData(4, 0)]
    [InlineData(8, 40_000)]
    [InlineData(TreeNode.Capacity, 0)]
    public void In_pages_each_open_view_reads_the_state_that_the_model_had_when_it_was_opened(int nodeSlots, int cacheBytes) => Seeds.ForEach(3, seed =>
    {
        using var pages = new PagedDriver(Tiny with { Fill = new NodeFill(nodeSlots), CacheBytes = cacheBytes });
        var pace = new DeterministicRandom(~seed);
        new ViewProperty(pages.Store, new DeterministicRandom(seed)) { Work = Work, FinishWork = pages.FinishSave, Restart = pages.Restart }.Check();

        pages.Save();
        Assert.NotEqual(0, pages.Reads);
        Assert.Null(pages.Store.Corruption);
        Assert.Equal(pages.Store.Volume.Pages.Count, pages.PageFileCount);

        void Work()
        {
            if (!pages.IsSaving && pace.Chance(0.2)) pages.Step();
            for (long steps = pace.Next(8); steps > 0 && pages.IsSaving; steps--) pages.Step();
        }
    });

    [Fact]
    public void A_value_overwritten_before_its_page_is_written_stays_readable_in_its_view_and_leaves_the_newest_state()
    {
        using var pages = new PagedDriver(Tiny);
        Apply(pages.Store, Put("neighbour", 'n'));
        Apply(pages.Store, Put("key", 'a'));
        using StoreView view = pages.Store.Open();
        Overwrite(pages, keys: ["key"], 'b');

        Assert.DoesNotContain(pages.Store.Newest.Rows.Slabs.ToArray(), slab => slab.HasValues);
        Assert.Equal(ValueOf('a'), view.Root.Find("key"u8)!.Value.ToArray());
        Assert.Equal(ValueOf('n'), pages.Store.Newest.Find("neighbour"u8)!.Value.ToArray());
    }

    [Fact]
    public void A_view_that_retains_too_many_pages_is_revoked_and_its_pages_are_deleted()
    {
        using var pages = new PagedDriver(Tiny);
        string[] keys = [.. Enumerable.Range(0, 200).Select(key => $"k{key}")];
        Overwrite(pages, keys, 'a');
        using StoreView view = pages.Store.Open(ViewOptions.Revocable);
        Overwrite(pages, keys, 'b');
        var budget = new ViewBudget();

        budget.Enforce(pages.Store.Views, pages.Store.Newest, new ViewLimits(MemoryBytes: 1 << 20, DiskBytes: 400_000), TimeSpan.FromMinutes(1));
        pages.Save();
        Assert.True(view.TryRead(root => root.Find("k7"u8)!.Value.ToArray(), out byte[] value));
        Assert.Equal(ValueOf('a'), value);
        Assert.InRange(pages.PageFileCount, pages.Store.Volume.Pages.Count + 10, int.MaxValue);

        budget.Enforce(pages.Store.Views, pages.Store.Newest, new ViewLimits(MemoryBytes: 1 << 20, DiskBytes: 100_000), TimeSpan.FromMinutes(2));
        pages.Save();
        Assert.False(view.TryRead(root => root.Count, out _));
        Assert.Equal(pages.Store.Volume.Pages.Count, pages.PageFileCount);
    }

    private static byte[] ValueOf(char letter) => [.. Enumerable.Repeat((byte)letter, 1000)];

    private static StoreCommand.Transact Put(string key, char letter) => new(Txn.Do(Txn.Put(key, ValueOf(letter))));

    /// <summary>Overwrites the keys, and then compacts, saves and evicts.</summary>
    private static void Overwrite(PagedDriver pages, string[] keys, char letter)
    {
        foreach (string key in keys) Apply(pages.Store, Put(key, letter));
        Apply(pages.Store, Put($"last {letter}", letter));
        Apply(pages.Store, new StoreCommand.Compact(pages.Store.Newest.AppliedIndex));
        pages.Save();
        pages.Store.Tidy();
    }

    private static void Apply(PagedStore store, StoreCommand command)
    {
        store.Engine.OnSecondLevel(1);
        long index = Math.Max(1, store.Newest.AppliedIndex) + 1;
        store.Apply(new ApplyContext(index, Term: 1, TimeSpan.Zero) { Level = FeatureLevel.Third }, command.Encode().Span, new ArrayBufferWriter<byte>());
        store.Publish(index);
    }
}
