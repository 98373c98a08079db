using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Storage.Backups;
using DEngine.Storage.Tests.Snapshots.Files;

namespace DEngine.Storage.Tests.Backups;

public sealed class BackupRestoreTests : SnapshotDirectory
{
    private readonly PieceCounter _machine = new();

    /// <summary>The large backup is read in several buffers, and checked in several parts.</summary>
    [Theory]
    [InlineData(10)]
    [InlineData(4 << 20)]
    public void A_backup_becomes_the_one_durable_file_of_the_directory(int length)
    {
        byte[] bytes = Encode(At(10), [(SnapshotSection.State, new byte[length]), (SnapshotSection.State, [1])], out SnapshotId id);
        RestoreFrom(bytes, id);
        Assert.Equal((2, 0, 0), (_machine.Pieces, _machine.Held, Disk.OpenFiles));
        LogHarness.LoseEverythingUnsynced(Disk);
        Assert.True(bytes.AsSpan().SequenceEqual(Disk.Peek(Assert.Single(Disk.Shown()))));
        Assert.Equal(id, Files.Open());
    }

    [Fact]
    public void A_restore_into_a_directory_with_a_node_file_is_rejected_and_changes_nothing()
    {
        Put("hard-state", [1]);
        byte[] bytes = Encode(10, 3, out SnapshotId id);
        Assert.StartsWith("db is not empty", Assert.Throws<IOException>(() => RestoreFrom(bytes, id)).Message, StringComparison.Ordinal);
        Assert.Equal(["hard-state"], Disk.Shown());
    }

    [Theory]
    [InlineData(355, 0)]
    [InlineData(357, 0)]
    [InlineData(356, 1)]
    public void A_backup_that_has_changed_since_it_was_first_read_is_rejected_and_leaves_no_files(int length, byte flipped)
    {
        byte[] bytes = Encode(10, 3, out SnapshotId id);
        Array.Resize(ref bytes, length);
        bytes[50] ^= flipped;
        AssertRejected(bytes, id, "The backup changed");
    }

    [Theory]
    [InlineData(SnapshotSection.Omitted, BackupRestore.WitnessMessage)]
    [InlineData((SnapshotSection)77, "The snapshot contains a section of kind 77")]
    internal void An_intact_but_unusable_backup_is_rejected_with_the_reason_and_leaves_no_files(SnapshotSection section, string words) =>
        AssertRejected(Encode(At(10), [(section, [])], out SnapshotId id), id, words);

    private void AssertRejected(byte[] bytes, SnapshotId id, string words)
    {
        var rejected = Assert.Throws<InvalidDataException>(() => RestoreFrom(bytes, id));
        Assert.StartsWith($"Nothing was restored. {words}", rejected.Message, StringComparison.Ordinal);
        Assert.Equal((0, 0, 0), (Disk.Shown().Count, Disk.OpenFiles, _machine.Held));
    }

    private void RestoreFrom(byte[] bytes, SnapshotId id)
    {
        using var source = new MemoryStream(bytes);
        BackupRestore.Restore(source, id, Disk, "db", _machine);
    }
}
