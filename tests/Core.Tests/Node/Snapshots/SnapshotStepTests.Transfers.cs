using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Snapshots.Work;

/// <content>Snapshots that are sent and received.</content>
public sealed partial class SnapshotStepTests
{
    [Fact]
    public void A_read_gives_as_many_bytes_as_the_storage_has()
    {
        _storage.OnRead = _ => 2;
        var read = Assert.IsType<SnapshotResult.BytesRead>(Do(Read(40, 10)));
        Assert.Equal([9, 9], read.Bytes.Span.ToArray());
        Assert.Equal((Read(40, 10), "read 10 at 40"), (read.Request, _storage.TakeCalls()));
    }

    [Fact]
    public void A_snapshot_in_memory_is_read_without_the_storage()
    {
        var read = Assert.IsType<SnapshotResult.BytesRead>(Do(Read(1, 2) with { InMemory = new byte[] { 1, 2, 3, 4 } }));
        Assert.Equal([2, 3], read.Bytes.Span.ToArray());
        Assert.Empty(_storage.TakeCalls());
    }

    [Fact]
    public void The_first_read_of_a_resumed_transfer_verifies_the_snapshot_again_and_progress_requests_cost_nothing()
    {
        Assert.Empty(CallsFor(Read(0, 0)) + CallsFor(Read(0, 0)));
        Assert.Equal("read 10 at 40", CallsFor(Read(40, 10) with { Peer = new NodeId(3) }));
        Assert.Equal("read 0 at 0, read 10 at 40", CallsFor(Read(40, 10)));
        Assert.Empty(CallsFor(Read(50, 0)));
        Assert.Equal("read 10 at 50", CallsFor(Read(50, 10)));
    }

    [Fact]
    public void A_transfer_from_the_beginning_is_checked_once()
    {
        Do(Read(0, 0));
        Assert.Equal("read 10 at 0", CallsFor(Read(0, 10)));
        Assert.Equal("read 10 at 10", CallsFor(Read(10, 10)));
    }

    [Fact]
    public void An_unfinished_read_continues_before_the_next_request()
    {
        int calls = 0;
        _storage.OnRead = length => ++calls < 3 ? ISnapshotStorage.ReadGoesOn : length;
        _work.Add(Read(40, 10));
        _work.Add(new SnapshotRequest.MakeRoom());
        Assert.Equal(["ReadGoesOn", "ReadGoesOn", "BytesRead"], Run().Select(result => result.GetType().Name));
        Assert.Equal("read 10 at 40, read 10 at 40, read 10 at 40, make room", _storage.TakeCalls());
    }

    /// <summary>The pool gives a thread the array that the thread returned last.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_read_without_bytes_releases_its_memory(bool isCorrupted)
    {
        SnapshotBytes before = SnapshotBytes.Rent(10);
        Span<byte> memory = before.Span;
        before.Release();
        _storage.OnRead = _ => isCorrupted ? throw new StorageDamagedException("It is damaged.") : ISnapshotStorage.ReadGoesOn;
        _work.Add(Read(40, 10));
        Assert.Equal<SnapshotResult>(isCorrupted ? new SnapshotResult.Damaged(Read(40, 10), "It is damaged.") : new SnapshotResult.ReadGoesOn(), _work.Step());
        Assert.True(memory.Overlaps(SnapshotBytes.Rent(10).Span));
    }

    /// <summary>The storage has 40 bytes already.</summary>
    [Theory]
    [InlineData(39, 10, null, "")]
    [InlineData(40, 10, 50L, ", receive 10")]
    [InlineData(40, 59, 99L, ", receive 59")]
    [InlineData(41, 10, 40L, "")]
    [InlineData(0, 0, 40L, "")]
    [InlineData(40, 0, 40L, "")]
    public void Only_bytes_that_follow_are_written_and_all_are_released(long offset, int length, long? next, string written)
    {
        _storage.ReceivedBefore = 40;
        SnapshotRequest.Store store = Store(Sent, offset, length);
        Assert.Equal(next is null ? null : new SnapshotResult.Stored(Sent, next.Value), Do(store));
        Assert.Equal(("retain 2, expect 20" + written, 0), (_storage.TakeCalls(), store.Bytes.Length));
    }

    [Fact]
    public void A_transfer_with_no_space_for_its_bytes_keeps_what_it_has()
    {
        Do(Store(Sent, 0, 40));
        _storage.FullAt = "receive";
        Assert.Equal(new SnapshotResult.Stored(Sent, 40) { IsFull = true }, Do(Store(Sent, 40, 10)));
        Assert.Equal("receive 10, make room", _storage.TakeCalls());
    }

    [Fact]
    public void A_transfer_with_no_space_to_begin_has_nothing_and_ends_the_previous_one()
    {
        Do(Store(Sent, 0, 40));
        _storage.FullAt = "expect";
        Assert.Equal(new SnapshotResult.Stored(Other, 0) { IsFull = true }, Do(Store(Other, 0, 10)));
        _storage.FullAt = null;
        Assert.Equal(new SnapshotResult.Stored(Sent, 0), Do(Store(Sent, 40, 10)));
    }

    [Fact]
    public void A_received_snapshot_whose_final_check_hits_a_full_disk_is_checked_again_at_the_next_progress_request()
    {
        _storage.FullAt = "check";
        Assert.Equal(new SnapshotResult.Stored(Sent, 100) { IsFull = true }, Do(Store(Sent, 0, 100)));
        Assert.Equal(0, _machine.OpenCopies);
        _storage.FullAt = null;
        Assert.IsType<SnapshotResult.Received>(Do(Store(Sent, 100, 0)));
        Assert.Equal(("check", 1), (_storage.TakeCalls(), _machine.OpenCopies));
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void An_invalid_snapshot_is_released_and_received_again_from_the_start(bool lacksData, bool mayLackData)
    {
        _storage.Check = restore =>
        {
            if (lacksData) Record.Exception(() => restore.Read(SnapshotSection.Omitted, []));
            restore.Refuse("useless");
            return SnapshotCheck.Wrong;
        };
        SnapshotResult expected = lacksData && !mayLackData ? new SnapshotResult.NotAgreed(Sent) : new SnapshotResult.Stored(Sent, 0) { Problem = "useless" };
        Assert.Equal(expected, Do(Store(Sent, 0, 100) with { MayLackData = mayLackData }));
        Assert.Equal(0, _machine.OpenCopies);
        Assert.Equal("retain 2, expect 20, receive 10", CallsFor(Store(Sent, 0, 10)));
    }

    [Fact]
    public void A_received_snapshot_is_not_received_again_unless_it_is_removed()
    {
        Assert.IsType<SnapshotResult.Received>(Do(Store(Sent, 0, 100)));
        Assert.Equal("remove 30", CallsFor(new SnapshotRequest.Remove(Other)));
        Assert.Equal(new SnapshotResult.Stored(Sent, 100), Do(Store(Sent, 0, 10)));
        Assert.Empty(_storage.TakeCalls());
        Assert.Equal("remove 20", CallsFor(new SnapshotRequest.Remove(Sent)));
        Assert.Equal("retain 2, expect 20, receive 10", CallsFor(Store(Sent, 0, 10)));
    }

    [Fact]
    public void Each_undecided_snapshot_is_kept_in_addition_to_the_others_and_no_space_is_freed_meanwhile()
    {
        Do(Store(Sent, 0, 100));
        Assert.Equal("retain 3, expect 30, receive 100, check", CallsFor(Store(Other, 0, 100)));
        Assert.Equal($"retain 4, {WholeSave}, retain 4, drop parts before 1", CallsFor(Save()));
        Assert.Equal("keep 20, retain 3", CallsFor(new SnapshotRequest.Keep(Sent)));
        Assert.Empty(CallsFor(new SnapshotRequest.MakeRoom()));
        Assert.Equal("keep 30, retain 2", CallsFor(new SnapshotRequest.Keep(Other)));
        Assert.Equal("make room", CallsFor(new SnapshotRequest.MakeRoom()));
    }

    [Theory]
    [InlineData(20, "receive 10")]
    [InlineData(21, "retain 2, expect 20")]
    public void A_transfer_has_to_begin_again_once_the_node_has_saved_a_newer_state(long saved, string calls)
    {
        Do(Store(Sent, 0, 40));
        while (_driver.Applier.AppliedIndex < saved) _driver.Apply(EntryKind.Noop, []);
        Do(Save());
        Assert.Equal(calls, CallsFor(Store(Sent, 40, 10)));
    }

    private static SnapshotRequest.Read Read(long offset, int length) => new(new NodeId(2), 1, Sent, offset, length);
}
