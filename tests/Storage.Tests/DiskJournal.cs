using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests;

/// <summary>Records each later change to a disk, such as "write 1.log" or "sync ." for the directory, and can make chosen changes fail.</summary>
internal sealed class DiskJournal : IDiskFaults
{
    private readonly Func<string, DiskFault>? _decide;

    public DiskJournal(SimulatedDisk disk, Func<string, DiskFault>? decide = null) => (disk.Faults, _decide) = (this, decide);

    public List<string> Changes { get; } = [];

    /// <summary>Creates a journal that fails every change whose description begins with the given words.</summary>
    public static DiskJournal Failing(SimulatedDisk disk, string words, DiskFaultKind kind, int keptBytes = 0) =>
        new(disk, change => change.StartsWith(words, StringComparison.Ordinal) ? new DiskFault(kind, keptBytes) : DiskFault.None);

    /// <summary>Returns a segment's name without the common prefix and the leading zeros.</summary>
    public static string Short(string file) => file.StartsWith("wal-0", StringComparison.Ordinal) ? file[4..].TrimStart('0') : file;

    public static string FilesOf(SimulatedDisk disk) => string.Join(' ', disk.Shown().Select(Short));

    public DiskFault Before(in DiskOperation operation)
    {
        if (!operation.IsMutation) return DiskFault.None;
        Changes.Add(operation.Kind == DiskOperationKind.SyncDirectory ? "sync ." : $"{operation.Kind.ToString().ToLowerInvariant()} {Short(operation.File)}");
        return _decide?.Invoke(Changes[^1]) ?? DiskFault.None;
    }

    public override string ToString() => string.Join(", ", Changes);
}
