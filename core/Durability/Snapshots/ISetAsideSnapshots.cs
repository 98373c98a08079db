using DEngine.Core.Persistence;
using DEngine.Protocol.Log;

namespace DEngine.Core.Snapshots;

/// <summary>An <see cref="ISnapshotStorage"/> from which a start can take back a snapshot that an earlier start has set aside.</summary>
internal interface ISetAsideSnapshots
{
    /// <summary>Newest first. A position that also has a snapshot in use is left out.</summary>
    IReadOnlyList<SnapshotId> ListSetAside();

    /// <summary>As <see cref="ISnapshotStorage.Load"/>. The snapshot stays set aside.</summary>
    /// <exception cref="StorageDamagedException">It is still damaged.</exception>
    SnapshotId LoadSetAside(SnapshotId snapshot, SnapshotRestore restore);

    /// <summary>Puts the snapshot into use again, durably.</summary>
    void TakeBack(SnapshotId snapshot);
}
