using DEngine.Core.Recovery;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Simulation.Backups;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.Tests.Invariants;
using DEngine.Simulation.World.Disks;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Backups;

/// <summary>Each test makes a directory differ from the simulator's record of it, so that a correct backup of it looks wrong.</summary>
public sealed class BackupCollectionTests
{
    private readonly Stage _stage = new();

    private BackupCollection Backups => _stage.World.Backups;

    [Fact]
    public void A_data_directory_that_has_entries_must_produce_a_backup()
    {
        Take();
        Assert.Equal(1, Backups[0].Last.Index);
        _stage[2].Disk.Erase();
        AssertViolation("BAK", "but its backup fails", Take);
    }

    [Fact]
    public void A_backup_without_a_warning_contains_every_acknowledged_entry()
    {
        DirectoryImage older = _stage[2].Copy();
        _stage.World.Perform(new ProposeStep(0, 1));
        _stage.World.RunUntil(_stage.World.Queue.Now + Ms(50));
        Take();
        Assert.Equal(2, Backups[0].Last.Index);
        _stage[2].Put(older);
        AssertViolation("BAK", "without a warning; the node has acknowledged", Take);
    }

    [Fact]
    public void The_backup_of_a_node_that_has_lost_data_must_have_a_warning()
    {
        using SimulatedDisk copy = _stage[2].Disk.Copy();
        copy.ProcessCrash();
        using var log = new WriteAheadLog(copy, new WriteAheadLogOptions { Owner = _stage[2].Identity });
        using var snapshots = new SnapshotFiles(copy);
        NodeRecovery found = NodeRecovery.Read(log, snapshots, new KeyValueStore(), _stage.Plan.Node.Sessions);
        _stage[2].Durable.OnRecovered(N2, found);
        Take();

        // The node stores one more entry, and then loses it.
        long last = found.Log.LastIndex;
        found.Log.Append(found.Log[last] with { Position = found.Log.Last with { Index = last + 1 } });
        _stage[2].Durable.OnSubmitted(BatchOf(found.Log[last + 1]), found.Log);
        _stage[2].Durable.OnRecovered(N2, found);
        found.Log.TruncateFrom(last + 1);
        _stage[2].Durable.OnRecovered(N2, found with { Storage = found.Storage with { Recovery = RecoveryReason.Damaged } });
        AssertViolation("BAK", "has not recovered the data that it lost", Take);
    }

    private void Take() => Backups.Take(_stage[2], isOfDirectory: true);
}
