using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Disks;

/// <summary>The regions of a disk in which every read fails, in this process and later ones, until the region is rewritten or its file is deleted.</summary>
internal sealed class BadSectors
{
    private readonly List<(string File, long Offset, long Length)> _places = [];

    public bool IsEmpty => _places.Count == 0;

    public void Add(string file, long offset, long length) => _places.Add((file, offset, length));

    /// <summary>Removes all bad sectors, when the node gets a different disk.</summary>
    public void Clear() => _places.Clear();

    public bool AnyInRange(string file, long offset = 0, long length = int.MaxValue) => _places.Exists(place => Overlaps(place, file, offset, length));

    /// <summary>Applies a disk operation to the bad sectors. A write clears those that it overlaps, and a create or delete clears all of the file's.</summary>
    /// <returns>True if the operation is a read that touches a bad sector, and so must fail.</returns>
    public bool Strike(DiskOperation operation)
    {
        if (operation.Kind is DiskOperationKind.Create or DiskOperationKind.Delete) _ = _places.RemoveAll(place => place.File == operation.File);
        if (operation.Kind == DiskOperationKind.Write) _ = _places.RemoveAll(place => Overlaps(place, operation.File, operation.Offset, operation.Length));
        return operation.Kind == DiskOperationKind.Read && AnyInRange(operation.File, operation.Offset, operation.Length);
    }

    private static bool Overlaps((string File, long Offset, long Length) place, string file, long offset, long length) =>
        place.File == file && offset < place.Offset + place.Length && place.Offset < offset + length;
}
