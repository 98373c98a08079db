using DEngine.Simulation.Invariants.Logs;
using DEngine.Simulation.Invariants.Saves;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Disks;

/// <summary>
/// The pending faults of one disk, and a record of where its bytes were written. A group is the log records that are written between two syncs. It is
/// confirmed once it is durable and a later group has been written and synced. Corruption is injected only into confirmed groups, because only there
/// must the storage be able to tell it from a torn tail.
/// </summary>
internal sealed class DiskFaults : IDiskFaults
{
    private readonly List<Armed> _armed = [];
    private readonly List<Extent> _confirmed = [];
    private readonly List<Extent> _last = [];
    private readonly List<Extent> _group = [];
    private Extent? _copy;
    private DiskFaultStep? _failure;
    private bool _hasRejected;
    private (DiskFaultStep Step, string Suffix, Func<bool>? IsOver)? _failingReads;

    /// <summary>
    /// The latest triggered fault that ends the process, until it is taken. A write that is rejected for lack of space does not end the process.
    /// </summary>
    public DiskFaultStep? Fired { get; private set; }

    /// <summary>The steps whose faults have been triggered.</summary>
    public HashSet<Step> Struck { get; } = new(ReferenceEqualityComparer.Instance);

    /// <summary>Whether a read has failed in this incarnation of the process, which may treat that as corruption.</summary>
    public bool HasFailedRead => FailedReads > 0;

    public int FailedReads { get; set; }

    public StepReads Reads { get; } = new();

    /// <summary>The disk's bad sectors. Like corruption, they survive <see cref="Disarm"/>.</summary>
    public BadSectors Sectors { get; } = new();

    /// <summary>The pending misdirected write, or null if there is none. It is discarded when the process ends.</summary>
    public MisdirectedWrite? Misdirected { get; set; }

    /// <summary>The sync checker of the most recently started process.</summary>
    public SyncChecker? Syncs { get; set; }

    /// <summary>The disk, whose capacity can reject a write just as an injected fault does.</summary>
    public SimulatedDisk? Disk { get; set; }

    /// <summary>The checker for the running process, or null while the process is starting.</summary>
    public LogFileChecker? Files { get; set; }

    /// <inheritdoc cref="Files"/>
    public PowerCutChecker? PowerCuts { get; set; }

    /// <inheritdoc cref="Files"/>
    public FallbackCheckpointChecker? FallbackChecker { get; set; }

    /// <summary>Whether a write has been rejected for lack of space since the last call of <see cref="TakeWriteRejection"/>.</summary>
    public bool HasRejected => _hasRejected;

    public void Arm(DiskFaultStep step) => _armed.Add(new Armed(step, step.Count));

    public bool AreReadsFailing => _failingReads is { } reads && reads.IsOver?.Invoke() != true;

    /// <summary>Makes every read fail until <see cref="EndFailingReads"/> is called, in this process and later ones. The bytes stay intact.</summary>
    /// <param name="node">The node that owns this disk.</param>
    /// <param name="suffix">The file name suffix. Only reads of files with this suffix fail.</param>
    /// <param name="down">How long a process stays down if a failed read terminates it.</param>
    /// <param name="isOver">Ends the failures without that call.</param>
    public void FailReads(int node, string suffix, TimeSpan down, Func<bool>? isOver = null) =>
        _failingReads = (new DiskFaultStep(node, DiskFaultKind.IoError, DiskOperationKind.Read, 1, 0, down), suffix, isOver);

    public void EndFailingReads() => (_failingReads, Fired) = (null, null);

    /// <summary>Cancels all pending faults.</summary>
    public void Disarm()
    {
        _armed.Clear();
        Misdirected = null;
        Fired = null;
    }

    public DiskFaultStep? TakeFired()
    {
        DiskFaultStep? fired = Fired;
        Fired = null;
        return fired;
    }

    /// <summary>
    /// Returns and clears the device error that the process has encountered, or returns null if there is none. Something else may end the process just after
    /// the error.
    /// </summary>
    public DiskFaultStep? TakeFailure()
    {
        DiskFaultStep? failure = _failure;
        _failure = null;
        return failure;
    }

    /// <summary>Returns whether a write has been rejected for lack of space since the last call.</summary>
    public bool TakeWriteRejection()
    {
        bool hasRejected = _hasRejected;
        _hasRejected = false;
        return hasRejected;
    }

    public DiskFault Before(in DiskOperation operation)
    {
        DiskFault fault = Strike(operation);
        if (fault.Kind != DiskFaultKind.Full && !ExceedsCapacity(operation)) Syncs?.Before(operation);
        Reads.Before(operation);
        PowerCuts?.Before(operation);
        if (fault.Kind != DiskFaultKind.Full) FallbackChecker?.Before(operation);
        Files?.Before(operation, isRejected: fault.Kind == DiskFaultKind.Full);
        return fault;
    }

    private bool ExceedsCapacity(in DiskOperation write) => write.Kind == DiskOperationKind.Write && Disk is { } disk
        && disk.FreeBytes < write.Length && disk.Shown().Contains(write.File) && write.Offset + write.Length - disk.LengthOf(write.File) > disk.FreeBytes;

    private DiskFault Strike(in DiskOperation operation)
    {
        RecordWrittenExtent(operation);
        Misdirected?.Before(operation);
        if (_failingReads is var (failing, suffix, _) && operation.Kind == DiskOperationKind.Read && AreReadsFailing
            && operation.File.EndsWith(suffix, StringComparison.Ordinal))
        {
            (Fired, FailedReads) = (failing, FailedReads + 1);
            return new DiskFault(DiskFaultKind.IoError);
        }

        if (!Sectors.IsEmpty && Sectors.Strike(operation))
        {
            FailedReads++;
            return new DiskFault(DiskFaultKind.IoError);
        }

        for (int i = 0; i < _armed.Count; i++)
        {
            Armed armed = _armed[i];
            DiskFaultStep step = armed.Step;
            if (step.Operation is { } wanted ? operation.Kind != wanted : !operation.IsMutation) continue;
            if (armed.Left > 1)
            {
                _armed[i] = armed with { Left = armed.Left - 1 };
                continue;
            }

            _armed.RemoveAt(i);
            Struck.Add(step);
            if (step is { Fault: DiskFaultKind.IoError, Operation: DiskOperationKind.Read }) FailedReads++;
            if (step.Fault != DiskFaultKind.Full) Fired = step;
            if (step.Fault == DiskFaultKind.IoError) _failure = step;
            _hasRejected |= step.Fault == DiskFaultKind.Full;
            return new DiskFault(step.Fault, KeptBytes(step, operation.Length));
        }

        return DiskFault.None;
    }

    /// <summary>
    /// Records where bytes are written. For the copy of the term and vote, only synced writes are recorded. That file is rewritten with every group to record
    /// how far the log extends, so it would otherwise make up most of the targets for corruption.
    /// </summary>
    private void RecordWrittenExtent(in DiskOperation operation)
    {
        bool isCopy = operation.File == HardStateFile.Name;
        switch (operation.Kind)
        {
            case DiskOperationKind.Write when isCopy:
                _copy = new Extent(operation.File, operation.Offset, operation.Length);
                break;
            case DiskOperationKind.Write:
                _group.Add(new Extent(operation.File, operation.Offset, operation.Length));
                break;
            case DiskOperationKind.Sync when isCopy && _copy is { } copy:
                _group.Insert(0, copy);
                _copy = null;
                break;
            default:
                break;
        }
    }

    /// <summary>Begins a group of records, which consists of everything up to the next sync.</summary>
    public void BeginGroup() => _group.Clear();

    /// <summary>Ends a group that has been written and synced. The groups before it are now confirmed.</summary>
    public void EndGroup()
    {
        if (_group.Count == 0) return;
        _confirmed.AddRange(_last);
        _last.Clear();
        _last.AddRange(_group);
        _group.Clear();
    }

    /// <summary>
    /// Returns the byte at the fraction <paramref name="where"/> / 2^63 of the bytes that were synced long enough ago. Returns null if there are no such bytes,
    /// or if unconfirmed data has overwritten that byte since. That can happen because zeros are written ahead of use, and are confirmed long before the
    /// records that replace them.
    /// </summary>
    public (string File, long Offset)? Locate(SimulatedDisk disk, long where)
    {
        long total = 0;
        foreach (Extent extent in _confirmed) total += disk.Exists(extent.File) ? extent.Length : 0;
        string[] snapshots =
            [.. disk.Shown().Where(name => name.EndsWith(".snap", StringComparison.Ordinal) || name.EndsWith(".page", StringComparison.Ordinal))];
        foreach (string snapshot in snapshots) total += disk.Peek(snapshot).Length;
        if (total == 0) return null;
        long pick = (long)Math.BigMul((ulong)where << 1, (ulong)total, out _);
        foreach (string snapshot in snapshots)
        {
            int length = disk.Peek(snapshot).Length;
            if (pick < length) return (snapshot, pick);
            pick -= length;
        }

        foreach (Extent extent in _confirmed)
        {
            if (!disk.Exists(extent.File)) continue;
            if (pick < extent.Length) return IsConfirmed(extent.File, extent.Offset + pick) ? (extent.File, extent.Offset + pick) : null;
            pick -= extent.Length;
        }

        return null;
    }

    /// <summary>Returns how many consecutive bytes from an offset are outside the unconfirmed groups. The result is at least 1.</summary>
    public int CountConfirmed(string file, long offset, int count)
    {
        int witnessed = 1;
        while (witnessed < count && IsConfirmed(file, offset + witnessed)) witnessed++;
        return witnessed;
    }

    private bool IsConfirmed(string file, long offset) => !Covers(_last, file, offset) && !Covers(_group, file, offset);

    private static bool Covers(List<Extent> extents, string file, long offset) => extents.Exists(extent => extent.Holds(file, offset));

    /// <summary>Returns how many bytes of a torn write are kept. Half of the time, the length is rounded down to a possible record boundary.</summary>
    private static int KeptBytes(DiskFaultStep step, int length)
    {
        int kept = step.KeptBytes % (length + 1);
        return step.KeptBytes % 2 == 0 ? kept & ~7 : kept;
    }

    private readonly record struct Armed(DiskFaultStep Step, int Left);

    private readonly record struct Extent(string File, long Offset, int Length)
    {
        public bool Holds(string file, long offset) => offset >= Offset && offset < Offset + Length && File == file;
    }
}
