using System.Buffers;
using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Pages;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Pages;

/// <summary>Uses a store without a cache, whose keys were not written in key order. A read may be slow, so each step does only a few.</summary>
public sealed class ColdValueTests : IDisposable, IPageReads
{
    private const int Keys = 3000, ReadsPerStepMax = 8;

    private static readonly NodeId Peer = new(2);

    private readonly SimulatedDisk _disk = new();
    private readonly KeyValueStore _memory = new();
    private PagedStore _paged = null!;
    private long _index = 1;
    private long _unreadablePage = -1;
    private int _reads;

    public void Dispose() => _disk.Dispose();

    [Theory]
    [InlineData(4 << 20, Keys / 20)]
    [InlineData(64 << 10, Keys)]
    public void A_transfer_reads_in_short_steps_and_produces_the_bytes_of_a_full_snapshot(int portionBytes, int readsMax)
    {
        Fill(portionBytes);
        StateOffer offer = _paged.BeginOffer(CaptureOf(_paged, new CapturePurpose.Offer()));

        Assert.InRange(RunSteps(offer.Step), 1, readsMax);

        byte[] expected = WholeSnapshot();
        Assert.Equal(expected.Length, offer.Id.Bytes);
        Assert.Equal(expected, Read(offer, 0, expected.Length));
    }

    [Fact]
    public void Bytes_that_a_peer_has_lost_are_sent_again_and_the_most_recent_ones_cost_no_read()
    {
        Fill(64 << 10);
        StateOffer offer = _paged.BeginOffer(CaptureOf(_paged, new CapturePurpose.Offer()));
        RunSteps(offer.Step);
        byte[] expected = WholeSnapshot();
        Read(offer, 0, 2_000_000);

        _reads = 0;
        Assert.Equal(expected[1_600_000..2_000_000], Read(offer, 1_600_000, 2_000_000));
        Assert.Equal(0, _reads);
        Assert.Equal(expected[500_000..700_000], Read(offer, 500_000, 700_000));
    }

    [Fact]
    public void A_corrupted_value_among_intact_neighbors_is_never_sent()
    {
        Fill(4 << 20);
        using (var file = _disk.Open(PageName.Of(_paged.Volume.Pages[0].Number))) file.Write(5000, new byte[64]);
        StateOffer offer = _paged.BeginOffer(CaptureOf(_paged, new CapturePurpose.Offer()));

        while (offer.Step()) Assert.True(offer.Id.IsNone);

        Assert.True(offer.Id.IsNone);
        Assert.NotNull(_paged.Corruption);
    }

    [Theory]
    [InlineData(true, Keys, Keys)]
    [InlineData(false, 1, Keys / 10)]
    public void A_comparison_of_a_range_reads_in_short_steps_and_not_far_beyond_what_it_needs(bool holdsForAll, int readsMin, int readsMax)
    {
        Fill(4 << 20);
        var compare = new StoreCommand.Transact(Txn.If(Txn.Value(KeyRange.Prefix("k")).IsLessThan(holdsForAll ? "z" : "A")));
        byte[] payload = [.. new byte[SessionEnvelope.HeaderSize], .. compare.Encode().Span];
        var entry = new Entry(new LogPosition(1, _index + 1), EntryKind.Command, payload, default);
        PublishedRoot root = ((IStore)_paged).Read(0, static (root, _) => root);
        var prefetch = new ValuePrefetch(root, [entry]);

        Assert.InRange(RunSteps(() => prefetch.Step(Readers.OneByOne)), readsMin, readsMax);

        _reads = 0;
        Assert.True(new HeldValues(root.Values).TryGather(entry, () => root.Tree, prefetch.Load));
        Assert.Equal(0, _reads);
    }

    [Fact]
    public void An_unreadable_page_does_not_keep_other_pages_from_being_cleaned()
    {
        Fill(4 << 20);
        long before = _paged.Volume.DiskBytes;
        _unreadablePage = _paged.Volume.Pages[0].Number;

        // The first page becomes the emptiest, so that cleaning begins with it.
        for (int i = 1; i < Keys; i++)
        {
            if (i < Keys / 6 || i % 10 != 0) Apply(new StoreCommand.Transact(Txn.Do(Txn.Delete(KeyOf(i)))));
        }

        CompactAndSave();

        Assert.InRange(_paged.Volume.DiskBytes, 1, before / 2);
        Assert.Null(_paged.Corruption);
    }

    [Fact]
    public void A_corrupted_value_that_was_compacted_during_a_backup_is_forgotten_without_another_write()
    {
        Fill(4 << 20);
        using (var file = _disk.Open(PageName.Of(_paged.Volume.Pages[0].Number))) file.Write(500, new byte[64]);
        using SnapshotCapture backup = CaptureOf(_paged, new CapturePurpose.Backup());
        Assert.Throws<StorageDamagedException>(() => Encode(backup));
        Row corrupted = _paged.FirstLost!.Value.Record;
        for (int i = 0; i < 10; i++) Apply(new StoreCommand.Transact(Txn.Do(Txn.Put(KeyOf(i), "anew"))));
        Apply(new StoreCommand.Transact(Txn.Do(Txn.Put("last", ""))));
        CompactAndSave();
        while (_paged.WantsSave(snapshotBytes: 0)) Save();
        Assert.Null(_paged.Corruption);

        // The backup still holds the older state.
        Assert.Throws<StorageDamagedException>(() => _paged.Volume.LoadOnce(corrupted));
        if (_paged.WantsSave(snapshotBytes: 0)) Save();

        Assert.Null(_paged.Corruption);
    }

    int IPageReads.Read(long page, long offset, Span<byte> bytes)
    {
        _reads++;
        return page == _unreadablePage ? throw new IOException("Input/output error") : new DiskPageReads(_disk).Read(page, offset, bytes);
    }

    /// <returns>The total number of reads in all steps.</returns>
    private int RunSteps(Func<bool> step)
    {
        int first = _reads;
        for (bool goesOn = true; goesOn;)
        {
            int before = _reads;
            goesOn = step();
            Assert.InRange(_reads - before, 0, ReadsPerStepMax);
        }

        return _reads - first;
    }

    private byte[] Read(StateOffer offer, int start, int end)
    {
        const int ChunkBytes = 100_000;
        byte[] bytes = new byte[end - start];
        for (int at = 0; at < bytes.Length; at += ChunkBytes)
            RunSteps(() => offer.Read(Peer, start + at, bytes.AsSpan(at, Math.Min(ChunkBytes, bytes.Length - at))) == ISnapshotStorage.ReadGoesOn);
        return bytes;
    }

    private SnapshotCapture CaptureOf(IStateMachine store, CapturePurpose purpose) =>
        new(new LogPosition(1, _index), null, null, ICapturesForPurpose.Capture(store, purpose), 0, store.StateDigest, TimeSpan.Zero) { Purpose = purpose };

    private byte[] WholeSnapshot()
    {
        using SnapshotCapture capture = CaptureOf(_memory, new CapturePurpose.Backup());
        return Encode(capture);
    }

    private static byte[] Encode(SnapshotCapture capture)
    {
        var encoder = new SnapshotEncoder(capture.Last, capture.Level);
        ArrayBufferWriter<byte> output = new(), piece = new();
        encoder.Begin(output);
        for (; capture.WriteNext(piece, out SnapshotSection section); piece.ResetWrittenCount()) encoder.Write(output, section, piece.WrittenSpan);
        encoder.End(output);
        return output.WrittenSpan.ToArray();
    }

    private void Fill(int portionBytes)
    {
        var options = new PageOptions { PageBytes = 512 << 10, CacheBytes = 0, Floors = default, DeadBytesMin = 0, PortionBytes = portionBytes };
        _paged = new PagedStore(new PageFiles(_disk, this, options));
        for (int i = 0; i < Keys; i++)
        {
            Apply(new StoreCommand.Transact(Txn.Do(Txn.Put(KeyOf(i), $"v{i}".PadRight(1000, '-')))));

            // The older versions are sent in order of key, and the newer ones as history.
            if (i == Keys * 2 / 3) Apply(new StoreCommand.Compact(_index));
        }

        Save();
        Assert.Null(_paged.Corruption);
    }

    private static string KeyOf(int written) => $"k{written * 1237 % Keys:0000}";

    private void CompactAndSave()
    {
        do Apply(new StoreCommand.Compact(_index));
        while (((IStore)_paged).Engine.HasChangesToDrop && _index < 3 * Keys);
        Save();
    }

    private void Save()
    {
        using IPageWriting save = _paged.BeginSave(snapshotBytes: 0);
        while (save.Step(isSpaceLow: false)) { }
        _paged.Tidy();
    }

    private void Apply(StoreCommand command)
    {
        var context = new ApplyContext(++_index, Term: 1, TimeSpan.FromMilliseconds(_index)) { Level = FeatureLevel.Third };
        foreach (IStateMachine store in (IStateMachine[])[_memory, _paged])
        {
            ((IStore)store).Engine.OnSecondLevel(1);
            store.Apply(context, command.Encode().Span, new ArrayBufferWriter<byte>());
            store.Publish(_index);
        }
    }
}
