using DEngine.Core.Persistence;
using DEngine.Protocol.Messages;
using DEngine.Testing;

namespace DEngine.Storage.Tests;

public sealed class MemoryLogTests : IDisposable
{
    private readonly MemoryLog _log = new();

    [Fact]
    public void A_memory_log_is_new_until_something_is_written()
    {
        _log.Write(new PersistBatch { Committed = 3 });
        Assert.True(_log.Open(_ => { }).IsNew);
        _log.Write(new PersistBatch { Recovery = RecoveryReason.Damaged });
        LogRecovery found = _log.Open(_ => { });
        Assert.Equal((false, RecoveryReason.Damaged), (found.IsNew, found.Recovery));
    }

    [Theory]
    [InlineData(1, "1 2 3")]
    [InlineData(2, "2 3")]
    [InlineData(4, "")]
    [InlineData(9, "")]
    public void A_drop_removes_the_entries_before_its_index_and_is_not_undone_by_a_lower_one(long before, string left)
    {
        Write(null, 1, 2, 3);
        _log.Write(new PersistBatch { DropBefore = before });
        _log.DropBefore(1);
        Assert.Equal((left, before), Read());
    }

    [Fact]
    public void An_empty_log_continues_after_a_drop()
    {
        _log.DropBefore(5);
        Write(null, 5);
        Assert.Equal(("5", 5), Read());
    }

    [Fact]
    public void Entries_that_are_written_again_no_longer_count_as_dropped()
    {
        Write(null, 1, 2, 3, 4);
        _log.DropBefore(4);
        Write(2, 2, 3);
        Assert.Equal(("2 3", 2), Read());
        _log.DropBefore(3);
        Assert.Equal(("3", 3), Read());
    }

    [Fact]
    public void A_log_that_restarts_after_a_snapshot_reports_the_earlier_entries_as_dropped()
    {
        Write(null, 1, 2);
        _log.Write(new PersistBatch { TruncateFrom = 1, RestartsAfter = 6 });
        Assert.Equal(("", 7), Read());
        Write(null, 9, 10);
        Assert.Equal(("9 10", 9), Read());
    }

    public void Dispose() => _log.Dispose();

    private void Write(long? cut, params long[] indexes)
    {
        PersistBatch batch = LogHarness.Batch([.. indexes.Select(index => StorageUnderTest.MakeEntry(1, index))]);
        batch.TruncateFrom = cut;
        _log.Write(batch);
    }

    private (string Indexes, long DroppedBefore) Read()
    {
        List<long> indexes = [];
        LogRecovery found = _log.Open(entry => indexes.Add(entry.Index));
        return (string.Join(' ', indexes), found.DroppedBefore);
    }
}
