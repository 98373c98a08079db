using DEngine.Simulation.Scenarios.Steps;
using DEngine.Storage.Identity;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Nodes;

/// <summary>The node actions that are used mainly by scenarios, and the counters that show whether a scenario's line has had an effect.</summary>
internal sealed partial class SimulatedNode
{
    /// <summary>A counter that increases whenever a file is corrupted or lost.</summary>
    public long CorruptionCount { get; private set; }

    /// <summary>How often an event has had to wait for the end of a pause.</summary>
    public long EventsPaused { get; set; }

    /// <summary>How often a job has had to wait for a disk that hangs.</summary>
    public long JobsHung { get; set; }

    public long SlowPasses { get; private set; }

    public bool IsSlow => _world.Queue.Now < _slowUntil;

    /// <summary>The incarnations of the process that crashed between two effects of a pass.</summary>
    public HashSet<int> IncarnationsEndedInPass { get; } = [];

    /// <summary>The thread reads whose point in a pass was reached.</summary>
    public HashSet<ThreadReadStep> ReachedReads { get; } = new(ReferenceEqualityComparer.Instance);

    /// <summary>Returns whether a job is waiting for a part of the disk that hangs indefinitely.</summary>
    public bool HasWaitingJob(DiskPart part) => FindWaitingJob(part) >= 0;

    public SimulationEvent? TakeWaitingJob(DiskPart part)
    {
        int at = FindWaitingJob(part);
        if (at < 0) return null;
        SimulationEvent job = _deferred[at];
        _deferred.RemoveAt(at);
        return job;
    }

    /// <summary>Corrupts the record or file that the step names, if it exists on the disk.</summary>
    public void CorruptNamed(NamedDamageStep step)
    {
        string file = step.IsIdentity ? DirectoryIdentity.FileName : HardStateFile.Name;
        if ((step.Entry is { } index ? FindRecordOf(index) : FindWholeFile(file)) is not { } place || step.Offset >= place.Length) return;
        OnCorrupted(place.File);
        int bits = Math.Max(1, 8 * Math.Min(step.Bytes, place.Length - step.Offset));
        for (int bit = 0; bit < bits; bit++) Disk.FlipBit(place.File, place.Offset + step.Offset + (bit / 8), bit % 8);
    }

    private int FindWaitingJob(DiskPart part) => PausedUntil > _world.Queue.Now
        ? -1
        : _deferred.FindIndex(job => Accepts(job)
            && (job.Kind, part) is (EventKind.DiskDone or EventKind.FlushDue, not DiskPart.Snapshots) or (EventKind.SnapshotStep, not DiskPart.Log));

    private Found? FindWholeFile(string file) => Disk.Shown().Contains(file, StringComparer.Ordinal) ? new Found(file, 0, Disk.Peek(file).Length) : null;

    /// <summary>Returns the newest record with this index, which has replaced any older ones.</summary>
    private Found? FindRecordOf(long index)
    {
        if (!HasLogToInspect(Disk)) return null;
        SimulatedDisk copy = Disk.Copy();
        copy.ProcessCrash();
        Found? found = null;
        LogInspection.Read(copy, (in LoggedRecord record) =>
        {
            if (record.IsEntry && record.Position.Index == index) found = new Found(record.File, record.Offset, (int)record.Length);
        });
        return found;
    }
}
