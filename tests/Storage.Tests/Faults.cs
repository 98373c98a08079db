using DEngine.Storage.Wal;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests;

/// <summary>
/// Fails every operation of the given kinds from an ordinal onward, until it is removed. A full disk does not affect an existing hard-state file,
/// because that file is overwritten in place.
/// </summary>
internal sealed class FaultFrom(long ordinal, DiskFault fault, params DiskOperationKind[] kinds) : IDiskFaults
{
    /// <summary>The ordinal from which the hard-state file exists. A new log creates the file in its first few operations.</summary>
    public const long HardStateFileExistsFrom = 8;

    public DiskFault Before(in DiskOperation operation) =>
        operation.Ordinal >= ordinal && kinds.Contains(operation.Kind) && !IsOverwritten(operation) ? fault : DiskFault.None;

    private bool IsOverwritten(in DiskOperation operation) =>
        fault.Kind == DiskFaultKind.Full && operation is { Kind: DiskOperationKind.Write, File: HardStateFile.Name, Ordinal: >= HardStateFileExistsFrom };
}
