using DEngine.Testing.Disk;

namespace DEngine.Testing;

/// <summary>Injects one fault into the operation with the given ordinal.</summary>
internal sealed class FaultAt(long ordinal, DiskFault fault) : IDiskFaults
{
    public DiskFault Before(in DiskOperation operation) => operation.Ordinal == ordinal ? fault : DiskFault.None;
}
