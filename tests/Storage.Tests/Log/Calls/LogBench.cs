using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Tests.Wal.Replay;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Testing;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal.Calls;

/// <summary>
/// A test fixture that holds a log on its own simulated disk, and can reopen it as a restarted process would. An entry takes 88 bytes, so 32
/// entries fill a segment up to the space that is reserved for control records.
/// </summary>
internal sealed class LogBench : IDisposable
{
    private WriteAheadLog? _log;

    public SimulatedDisk Disk { get; } = new();

    public WriteAheadLogOptions Options { get; set; } = LogHarness.Tiny;

    public WriteAheadLog Log => _log!;

    /// <summary>The sequence numbers of the existing segments.</summary>
    public string Segments => string.Join(' ', new SegmentFiles(Disk, Options).List());

    public static WriteAheadLogOptions MemoryFirst(long boot) => LogHarness.Tiny with { AcknowledgesUnsynced = boot != 0, BootId = boot };

    public static PersistBatch Entry(long index, int payloadBytes = 40) => LogHarness.Batch(StorageUnderTest.MakeEntry(1, index, payloadBytes));

    /// <summary>Ends the process that has the log open, if there is one, and opens the log.</summary>
    public LogRecovery Open(long snapshot = 0)
    {
        _log?.Dispose();
        _log = new WriteAheadLog(Disk, Options);
        return _log.Open(_ => { }, snapshot == 0 ? default : new LogPosition(1, snapshot));
    }

    /// <summary>Creates a log with the given number of synced entries.</summary>
    public void Begin(int entries)
    {
        Open();
        LogHarness.Append(Log, 1, 1, entries);
    }

    public void Commit(PersistBatch batch)
    {
        Log.Write(batch);
        Log.Sync();
    }

    /// <summary>Creates a log, corrupts one entry, and reopens the log.</summary>
    public void BeginWithGap(int entries, long lost)
    {
        Begin(entries);
        LogCorruptor.Garble(Disk, lost);
        Assert.True(Open().MayBeFilled);
    }

    /// <summary>Creates a log in which one entry was lost and then repaired.</summary>
    public void BeginWithRepairedGap(int entries, long lost, RecoveryReason? recovery = RecoveryReason.None)
    {
        BeginWithGap(entries, lost);
        Commit(new PersistBatch { Recovery = recovery, FilledThrough = entries, Fills = { StorageUnderTest.MakeEntry(1, lost, 40) } });
    }

    /// <summary>Reads the hard-state file as it is now, or as it would be after a power loss.</summary>
    public HardStateFile Copy(bool isDurable = false)
    {
        SimulatedDisk image = Disk.Copy();
        if (isDurable) LogHarness.LoseEverythingUnsynced(image);
        var copy = new HardStateFile(image);
        copy.Read();
        return copy;
    }

    /// <summary>Ends the process, and changes the content of the hard-state file.</summary>
    public void ChangeHardStateFile(HardState? vote = null, LogCompleteness? completeness = null, long? committed = null)
    {
        _log?.Dispose();
        using var copy = new HardStateFile(Disk);
        copy.Read();
        copy.Open(vote ?? copy.Newest, completeness ?? copy.Completeness, copy.Reach, committed ?? copy.Committed);
        Disk.SyncDirectory();
    }

    /// <summary>Returns the kinds of all records other than entries, in order.</summary>
    public string ControlRecordKinds()
    {
        List<RecordKind> kinds = [];
        LogInspection.Read(Disk, (in LoggedRecord record) => kinds.Add(record.Header.Kind));
        return string.Join(' ', kinds.Where(kind => kind != RecordKind.Entry));
    }

    public void LeaveFree(long bytes) => Disk.CapacityBytes = Disk.UsedBytes + bytes;

    public void Dispose()
    {
        _log?.Dispose();
        Disk.Dispose();
    }
}
