using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Backups;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Tests.Invariants;
using DEngine.Storage.Disk;
using DEngine.Testing.Disk;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Backups;

/// <summary>Each test omits a step of a restore, or uses a backup that does not match its description.</summary>
public sealed class RestoredClusterTests
{
    private readonly Stage _stage = new("propose n1; c0 put x 1; until c0 ok; wait 50ms; backup n1");

    private Backup Backup => _stage.World.Backups[0];

    [Fact]
    public void A_restored_node_starts_with_the_backup()
    {
        RestoredCluster cluster = Restore(Backup, nodes: 1);
        AssertViolation("BAK", "n2 is restored, but does not start with the backup", () => cluster.StartRestored(1));
    }

    [Fact]
    public void A_restored_node_has_the_digest_that_the_entries_produce()
    {
        // The records stay the same, so the model of the store does not detect the change.
        Entry[] entries = [.. Backup.Entries];
        entries[1] = new Entry(entries[1].Position, entries[1].Kind, "another proposal"u8.ToArray());
        AssertViolation("BAK", "its state or sessions differ from those that the entries produce", () => Restore(Backup with { Entries = entries }, nodes: 1));
    }

    [Fact]
    public void Restored_nodes_form_a_cluster()
    {
        Restore(Backup, nodes: 3).Form();
        AssertViolation("BAK", "the restored nodes form no cluster", Restore(Backup, nodes: 1).Form);
    }

    [Fact]
    public void A_node_of_the_old_cluster_accepts_no_entries_from_the_new_one()
    {
        RestoredCluster right = Restore(Backup, nodes: 3), wrong = Restore(Backup, nodes: 3);
        right.Form();
        right.RunOnOldDirectory(2, _stage[3].Copy());

        // A directory of the new cluster accepts entries, which a directory of the old cluster must not do.
        wrong.Form();
        AssertViolation("BAK", "but accepts entries of the new one", () => wrong.RunOnOldDirectory(2, wrong.TakeDirectory(2)));
    }

    [Fact]
    public void A_backup_passes_verification_and_ends_at_the_expected_position()
    {
        static void Verify(Backup backup)
        {
            DeterministicRandom random = DeterministicRandom.For(1, 0);
            BackupFileChecker.Verify(backup, ref random);
        }

        Verify(Backup);
        AssertViolation("BAK", "does not verify", () => Verify(Backup with { Bytes = [.. Backup.Bytes, 0] }));
        AssertViolation("BAK", "reports that it ends at", () => Verify(Backup with { Entries = [.. Backup.Entries.SkipLast(1)] }));
    }

    /// <summary>The intact backup stands in for a corrupted one that neither verification nor the restore detects.</summary>
    [Fact]
    public void A_corrupted_backup_is_neither_verified_nor_restored()
    {
        DeterministicRandom random = DeterministicRandom.For(1, 0);
        SnapshotId id = BackupFileChecker.Verify(Backup, ref random);
        BackupFileChecker.CheckCorrupted(Backup, CreateStore, ref random);
        AssertViolation("BAK", "verifies with damage", () => BackupFileChecker.CheckUnverified(Backup, "with damage", ref random));
        AssertViolation("BAK", "is restored with damage", () => BackupFileChecker.CheckUnrestored(Backup, "with damage", id, CreateStore()));
    }

    [Fact]
    public void An_interrupted_restore_leaves_the_complete_backup_or_no_snapshot()
    {
        using var disk = new SimulatedDisk();
        using IDiskFile file = disk.Create("restored.snap");
        file.Write(0, Backup.Bytes);
        BackupFileChecker.CheckInterrupted(Backup, disk);
        file.Write(0, new byte[8]);
        AssertViolation("BAK", "leaves a snapshot that is not the backup", () => BackupFileChecker.CheckInterrupted(Backup, disk));
    }

    [Fact]
    public void A_violation_that_another_checker_finds_in_a_restored_cluster_is_attributed_to_the_backup()
    {
        RestoreChecker checker = _stage.World.Restores;
        Entry last = Backup.Entries[^1];
        var other = new Entry(last.Position, last.Kind, (byte[])[.. last.Payload.Span[..^1], (byte)'2']);
        Backup wrong = Backup with { Entries = [.. Backup.Entries.SkipLast(1), other] };
        checker.Check(Backup, addsOldNode: false);
        AssertViolation("BAK", "in a cluster that is restored from the backup of n1", () => checker.Check(wrong, addsOldNode: false));
    }

    private OnceOnlyStore CreateStore() => new(N1, _stage.Plan.TreeFill);

    private RestoredCluster Restore(Backup backup, int nodes)
    {
        var cluster = new RestoredCluster(_stage.Plan, backup, DeterministicRandom.For(1, 0));
        for (int position = 0; position < nodes; position++)
        {
            cluster.Restore(position);
            cluster.StartRestored(position);
        }

        return cluster;
    }
}
