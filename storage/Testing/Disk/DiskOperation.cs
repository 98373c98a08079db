using DEngine.Storage.Disk;

namespace DEngine.Testing.Disk;

/// <summary>Specifies the kind of an operation on a <see cref="SimulatedDisk"/>.</summary>
public enum DiskOperationKind : byte
{
    /// <summary>A call to <see cref="IDisk.Create"/>.</summary>
    Create,

    /// <summary>A call to <see cref="IDisk.Open"/>.</summary>
    Open,

    /// <summary>A call to <see cref="IDiskFile.Read"/>.</summary>
    Read,

    /// <summary>A call to <see cref="IDiskFile.Write"/>.</summary>
    Write,

    /// <summary>A call to <see cref="IDiskFile.SetLength"/>.</summary>
    SetLength,

    /// <summary>A call to <see cref="IDiskFile.Sync"/>.</summary>
    Sync,

    /// <summary>A call to <see cref="IDisk.Rename"/>.</summary>
    Rename,

    /// <summary>A call to <see cref="IDisk.Delete"/>.</summary>
    Delete,

    /// <summary>A call to <see cref="IDisk.List"/>.</summary>
    List,

    /// <summary>A call to <see cref="IDisk.SyncDirectory"/>.</summary>
    SyncDirectory,
}

/// <summary>Describes an operation that is about to run on a <see cref="SimulatedDisk"/>.</summary>
/// <param name="Kind">The kind of operation.</param>
/// <param name="Ordinal">
/// The zero-based sequence number of the operation on this disk, which continues across crashes. Together with the kind, it is a stable key for fault
/// injection.
/// </param>
/// <param name="File">The file name, which for a rename is the old name. It is empty for operations on the directory itself.</param>
/// <param name="Offset">The byte offset in the file, or the new length for <see cref="DiskOperationKind.SetLength"/>.</param>
/// <param name="Length">The number of bytes to read or write.</param>
public readonly record struct DiskOperation(DiskOperationKind Kind, long Ordinal, string File, long Offset, int Length)
{
    /// <summary>Gets a value that indicates whether the operation modifies the disk, so that a crash could leave it incomplete.</summary>
    public bool IsMutation => Kind is not (DiskOperationKind.Open or DiskOperationKind.Read or DiskOperationKind.List);
}
