using DEngine.Protocol.Primitives;
using DEngine.Simulation.Oracle;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.PropertyTests.LogWriting;

/// <summary>Lets operations that change a disk fail by chance. Errors and refusals tend to come in rows; names, which seldom change, fail more often.</summary>
internal sealed class DrawnDiskFaults(ulong seed) : IDiskFaults
{
    private DeterministicRandom _random = new(seed);
    private DiskFaultKind _last;

    /// <summary>Of a write.</summary>
    public double Chance { get; set; }

    /// <summary>Of all faults, the share of refusals for lack of room.</summary>
    public double FullShare { get; init; } = 0.6;

    /// <summary>Told each operation that changes the disk, and what becomes of it.</summary>
    public Action<DiskOperation, DiskFaultKind>? Watcher { get; set; }

    public DiskFault Before(in DiskOperation operation)
    {
        if (!operation.IsMutation) return default;
        _last = Chance == 0 ? DiskFaultKind.None : Draw(operation.Kind);
        Watcher?.Invoke(operation, _last);
        if (_last == DiskFaultKind.None) return default;

        // Two writes that end within different halves of a place of the copy would damage it.
        return new DiskFault(_last, (int)(operation.File == VoteCopy.File ? 256 * _random.Next(3) : _random.Next(operation.Length + 50)));
    }

    private DiskFaultKind Draw(DiskOperationKind kind)
    {
        // A refused sync is final, and would end most lives.
        bool mayBeFull = kind is not (DiskOperationKind.Sync or DiskOperationKind.SyncDirectory) || _random.Chance(0.15);
        if (_last == DiskFaultKind.IoError && _random.Chance(0.3)) return _last;
        if (_last == DiskFaultKind.Full && mayBeFull && _random.Chance(0.4)) return _last;
        if (!_random.Chance(kind is DiskOperationKind.Delete or DiskOperationKind.Rename ? 2 * Chance : Chance)) return DiskFaultKind.None;
        if (_random.Chance(FullShare)) return mayBeFull ? DiskFaultKind.Full : DiskFaultKind.None;
        return _random.Chance(0.6) ? DiskFaultKind.IoError : (DiskFaultKind)_random.Between((int)DiskFaultKind.CrashBefore, (int)DiskFaultKind.CrashAfter);
    }
}
