using DEngine.Protocol.Primitives;
using DEngine.Simulation.Oracle;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.PropertyTests.LogWriting;

/// <summary>
/// Randomly fails operations that change a disk. I/O errors and full-disk errors tend to come in bursts. Renames and deletes are rare, so they
/// fail more often.
/// </summary>
internal sealed class RandomDiskFaults(ulong seed) : IDiskFaults
{
    private DeterministicRandom _random = new(seed);
    private DiskFaultKind _last;

    /// <summary>The probability that a write fails.</summary>
    public double Chance { get; set; }

    /// <summary>The share of all faults that are full-disk errors.</summary>
    public double FullShare { get; init; } = 0.6;

    /// <summary>Called with each operation that changes the disk, and with its fault.</summary>
    public Action<DiskOperation, DiskFaultKind>? Watcher { get; set; }

    public DiskFault Before(in DiskOperation operation)
    {
        if (!operation.IsMutation) return default;
        _last = Chance == 0 ? DiskFaultKind.None : Generate(operation.Kind);
        Watcher?.Invoke(operation, _last);
        if (_last == DiskFaultKind.None) return default;

        // Two writes that end within different halves of a hard-state slot would corrupt it.
        return new DiskFault(_last, (int)(operation.File == VoteCopy.File ? 256 * _random.Next(3) : _random.Next(operation.Length + 50)));
    }

    private DiskFaultKind Generate(DiskOperationKind kind)
    {
        // A rejected sync is fatal, and would end most incarnations.
        bool mayBeFull = kind is not (DiskOperationKind.Sync or DiskOperationKind.SyncDirectory) || _random.Chance(0.15);
        if (_last == DiskFaultKind.IoError && _random.Chance(0.3)) return _last;
        if (_last == DiskFaultKind.Full && mayBeFull && _random.Chance(0.4)) return _last;
        if (!_random.Chance(kind is DiskOperationKind.Delete or DiskOperationKind.Rename ? 2 * Chance : Chance)) return DiskFaultKind.None;
        if (_random.Chance(FullShare)) return mayBeFull ? DiskFaultKind.Full : DiskFaultKind.None;
        return _random.Chance(0.6) ? DiskFaultKind.IoError : (DiskFaultKind)_random.Between((int)DiskFaultKind.CrashBefore, (int)DiskFaultKind.CrashAfter);
    }
}
