using DEngine.Core.Persistence;
using DEngine.Protocol.Log;

namespace DEngine.Core.Snapshots;

/// <summary>
/// An <see cref="ISnapshotStorage"/> from which startup can reinstate a snapshot that an earlier startup has set aside, that is, taken out of use
/// without deleting it because it could not be read.
/// </summary>
internal interface ISetAsideSnapshots
{
    /// <summary>Returns the snapshots that have been set aside, newest first. Positions that also have a snapshot in use are omitted.</summary>
    IReadOnlyList<SnapshotId> ListSetAside();

    /// <summary>Loads a snapshot that has been set aside, as <see cref="ISnapshotStorage.Load"/> does. The snapshot stays set aside.</summary>
    /// <exception cref="StorageDamagedException">The snapshot is still corrupted.</exception>
    SnapshotId LoadSetAside(SnapshotId snapshot, SnapshotRestore restore);

    /// <summary>Durably puts a snapshot back into use.</summary>
    void Reinstate(SnapshotId snapshot);
}
