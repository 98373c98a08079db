using DEngine.Directories;
using DEngine.Protocol.Messages;

namespace DEngine;

/// <content>Backups.</content>
public sealed partial class EmbeddedEngine
{
    /// <summary>
    /// Writes everything replicated, sessions included, as of one entry: a backup. It has every write that was acknowledged, at any node, before this was
    /// called, unless less is asked for. The node goes on meanwhile. The format is that of docs/internals/snapshot-format.md; <c>dengine snapshot restore</c> reads it.
    /// </summary>
    /// <param name="destination">Stays the caller's. What has come there is whole only when this has returned.</param>
    /// <param name="consistency">What it may rely on. <see cref="ReadConsistency.Eventual"/>: what this node has applied, also where no leader can be elected
    /// any more.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <returns>Index of the last entry whose effect is in it.</returns>
    /// <exception cref="NoLeaderException">No leader could confirm what is up to date.</exception>
    /// <exception cref="NotReadyException">The node is stopping or has stopped, its state is in doubt, or it has applied nothing.</exception>
    /// <exception cref="OverloadedException">Two backups are being written already, or one of a store that fills the memory.</exception>
    /// <exception cref="IOException">A value turns out to be damaged on this node's disk. The message names the file.</exception>
    public Task<long> WriteSnapshotAsync(
        Stream destination, ReadConsistency consistency = ReadConsistency.Linearizable, CancellationToken cancellationToken = default) =>
        Parts.Backups.WriteSnapshotAsync(by: null, destination, consistency, cancellationToken);

    /// <summary>
    /// Writes a full backup into the archive that <c>backup.to</c> names, and waits until it is there. Any node with data can. The backup has every write that
    /// was acknowledged before this was called, and it expires like the scheduled ones.
    /// </summary>
    /// <param name="cancellationToken">Ends the waiting; a backup that has begun goes on.</param>
    /// <returns>The backup's point, as <see cref="BackupArchive"/> takes it.</returns>
    /// <exception cref="InvalidRequestException">The node has no archive, or the cluster's feature level is too low for it.</exception>
    /// <exception cref="NoLeaderException">No leader could confirm what is up to date.</exception>
    /// <exception cref="NotReadyException">The node is stopping, or has not learned from the leader where the archive goes on.</exception>
    /// <exception cref="IOException">The archive has not taken the backup. The message says why.</exception>
    public async Task<RestorePoint> BackUpNowAsync(CancellationToken cancellationToken = default)
    {
        (long revision, string history) = await Parts.Backups.BackUpNowAsync(by: null, cancellationToken).ConfigureAwait(false);
        return new RestorePoint { Revision = revision, History = history };
    }

    /// <summary>Makes the data directory of one node of a new cluster from a backup. Do it for each node but witnesses, before they start.</summary>
    /// <param name="backup">Read to its end; stays the caller's. A copy is kept in the directory meanwhile.</param>
    /// <param name="dbRootDir">As in the node's configuration.</param>
    /// <param name="nodeId">The node; its directory in there is absent, or has no data. No node starts on it until a restore has finished.</param>
    /// <param name="services">With the state machines that the backup holds. Its logger is warned if no node could start, as on a volume that is too small.</param>
    /// <param name="cancellationToken">Gives up while the stream is read.</param>
    /// <returns>Index of the last entry whose effect is in it.</returns>
    /// <exception cref="InvalidDataException">The backup is damaged, or is of level 0.1 and holds a state machine that is not given. Nothing was restored.</exception>
    /// <exception cref="IOException">The directory is not empty, or cannot be written.</exception>
    public static Task<long> RestoreSnapshotAsync(
        Stream backup, string dbRootDir, uint nodeId, EngineServices? services = null, CancellationToken cancellationToken = default) =>
        RestoreSnapshotAsync(backup, dbRootDir, nodeId, services, bumpRevision: 0, cancellationToken);

    /// <summary>
    /// Restores a backup so that the new cluster's revisions go on above those that the old one has given out since. Fencing numbers then never fall, and
    /// watchers of the old cluster are told that their revision is compacted.
    /// </summary>
    /// <param name="backup">Read to its end; stays the caller's. A copy is kept in the directory meanwhile.</param>
    /// <param name="dbRootDir">As in the node's configuration.</param>
    /// <param name="nodeId">The node; its directory in there is absent, or has no data. No node starts on it until a restore has finished.</param>
    /// <param name="services">With the state machines that the backup holds. Its logger is warned if no node could start, as on a volume that is too small.</param>
    /// <param name="bumpRevision">
    /// Added to the backup's index; the same for every node, and more than the entries written since the backup. Unless it is 0, the backup's history is dropped.
    /// </param>
    /// <param name="cancellationToken">Gives up while the stream is read.</param>
    /// <returns>The backup's index plus the bump.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The bump is negative, or takes the index above 2^47. Nothing was restored.</exception>
    /// <exception cref="InvalidDataException">The backup is damaged, or is of level 0.1 and holds a state machine that is not given. Nothing was restored.</exception>
    /// <exception cref="IOException">The directory is not empty, or cannot be written.</exception>
    public static async Task<long> RestoreSnapshotAsync(
        Stream backup, string dbRootDir, uint nodeId, EngineServices? services, long bumpRevision, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(backup);
        return await OfflineBackups.RestoreAsync(backup, Path.Combine(dbRootDir, $"{nodeId}"), services, bumpRevision, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Writes all that the directory of a stopped node holds as a backup, for when a majority is lost. The directory stays as it is.</summary>
    /// <param name="directory">db_root_dir and the node's id, such as db/1. A copy is kept inside it meanwhile, or beside it if only there is room.</param>
    /// <param name="destination">Written synchronously; stays the caller's.</param>
    /// <param name="services">With the state machines that the node had.</param>
    /// <returns>Why writes that this node had acknowledged may be missing; empty: none is.</returns>
    /// <exception cref="InvalidDataException">The directory is of level 0.1 and holds a state machine that is not given.</exception>
    /// <exception cref="IOException">A node runs on it, it holds no data, or it cannot be read.</exception>
    public static Task<string> SaveDirectoryAsync(string directory, Stream destination, EngineServices? services = null) =>
        Task.Run(() => OfflineBackups.Save(directory, bytes => destination.Write(bytes.Span), services: services));
}
