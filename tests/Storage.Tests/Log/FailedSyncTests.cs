using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal;
using DEngine.Testing;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal;

/// <summary>
/// With MemFirst, a device can fail while acknowledged entries are not synced, and the OS then drops them although the machine keeps running.
/// The next startup has to detect this (invariants D6 and Y1).
/// </summary>
public sealed class FailedSyncTests
{
    private static readonly WriteAheadLogOptions MemoryFirst = LogHarness.Tiny with { AcknowledgesUnsynced = true, BootId = 7 };

    [Fact]
    public void A_startup_after_a_failed_sync_reports_that_acknowledged_entries_may_be_lost()
    {
        var disk = new SimulatedDisk();
        WriteUnsynced(disk, MemoryFirst, new FaultFrom(0, new DiskFault(DiskFaultKind.IoError), DiskOperationKind.Sync));
        Assert.Equal((5, RecoveryReason.UnsyncedLost), StartAfterDrop(disk, MemoryFirst));

        // After the recovery has ended, the next startup reports no loss.
        EndRecovery(disk, MemoryFirst);
        Assert.Equal((5, RecoveryReason.None), Start(disk, MemoryFirst));
    }

    [Fact]
    public void If_the_disk_fails_every_operation_the_loss_marker_is_kept_in_the_memory_of_the_machine()
    {
        var note = new Note();
        WriteAheadLogOptions options = MemoryFirst with { MachineNote = note };
        var disk = new SimulatedDisk();
        WriteUnsynced(disk, options, new FaultFrom(0, new DiskFault(DiskFaultKind.IoError), Enum.GetValues<DiskOperationKind>()));
        Assert.True(note.IsThere);

        // The disk is repaired and mounted again, and has only the synced data.
        LogHarness.LoseEverythingUnsynced(disk);
        Assert.Equal((5, RecoveryReason.UnsyncedLost), Start(disk, options));
        Assert.False(note.IsThere);
        EndRecovery(disk, options);
        Assert.Equal((5, RecoveryReason.None), Start(disk, options));
    }

    /// <summary>
    /// The process is killed, and the next one fails before it has synced what it found. Each operation of two startups fails in turn.
    /// </summary>
    [Theory]
    [InlineData(DiskFaultKind.IoError)]
    [InlineData(DiskFaultKind.CrashBefore)]
    [InlineData(DiskFaultKind.CrashAfter)]
    public void A_failed_startup_does_not_hide_a_loss_from_the_next_one(DiskFaultKind second)
    {
        var killed = new SimulatedDisk();
        WriteUnsynced(killed, MemoryFirst, null);
        Assert.Equal((8, RecoveryReason.None), Start(killed.Copy(), MemoryFirst));
        foreach (DiskOperation first in OperationsOfStart(killed))
        {
            SimulatedDisk failed = killed.Copy();
            FailStart(failed, first, DiskFaultKind.IoError);
            Expect(failed.Copy(), $"{first}");
            foreach (DiskOperation next in OperationsOfStart(failed))
            {
                SimulatedDisk again = failed.Copy();
                FailStart(again, next, second);
                Expect(again, $"{first}, then {next}");
            }
        }
    }

    [Fact]
    public void In_disk_first_mode_a_failed_sync_loses_no_acknowledged_entry()
    {
        var disk = new SimulatedDisk();
        WriteUnsynced(disk, LogHarness.Tiny, new FaultFrom(0, new DiskFault(DiskFaultKind.IoError), DiskOperationKind.Sync));
        Assert.Equal((5, RecoveryReason.None), StartAfterDrop(disk, LogHarness.Tiny));
    }

    /// <summary>Five entries are synced, three more are acknowledged, and then the process ends.</summary>
    private static void WriteUnsynced(SimulatedDisk disk, WriteAheadLogOptions options, IDiskFaults? faults)
    {
        using (WriteAheadLog log = LogHarness.Open(disk, options))
        {
            log.Write(new PersistBatch { Ticket = 1, HardState = new HardState(1, new NodeId(1)) });
            LogHarness.Append(log, term: 1, firstIndex: 1, count: 5);
            log.Write(LogHarness.Batch(StorageUnderTest.MakeEntry(1, 6), StorageUnderTest.MakeEntry(1, 7), StorageUnderTest.MakeEntry(1, 8)));
            disk.Faults = faults;
            if (faults is not null) Assert.ThrowsAny<IOException>(log.Sync);
        }

        disk.Faults = null;
        disk.ProcessCrash();
    }

    private static DiskOperation[] OperationsOfStart(SimulatedDisk disk)
    {
        var recorder = new OperationRecorder();
        SimulatedDisk dry = disk.Copy();
        dry.Faults = recorder;
        Start(dry, MemoryFirst);
        return [.. recorder.Operations];
    }

    private static void FailStart(SimulatedDisk disk, DiskOperation at, DiskFaultKind kind)
    {
        disk.Faults = new FaultAt(at.Ordinal, new DiskFault(kind));
        Assert.ThrowsAny<Exception>(() => Start(disk, MemoryFirst));
        disk.Faults = null;
        disk.ProcessCrash();
        disk.DropUnwritten();
    }

    private static void Expect(SimulatedDisk disk, string after)
    {
        (int count, RecoveryReason reason) = Start(disk, MemoryFirst);
        Assert.True(count == 8 || reason == RecoveryReason.UnsyncedLost, $"{count} entries are left after {after}, and the start says {reason}");
    }

    private static (int Entries, RecoveryReason Reason) StartAfterDrop(SimulatedDisk disk, WriteAheadLogOptions options)
    {
        disk.DropUnwritten();
        return Start(disk, options);
    }

    private static (int Entries, RecoveryReason Reason) Start(SimulatedDisk disk, WriteAheadLogOptions options)
    {
        int count = 0;
        using var log = new WriteAheadLog(disk, options);
        LogRecovery found = log.Open(_ => count++);
        return (count, found.Recovery);
    }

    private static void EndRecovery(SimulatedDisk disk, WriteAheadLogOptions options)
    {
        using WriteAheadLog log = LogHarness.Open(disk, options);
        log.Write(new PersistBatch { Ticket = 1, Recovery = RecoveryReason.None });
        log.Sync();
    }

    private sealed class Note : IMachineNote
    {
        public bool IsThere { get; private set; }

        public void Write() => IsThere = true;

        public void Remove() => IsThere = false;
    }
}
