using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Backups;
using DEngine.Storage.Tests.Snapshots;
using DEngine.Storage.Tests.Snapshots.Files;
using DEngine.Storage.Wal;

namespace DEngine.Storage.Tests.Backups;

public sealed class DirectoryBackupTests : SnapshotDirectory
{
    private readonly List<byte> _backup = [];

    [Theory]
    [InlineData(true, true)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public void A_backup_is_the_snapshot_that_the_node_would_write_at_the_end_of_its_log(bool hasSnapshot, bool hasHardState)
    {
        using (WriteAheadLog log = LogHarness.Open(Disk))
        {
            log.Write(new PersistBatch { Ticket = 1, HardState = new HardState(1, new NodeId(1)) });
            for (long index = 1; index <= 9; index++) log.Write(LogHarness.Batch(SnapshotHarness.Put(1, index)));
            log.Finish();
        }

        var state = new SnapshotHarness();
        if (hasSnapshot) state.ApplyThrough(5).Save(Files);
        if (!hasHardState) Disk.Delete(HardStateFile.Name);
        Assert.Equal(hasHardState ? "" : "The log is missing, or the file hard-state, which says where it must end", BackUp());
        Assert.Equal(0, Disk.OpenFiles);
        state.ApplyThrough(9).Save(Files);
        Assert.Equal(Disk.Peek(Name(9)), _backup);
    }

    [Theory]
    [InlineData(RecoveryReason.None, "^$")]
    [InlineData(RecoveryReason.UnsyncedLost, "^The node ran with MemFirst")]
    [InlineData(RecoveryReason.Damaged, "^The node had found that it lacks entries")]
    public void Another_log_storage_needs_no_hard_state_file_and_reports_its_own_possible_losses(RecoveryReason reason, string pattern)
    {
        PersistBatch batch = LogHarness.Batch(SnapshotHarness.Put(1, 1));
        batch.Recovery = reason;
        Assert.Matches(pattern, BackUp(batch));
    }

    [Fact]
    public void A_backup_has_the_feature_level_of_the_membership_but_not_the_members()
    {
        var members = new Membership([new Member(new NodeId(1), MembershipRole.Voter)], level: FeatureLevel.First);
        BackUp(LogHarness.Batch(new Entry(At(1), EntryKind.Membership, MembershipFormat.Write(members))));
        byte[] bytes = [.. _backup];
        Assert.Equal((FeatureLevel.First.Value, SnapshotSection.Digest), (BitConverter.ToUInt16(bytes, 12), SnapshotFormat.SectionOf(bytes.AsSpan(36))));
    }

    [Fact]
    public void A_witness_or_a_directory_without_entries_cannot_be_backed_up()
    {
        PersistBatch omitted = LogHarness.Batch(new Entry(At(1), EntryKind.Omitted, default));
        Assert.Equal(BackupRestore.WitnessMessage, Assert.Throws<IOException>(() => BackUp(omitted)).Message);
        Assert.StartsWith(
            "The data directory has no log entries", Assert.Throws<IOException>(() => BackUp(LogHarness.Batch())).Message, StringComparison.Ordinal);
        Assert.Empty(_backup);
    }

    /// <param name="otherLog">The content of a log storage other than the WAL, or null if the directory has none.</param>
    private string BackUp(PersistBatch? otherLog = null)
    {
        using var log = new MemoryLog();
        if (otherLog is not null) log.Write(otherLog);
        var backup = new DirectoryBackup(Disk, bootId: 1) { Log = LogHarness.Tiny, OtherLog = otherLog is null ? null : (_, _) => log };
        return backup.Write(new KeyValueStore(), bytes => _backup.AddRange(bytes.Span));
    }
}
