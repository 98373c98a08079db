using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Identity;
using DEngine.Storage.Migration;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Tests.Migration;

/// <summary>
/// Tests the migration of a write-ahead log of release 0.1.0-preview. Storage.Faster.Tests tests the golden directories of both logs.
/// </summary>
public sealed class OldLogTests
{
    private static readonly WriteAheadLogOptions Options = new() { ZeroAheadBytes = 4096, BootId = 8 };

    [Fact]
    public void Replaced_entries_stay_replaced_and_term_and_vote_are_kept()
    {
        OldLogWriter old = new OldLogWriter().Entries(1, 1, 5).NextSegment()
            .Record(RecordKind.HardState, 2, 3).Entries(2, 3, 6).Record(RecordKind.Truncate, 5, 0)
            .NextSegment().Entries(3, 5, 5);
        (List<Entry> entries, LogRecovery found) = Migrate(old);
        Assert.Equal("1:1 1:2 2:3 2:4 3:5", Positions(entries));
        Assert.Equal((new HardState(3, new NodeId(2)), RecoveryReason.None), (found.HardState, found.Recovery));
    }

    [Fact]
    public void A_command_that_its_session_did_not_apply_is_not_applied()
    {
        OldLogWriter old = new OldLogWriter().Register(1)
            .Command(2, session: 1, sequence: 1).Command(3, 1, 1).Command(4, 1, 3, acknowledgedBelow: 3).Command(5, 1, 2)
            .Command(6, 1, 3 + 1024).Command(7, 1, 3 + 1023).Command(8, session: 99, sequence: 1).Command(9, 0, 0).Command(10, 0, 0);
        Assert.Equal([2, 4, 7, 9, 10], Commands(old));
    }

    [Fact]
    public void A_command_whose_first_copy_was_replaced_is_applied() =>
        Assert.Equal([3], Commands(new OldLogWriter().Register(1).Command(2, 1, 1).Entries(2, 2, 2).Command(3, 1, 1, term: 2)));

    [Fact]
    public void The_sessions_in_the_snapshot_decide_which_later_commands_are_applied() =>
        Assert.Equal(
            [12, 14], Commands(new OldLogWriter().Entries(1, 1, 10).Snapshot(1, 10).Command(11, 1, 5).Command(12, 1, 4).Command(13, 1, 3).Command(14, 1, 6)));

    [Fact]
    public void The_least_recently_used_of_too_many_sessions_has_expired()
    {
        OldLogWriter old = new OldLogWriter().Register(1).Register(2).Command(3, 1, 1);
        for (long index = 4; index <= 10_002; index++) old.Register(index);
        Assert.Equal([3, 10_003], Commands(old.Command(10_003, 1, 2).Command(10_004, 2, 1)));
    }

    [Fact]
    public void A_log_that_a_snapshot_has_overtaken_or_contradicts_is_left_out()
    {
        Assert.Empty(Migrate(new OldLogWriter().Entries(1, 1, 4).Snapshot(2, 9)).Entries);
        Assert.Empty(Migrate(new OldLogWriter().Entries(1, 1, 12).Snapshot(2, 9)).Entries);
        OldLogWriter restarted = new OldLogWriter().Entries(1, 1, 12).Snapshot(2, 9)
            .Record(RecordKind.Truncate, 1, 0).Record(RecordKind.Restart, 10, 2, EntryKind.Noop);
        Assert.Equal("2:10", Positions(Migrate(restarted).Entries));
    }

    [Fact]
    public void A_missing_segment_fails_the_migration_unless_it_was_dropped()
    {
        Assert.Equal("1:5 1:6", Positions(Migrate(Without(1, firstNeeded: 2)).Entries));
        AssertRejected(Without(1, firstNeeded: 1), "wal-0000000000000001.log is missing");
        AssertRejected(Without(2, firstNeeded: 2), "wal-0000000000000002.log is missing");

        static OldLogWriter Without(long segment, long firstNeeded)
        {
            OldLogWriter old = new OldLogWriter().Entries(1, 1, 3).NextSegment().Entries(1, 4, 5)
                .NextSegment().Entries(1, 6, 6).Snapshot(1, 4).Record(RecordKind.Drop, 4, firstNeeded);
            old.Disk.Delete(SegmentName.Of(segment));
            return old;
        }
    }

    [Fact]
    public void A_torn_tail_is_dropped_and_corruption_of_synced_data_is_rejected()
    {
        Assert.Equal("1:1 1:2", Positions(Migrate(Corrupted(old => old)).Entries));
        AssertRejected(Corrupted(old => old.Sync()), "is corrupted at offset 592");
        AssertRejected(Corrupted(old => old.NextSegment()), "cannot be read beyond offset 592");

        static OldLogWriter Corrupted(Func<OldLogWriter, OldLogWriter> afterThird)
        {
            OldLogWriter old = new OldLogWriter().Entries(1, 1, 2).Sync();
            (string segment, long third) = (old.Segment, old.End);
            afterThird(old.Entries(1, 3, 3)).Entries(1, 4, 4).Write(segment, third + 16, new byte[24]);
            return old;
        }
    }

    [Fact]
    public void A_flipped_bit_in_the_last_record_is_not_mistaken_for_a_torn_tail()
    {
        OldLogWriter old = new OldLogWriter().Entries(1, 1, 2);
        old.Disk.FlipBit(old.Segment, old.End - 20, 3);
        AssertRejected(old, "is corrupted");
    }

    [Fact]
    public void A_segment_between_two_renames_is_read()
    {
        OldLogWriter old = new OldLogWriter().Entries(1, 1, 1).NextSegment().Entries(1, 2, 2);
        old.Disk.Rename(old.Segment, SegmentName.Temporary(2));
        Assert.Equal("1:1 1:2", Positions(Migrate(old).Entries));
    }

    [Fact]
    public void Corruption_that_the_old_release_has_marked_is_rejected_until_the_leader_or_a_snapshot_has_replaced_it()
    {
        AssertRejected(Marked(), "lost records before entry 4");
        Assert.Equal("1:1 1:2 1:3 1:4", Positions(Migrate(Marked().Entries(1, 3, 4).Record(RecordKind.Life, 0, 0)).Entries));
        Assert.Equal("1:5", Positions(Migrate(Marked().Record(RecordKind.Fill, 3, 1, EntryKind.Noop).Record(RecordKind.Life, 0, 0).Snapshot(1, 4)).Entries));

        static OldLogWriter Marked()
        {
            OldLogWriter old = new OldLogWriter().Entries(1, 1, 2);
            return old.Record(RecordKind.Lost, old.Address + (3 * 40), 77).Entries(1, 4, 5).Record(RecordKind.Life, 0, (long)RecoveryReason.Damaged);
        }
    }

    [Theory]
    [InlineData(8, false, RecoveryReason.None)]
    [InlineData(7, true, RecoveryReason.None)]
    [InlineData(7, false, RecoveryReason.UnsyncedLost)]
    public void A_MemFirst_node_enters_recovery_only_if_its_machine_rebooted_without_a_graceful_shutdown(long bootId, bool isCleanStop, RecoveryReason expected)
    {
        OldLogWriter old = new OldLogWriter(bootId).Entries(1, 1, 2);
        Assert.Equal(expected, Migrate(isCleanStop ? old.Record(RecordKind.Life, 0, 0) : old).Found.Recovery);
    }

    private static (List<Entry> Entries, LogRecovery Found) Migrate(OldLogWriter old)
    {
        Assert.True(DirectoryMigration.IsDue(old.Disk, hasLog: true));
        DirectoryMigration.Run(old.Disk, new DirectoryOwner("dengine", new NodeId(1)), new OldWriteAheadLog(old.Disk, Options));
        Assert.False(DirectoryMigration.IsDue(old.Disk, hasLog: true));
        using var log = new WriteAheadLog(old.Disk, Options);
        List<Entry> entries = [];
        return (entries, log.Open(entries.Add));
    }

    private static void AssertRejected(OldLogWriter old, string cause) =>
        Assert.Contains(cause, Assert.Throws<StorageDamagedException>(() => Migrate(old)).Message, StringComparison.Ordinal);

    private static long[] Commands(OldLogWriter old) => [.. Migrate(old).Entries.Where(entry => entry.Kind == EntryKind.Command).Select(entry => entry.Index)];

    private static string Positions(List<Entry> entries) => string.Join(' ', entries.Select(entry => $"{entry.Term}:{entry.Index}"));
}
