using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Pages;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Pages;

/// <summary>
/// Compares a paged store that has tiny pages and almost no cache with the in-memory store. It uses more and longer keys than the simulator.
/// </summary>
public sealed class PagedStoreComparisonTests : IDisposable
{
    private const int Keys = 600;

    private static readonly PageOptions Tiny = new() { PageBytes = 8192, CacheBytes = 2000, DeadBytesMin = 4096, Floors = default };

    private readonly SimulatedDisk _disk = new();
    private readonly KeyValueStore _memory = new();
    private PageFiles _files;
    private PagedStore _paged;
    private DeterministicRandom _random = new(1);
    private long _index = 1;

    public PagedStoreComparisonTests() => _paged = new PagedStore(_files = new PageFiles(_disk, new DiskPageReads(_disk), Tiny));

    public void Dispose() => _disk.Dispose();

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Both_stores_give_the_same_replies_and_snapshots_through_cleaning_and_restarts_and_an_old_capture_is_unchanged(ulong seed)
    {
        _random = new DeterministicRandom(seed);
        for (int round = 1; round <= 12; round++)
        {
            (IStateCapture old, List<string> expected) = (_paged.Capture(), Drain(_memory.Capture()));
            for (int i = 1; i <= 400; i++)
            {
                Apply(NextCommand(shrinks: round % 4 == 0));
                if (i % 50 == 0) Save();
            }

            Assert.Equal(expected, Drain(old));
            if (round % 3 == 0) Restart();
            Assert.Equal(Drain(_memory.Capture()), Drain(_paged.Capture()));
            _paged.Engine.Keys.Validate();
        }
    }

    [Fact]
    public void A_key_that_a_transaction_deletes_twice_frees_its_quota_once()
    {
        Fill();
        Apply(new StoreCommand.Maintain(0, _paged.Engine.Keys.LiveBytes));

        StoreReply reply = Apply(new StoreCommand.Transact(Txn.Do(Txn.Delete(KeyOf(1)), Txn.Delete(KeyOf(1)), Txn.Put("new", new byte[150]))));

        Assert.Equal(StoreStatus.QuotaExceeded, reply.Status);
    }

    [Fact]
    public void Random_overwrites_keep_the_pages_below_twice_the_size_of_the_data()
    {
        Fill();
        long filled = _paged.DiskBytes;

        for (int i = 1; i <= 10 * Keys; i++)
        {
            Put((int)_random.Next(Keys));
            if (i % 60 == 0) CompactAndSave();
        }

        Assert.InRange(_paged.DiskBytes, filled, 2 * filled);
        Assert.InRange(_paged.Volume.Pages.Count, 1, 4 * filled / Tiny.PageBytes);
    }

    [Fact]
    public void A_page_whose_summary_is_destroyed_is_written_again_from_the_index()
    {
        Fill();
        Put(1);
        Save();
        Page page = _paged.Volume.Pages[0];
        using (var file = _disk.Open(PageName.Of(page.Number))) file.Write(page.Head.SummaryOffset, new byte[100]);

        for (var scrub = new PageScrub(_files, _paged); !scrub.Step(1000).EndsPass;) Assert.Null(_paged.Corruption);
        Assert.True(_paged.WantsSave(0));
        Restart();

        Assert.Equal(Drain(_memory.Capture()), Drain(_paged.Capture()));
    }

    /// <summary>Some keys are long enough that their length takes two bytes.</summary>
    private static string KeyOf(long number) => $"k{number:000}".PadRight(number % 50 == 7 ? 1100 : number % 10 == 3 ? 200 : 4, '-');

    private static List<string> Drain(IStateCapture capture)
    {
        using (capture)
        {
            List<string> pieces = [];
            for (var piece = new ArrayBufferWriter<byte>(); capture.WriteNext(piece); piece.ResetWrittenCount())
                pieces.Add(Convert.ToBase64String(piece.WrittenSpan));
            return pieces;
        }
    }

    private void Fill()
    {
        for (int key = 0; key < Keys; key++) Put(key);
        Save();
        Apply(new StoreCommand.Transact(Txn.Do(Txn.Put("last", ""))));
        CompactAndSave();
    }

    private void Put(int key) => Apply(new StoreCommand.Transact(Txn.Do(Txn.Put(KeyOf(key), ValueOf(100)))));

    private void CompactAndSave()
    {
        Apply(new StoreCommand.Compact(_index));
        Save();
    }

    private Manifest Save()
    {
        using IPageWriting save = _paged.BeginSave(snapshotBytes: 0);
        while (save.Step(isSpaceLow: false)) _files.Sweep();
        _files.Sweep();
        _paged.Tidy();
        var manifest = new Manifest();
        foreach (byte[] piece in save.Manifest()) manifest.Add(piece);
        return manifest;
    }

    private void Restart()
    {
        Manifest manifest = Save();
        List<string> pieces = Drain(new StoreCapture(_paged.Newest, Tiny.PieceBytes, isCheckpoint: true));
        _files = new PageFiles(_disk, new DiskPageReads(_disk), Tiny);
        _files.Open();
        _paged = new PagedStore(_files) { Loading = manifest };
        IStateRestore restore = _paged.BeginRestore();
        foreach (string piece in pieces) restore.Read(Convert.FromBase64String(piece));
        _paged.Restore(restore, _index);
    }

    private StoreReply Apply(StoreCommand command)
    {
        var context = new ApplyContext(++_index, Term: 1, TimeSpan.FromMilliseconds(20 * _index)) { Level = FeatureLevel.Third };
        byte[] reply = ApplyTo(_memory);
        Assert.Equal(reply, ApplyTo(_paged));
        Assert.Equal(_memory.StateDigest, _paged.StateDigest);
        return StoreReply.TryRead(reply)!;

        byte[] ApplyTo(IStateMachine store)
        {
            var output = new ArrayBufferWriter<byte>();
            ((IStore)store).Engine.OnSecondLevel(1);
            store.Apply(context, command.Encode().Span, output);
            store.Publish(_index);
            return output.WrittenSpan.ToArray();
        }
    }

    private StoreCommand NextCommand(bool shrinks)
    {
        long key = _random.Next(Keys);
        return _random.Next(20) switch
        {
            0 => new StoreCommand.Maintain(Math.Max(0, _index - _random.Next(100)), 0),
            1 => new StoreCommand.Transact(Txn.Do(Txn.Put(KeyOf(key), "", new PutOptions { KeepValue = true }))),
            2 => new StoreCommand.Transact(Txn.If(Txn.Value(KeyOf(key)).IsLessThan(ValueOf(1))).Then(Txn.Delete(KeyOf(key)))),
            3 => new StoreCommand.Transact(Txn.Do(Txn.Put(KeyOf(key), ValueOf(40), new PutOptions { TimeToLive = TimeSpan.FromSeconds(5) }))),
            < 10 when shrinks => new StoreCommand.Transact(Txn.Do(Txn.Delete(KeyRange.Between(KeyOf(key), KeyOf(key + 5))))),
            _ => new StoreCommand.Transact(Txn.Do(Txn.Put(KeyOf(key), ValueOf(_random.Next(100))))),
        };
    }

    private byte[] ValueOf(long length) => [.. Enumerable.Repeat((byte)_random.Next(256), (int)length)];
}
