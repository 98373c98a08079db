using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal;
using DEngine.Testing;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal;

/// <summary>Recording the log's end in the hard-state file, so that a missing tail is detected, costs a group commit no extra sync.</summary>
public sealed class LogSyncCountTests
{
    [Fact]
    public void A_group_of_entries_costs_one_log_sync_and_one_unsynced_write_to_the_hard_state_file()
    {
        List<DiskOperation> operations = Record(groups: 500, payloadBytes: 100, withVotes: false);
        Assert.Equal(500, Count(operations, DiskOperationKind.Sync, isHardStateFile: false));
        Assert.Equal(0, Count(operations, DiskOperationKind.Sync, isHardStateFile: true));
        Assert.Equal(500, Count(operations, DiskOperationKind.Write, isHardStateFile: true));
    }

    [Fact]
    public void A_group_with_a_vote_syncs_the_hard_state_file_once()
    {
        List<DiskOperation> operations = Record(groups: 100, payloadBytes: 100, withVotes: true);
        Assert.Equal(100, Count(operations, DiskOperationKind.Sync, isHardStateFile: false));
        Assert.Equal(100, Count(operations, DiskOperationKind.Sync, isHardStateFile: true));
    }

    [Fact]
    public void The_recorded_end_of_the_log_is_synced_once_per_MiB()
    {
        List<DiskOperation> operations = Record(groups: 640, payloadBytes: 64 << 10, withVotes: false);
        Assert.InRange(Count(operations, DiskOperationKind.Sync, isHardStateFile: true), 35, 42);
    }

    private static List<DiskOperation> Record(int groups, int payloadBytes, bool withVotes)
    {
        var recorder = new OperationRecorder();
        var disk = new SimulatedDisk(recorder);
        using WriteAheadLog log = LogHarness.Open(disk, new WriteAheadLogOptions());
        LogHarness.Append(log, term: 1, firstIndex: 1, count: 1);
        recorder.Operations.Clear();
        for (int i = 2; i <= groups + 1; i++)
        {
            PersistBatch batch = LogHarness.Batch(StorageUnderTest.MakeEntry(1, i, payloadBytes));
            if (withVotes) batch.HardState = new HardState(i, new NodeId(1));
            log.Write(batch);
            log.Sync();
        }

        return recorder.Operations;
    }

    private static int Count(List<DiskOperation> operations, DiskOperationKind kind, bool isHardStateFile) =>
        operations.Count(operation => operation.Kind == kind && operation.File == HardStateFile.Name == isHardStateFile);
}
