using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Persistence;

public sealed class LogWorkTests : IDisposable
{
    private static readonly TimeSpan Retry = TimeSpan.FromMilliseconds(250);

    private readonly FreeSpaceLog _log = new();
    private TimeSpan _now = TimeSpan.FromSeconds(1);

    [Fact]
    public void Queued_batches_share_one_sync_and_the_last_ticket()
    {
        LogWork work = Begin();
        for (int i = 1; i <= 3; i++) work.Add(Entries(i, first: i, count: 1));
        Assert.Equal(new LogStep(3, Synced: true, Refused: false), work.Step(_now));
        Assert.Equal(["1..1", "2..2", "3..3", "sync"], _log.Calls);
        Assert.False(work.IsDue(_now));
    }

    /// <summary>A node that rejects commands for lack of space writes nothing, so it would otherwise never learn of the change.</summary>
    [Fact]
    public void Space_that_others_free_or_use_is_detected_without_a_write()
    {
        LogWork work = Begin(margin: 100);
        work.Add(Entries(1, first: 1, count: 1));
        work.Step(_now);
        foreach (long freeSpace in new[] { 5000L, 800L, 9000L })
        {
            _log.FreeSpace = freeSpace;
            _now = work.NextAt!.Value;
            work.Step(_now);
            Assert.Equal(freeSpace, work.FreeBytes);
        }

        Assert.True(work.NextAt - _now >= Retry);
    }

    /// <summary>The space that the snapshot has used comes out of the space that is reserved for it.</summary>
    [Fact]
    public void A_snapshot_in_progress_does_not_make_the_log_full()
    {
        _log.FreeSpace = 150;
        LogWork work = Begin(margin: 10);
        work.Add(new PersistBatch { Ticket = 1, HardState = new HardState(1, default), LeavesFree = 100, FullBelow = 100, IsBesideSnapshot = true });
        work.Step(_now);
        _log.FreeSpace = 60;
        work.Step(_now += Retry * 10);
        Assert.False(work.IsFull);
        _log.FreeSpace = 5000;
        work.Step(_now += Retry * 10);
        Assert.Equal(5000, work.FreeBytes);
    }

    [Theory]
    [InlineData(true, 5000)]
    [InlineData(false, 1000)]
    public void Free_space_is_measured_after_the_configured_number_of_bytes_unless_a_snapshot_is_being_written(bool isDuringSnapshot, long expected)
    {
        var freeSpace = new LogFreeSpace(_log, new LogWorkOptions { RoomLookBytes = 100 });
        _log.FreeSpace = 5000;
        freeSpace.Measure();
        freeSpace.OnAdded(new PersistBatch { IsBesideSnapshot = isDuringSnapshot });
        freeSpace.OnWritten(100);
        _log.FreeSpace = 1000;
        freeSpace.MeasureIfNeeded();
        Assert.Equal(expected, freeSpace.FreeBytes);
    }

    [Fact]
    public void A_group_has_a_byte_limit_and_the_rest_is_due_immediately()
    {
        LogWork work = Begin(bytesMax: 300);
        for (int i = 1; i <= 3; i++) work.Add(Entries(i, first: i, count: 1, bytes: 200));
        Assert.Equal(2, work.Step(_now).Ticket);
        Assert.True(work.IsDue(_now));
        Assert.Equal(3, work.Step(_now).Ticket);
    }

    [Fact]
    public void Tickets_come_in_order()
    {
        LogWork work = Begin();
        work.Add(Entries(2, first: 1, count: 1));
        Assert.Throws<InvariantViolationException>(() => work.Add(Entries(1, first: 2, count: 1)));
    }

    [Fact]
    public void A_batch_that_does_not_fit_is_retried_after_a_while_and_nothing_after_it_is_written()
    {
        LogWork work = Begin();
        work.Add(Entries(1, first: 1, count: 1));
        work.Add(Entries(2, first: 2, count: 1, bytes: 1000));
        work.Add(Entries(3, first: 3, count: 1));
        _log.FreeSpace = 500;
        Assert.Equal(new LogStep(1, Synced: true, Refused: true), work.Step(_now));
        Assert.True(work.IsFull);
        Assert.False(work.IsDue(_now));
        Assert.Equal(_now + Retry, work.NextAt);
        Assert.Equal(new LogStep(0, Synced: false, Refused: true), work.Step(_now += Retry));
        _log.FreeSpace = 5000;
        Assert.Equal(3, work.Step(_now += Retry).Ticket);
        Assert.False(work.IsFull);
        Assert.Equal(["1..1", "sync", "2..2", "3..3", "sync"], _log.Calls);
    }

    [Fact]
    public void A_drop_immediately_overtakes_batches_that_wait_for_free_space()
    {
        LogWork work = Begin();
        work.Add(Entries(1, first: 10, count: 1, bytes: 1000));
        _log.FreeSpace = 0;
        _log.SpaceFreedByDrop = 2000;
        Assert.True(work.Step(_now).Refused);
        work.Add(new PersistBatch { Ticket = 2, DropBefore = 9 });
        Assert.True(work.IsDue(_now));
        Assert.Equal(2, work.Step(_now).Ticket);
        Assert.Equal(["drop 9", "10..10", "drop 9", "sync"], _log.Calls);
    }

    [Fact]
    public void A_drop_overtakes_only_up_to_the_first_entry_that_a_waiting_batch_changes()
    {
        LogWork work = Begin();
        PersistBatch cut = Entries(1, first: 6, count: 15, bytes: 1000);
        cut.TruncateFrom = 6;
        work.Add(cut);
        work.Add(new PersistBatch { Ticket = 2, DropBefore = 21 });
        _log.FreeSpace = 0;
        Assert.True(work.Step(_now).Refused);

        // The entries on disk from 6 on are not those that the snapshot covers. Without the earlier ones, they would seem to follow the snapshot.
        Assert.Equal(["drop 6", "cut 6", "drop 6", "sync"], _log.Calls);
    }

    [Fact]
    public void Entries_that_a_later_batch_truncates_are_not_written_when_space_is_low()
    {
        LogWork work = Begin();
        work.Add(Entries(1, first: 6, count: 1, bytes: 1000));
        PersistBatch restarted = Entries(2, first: 31, count: 1, bytes: 100);
        restarted.TruncateFrom = 1;
        restarted.HardState = new HardState(3, new NodeId(2));
        _log.FreeSpace = 500;
        Assert.True(work.Step(_now).Refused);
        work.Add(restarted);
        Assert.True(work.IsDue(_now));
        Assert.Equal(2, work.Step(_now).Ticket);
        Assert.Equal(["term 3, cut 1", "term 3, cut 1, 31..31", "sync"], _log.Calls);
    }

    /// <summary>A received snapshot has replaced the log, which ended the node's recovery (seed 94393).</summary>
    [Fact]
    public void A_truncation_that_ends_a_recovery_frees_space_too()
    {
        LogWork work = Begin();
        work.Add(Entries(1, first: 4, count: 2, bytes: 100));
        _log.FreeSpace = 50;
        Assert.True(work.Step(_now).Refused);
        work.Add(new PersistBatch { Ticket = 2, TruncateFrom = 1, RestartsAfter = 9, Recovery = RecoveryReason.None });
        work.Add(new PersistBatch { Ticket = 3, DropBefore = 10 });
        Assert.Equal(3, work.Step(_now).Ticket);
        Assert.DoesNotContain("4..5", string.Join(' ', _log.Calls));
        Assert.Equal("drop 10", _log.Calls[^2]);
    }

    [Fact]
    public void A_drop_that_also_finds_no_free_space_is_not_retried_in_a_loop()
    {
        LogWork work = Begin();
        work.Add(Entries(1, first: 10, count: 1, bytes: 1000));
        work.Add(new PersistBatch { Ticket = 2, DropBefore = 9 });
        _log.FreeSpace = 0;
        _log.RejectsDrops = true;
        Assert.True(work.Step(_now).Refused);
        Assert.False(work.IsDue(_now));
        work.Add(new PersistBatch { Ticket = 3, DropBefore = 9 });
        Assert.False(work.IsDue(_now));
        work.Add(new PersistBatch { Ticket = 4, DropBefore = 10 });
        Assert.True(work.IsDue(_now));
    }

    [Fact]
    public void Commands_leave_free_space_for_the_next_snapshot_and_entries_that_the_cluster_needs_for_progress_do_not_wait()
    {
        LogWork work = Begin(margin: 400);
        _log.FreeSpace = 10_000;
        PersistBatch taken = Entries(1, first: 1, count: 1, bytes: 5_000);
        (taken.LeavesFree, taken.FullBelow) = (4_000, 4_800);
        work.Add(taken);
        Assert.Equal(new LogStep(1, Synced: true, Refused: false), work.Step(_now));

        // Commands in flight still fit, but new ones should not be admitted.
        Assert.True(work.IsFull);
        PersistBatch rejected = Entries(2, first: 2, count: 1, bytes: 900);
        (rejected.LeavesFree, rejected.FullBelow) = (4_000, 4_800);
        work.Add(rejected);
        Assert.True(work.Step(_now).Refused);

        // A snapshot has been written, and free space is measured again automatically.
        _log.FreeSpace = 9_000;
        Assert.False(work.IsDue(_now));
        Assert.Equal(2, work.Step(_now += Retry).Ticket);
        Assert.False(work.IsFull);

        _log.FreeSpace = 100;
        var noop = new PersistBatch { Ticket = 3, LeavesFree = 4_000, FullBelow = 4_800 };
        noop.Add(new Entry(new LogPosition(2, 3), EntryKind.Noop, default));
        work.Add(noop);
        Assert.Equal(3, work.Step(_now).Ticket);
    }

    [Fact]
    public void A_stop_writes_the_waiting_batches_and_then_ends()
    {
        LogWork work = Begin();
        work.Add(Entries(1, first: 1, count: 1));
        work.BeginStop();
        Assert.False(work.IsOver);
        Assert.Equal(1, work.Step(_now).Ticket);
        Assert.True(work.IsOver);
        Assert.False(work.IsDue(_now));
        work.Finish();
        Assert.Equal(["1..1", "sync", "stop"], _log.Calls);
    }

    [Fact]
    public void A_stop_gives_up_at_the_first_batch_that_does_not_fit()
    {
        LogWork work = Begin();
        work.Add(Entries(1, first: 1, count: 1, bytes: 1000));
        work.Add(Entries(2, first: 2, count: 1));
        _log.FreeSpace = 500;
        Assert.True(work.Step(_now).Refused);
        work.BeginStop();
        Assert.True(work.IsDue(_now));
        Assert.Equal(new LogStep(0, Synced: false, Refused: true), work.Step(_now));
        Assert.True(work.IsOver);
        Assert.False(work.IsDue(_now + TimeSpan.FromDays(1)));
        work.Finish();
        Assert.Equal(["stop"], _log.Calls);
    }

    [Fact]
    public void Entries_that_were_acknowledged_before_a_sync_are_synced_by_the_next_step()
    {
        LogWork work = Begin(flush: new FlushLimits(Threshold: 3, TimeSpan.FromSeconds(1), BufferedEntriesMax: 100));
        work.Add(Entries(1, first: 1, count: 2));
        Assert.Equal(new LogStep(1, Synced: false, Refused: false), work.Step(_now));
        Assert.Equal(_now + TimeSpan.FromSeconds(1), work.NextAt);
        work.Add(Entries(2, first: 3, count: 1));
        Assert.Equal(new LogStep(2, Synced: false, Refused: false), work.Step(_now));
        work.Add(Entries(3, first: 4, count: 1));
        Assert.Equal(new LogStep(0, Synced: true, Refused: false), work.Step(_now));
        Assert.Equal(new LogStep(3, Synced: false, Refused: false), work.Step(_now));
    }

    [Fact]
    public void A_batch_beyond_the_write_limit_is_split_into_writes_that_keep_its_order()
    {
        LogWork work = Begin(bytesMax: 270);
        PersistBatch batch = Entries(1, first: 5, count: 5, bytes: 100);
        batch.TruncateFrom = 5;
        batch.HardState = new HardState(2, new NodeId(1));
        batch.Recovery = RecoveryReason.None;
        work.Add(batch);
        Assert.Equal(1, work.Step(_now).Ticket);
        Assert.Equal(["term 2, cut 5, 5..6", "7..8", "9..9, recovered", "sync"], _log.Calls);
    }

    [Fact]
    public void A_repair_of_a_long_gap_is_written_in_parts_and_is_durable_before_later_entries()
    {
        LogWork work = Begin(bytesMax: 270);
        PersistBatch batch = Entries(1, first: 20, count: 1, bytes: 100);
        for (int i = 10; i < 15; i++) batch.Fills.Add(new Entry(new LogPosition(1, i), EntryKind.Command, new byte[100]));
        batch.FilledThrough = 19;
        batch.Recovery = RecoveryReason.None;
        work.Add(batch);
        Assert.Equal(1, work.Step(_now).Ticket);
        Assert.Equal(["fill 10..11", "fill 12..13", "fill 14..14, recovered", "sync", "20..20", "sync"], _log.Calls);
    }

    [Fact]
    public void A_large_batch_resumes_where_it_ran_out_of_space()
    {
        LogWork work = Begin(bytesMax: 270);
        work.Add(Entries(1, first: 1, count: 5, bytes: 100));
        _log.FreeSpace = 300;
        Assert.Equal(new LogStep(0, Synced: true, Refused: true), work.Step(_now));
        _log.FreeSpace = 5000;
        Assert.Equal(1, work.Step(_now += Retry).Ticket);
        Assert.Equal(["1..2", "sync", "3..4", "5..5", "sync"], _log.Calls);
    }

    /// <summary>
    /// The log is truncated so that a later drop can go further, which removes the part of the first batch that was already written.
    /// </summary>
    [Fact]
    public void A_large_batch_starts_again_when_the_log_is_truncated_under_it()
    {
        LogWork work = Begin(bytesMax: 270);
        PersistBatch batch = Entries(1, first: 6, count: 5, bytes: 100);
        batch.TruncateFrom = 6;
        work.Add(batch);
        _log.FreeSpace = 300;
        Assert.True(work.Step(_now).Refused);
        work.Add(new PersistBatch { Ticket = 2, DropBefore = 10 });
        _log.SpaceFreedByCut = 500;
        Assert.Equal(1, work.Step(_now).Ticket);
        Assert.Equal(["cut 6, 6..7", "sync", "drop 6", "cut 6", "cut 6, 6..7", "8..9", "10..10", "sync"], _log.Calls);
    }

    [Fact]
    public void Three_gigabytes_in_one_pass_become_writes_that_fit_a_buffer()
    {
        LogWork work = Begin(bytesMax: 16 << 20);
        byte[] shared = new byte[8 << 20];
        var batch = new PersistBatch { Ticket = 1 };
        for (int i = 1; i <= 384; i++) batch.Add(new Entry(new LogPosition(1, i), EntryKind.Command, shared));
        work.Add(batch);
        Assert.Equal(1, work.Step(_now).Ticket);
        Assert.True(_log.LargestWrite <= 16 << 20);
    }

    /// <summary>Until the last part is written, the disk may hold different entries at the committed indexes (D11).</summary>
    [Fact]
    public void Only_the_last_part_of_a_batch_carries_the_commit_index()
    {
        LogWork work = Begin(bytesMax: 300);
        PersistBatch batch = Entries(1, first: 1, count: 4, bytes: 100);
        batch.Committed = 3;
        work.Add(batch);
        for (int i = 0; i < 3; i++) work.Step(_now);
        Assert.True(_log.Committed.Count > 1);
        Assert.All(_log.Committed.SkipLast(1), committed => Assert.Equal(0, committed));
        Assert.Equal(3, _log.Committed[^1]);
        work.BeginStop(committed: 4);
        Assert.True(work.Finish());
        Assert.Equal(4, _log.Committed[^1]);
    }

    [Fact]
    public void A_stop_that_gives_up_does_not_record_the_commit_index()
    {
        LogWork work = Begin();
        _log.FreeSpace = 10;
        work.Add(Entries(1, first: 1, count: 1, bytes: 100));
        work.BeginStop(committed: 1);
        work.Step(_now);
        Assert.True(work.IsOver);
        work.Finish();
        Assert.Empty(_log.Committed);
    }

    [Fact]
    public void A_log_that_has_no_space_for_a_command_releases_what_it_can()
    {
        LogWork work = Begin();
        (_log.FreeSpace, _log.ReservedSpace) = (1000, 5000);
        PersistBatch batch = Entries(1, first: 1, count: 1, bytes: 500);
        batch.LeavesFree = batch.FullBelow = 2000;
        work.Add(batch);
        Assert.True(work.Step(_now).Refused);
        Assert.False(work.Step(_now + Retry).Refused);
        Assert.Equal(0, work.Waiting);
    }

    public void Dispose() => _log.Dispose();

    private static PersistBatch Entries(long ticket, long first, int count, int bytes = 0)
    {
        var batch = new PersistBatch { Ticket = ticket };
        for (int i = 0; i < count; i++) batch.Add(new Entry(new LogPosition(1, first + i), EntryKind.Command, new byte[bytes]));
        return batch;
    }

    private LogWork Begin(long bytesMax = 16 << 20, FlushLimits? flush = null, long margin = 0) =>
        new(_log, new LogWorkOptions { WriteBytesMax = bytesMax, FullRetryInterval = Retry, Flush = flush, RoomMarginBytes = margin }, _now);
}
