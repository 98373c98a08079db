using DEngine.Directories;
using DEngine.Protocol.Messages;
using DEngine.Storage.Backups.Salvaging;

namespace DEngine;

/// <content>Backups.</content>
public sealed partial class EmbeddedEngine
{
    /// <summary>
    /// Writes a backup of all replicated state, including client sessions, to a stream while the node keeps running. The backup is consistent as of a single
    /// log entry, and by default contains every write that any node acknowledged before this call. <c>dengine snapshot restore</c> reads it, and
    /// docs/internals/snapshot-format.md describes the format.
    /// </summary>
    /// <param name="destination">The stream to write to. It is left open, and holds a complete backup only after this method has succeeded.</param>
    /// <param name="consistency">
    /// How up to date the backup must be. <see cref="ReadConsistency.Eventual"/> writes what this node has applied, and works even if no leader can be elected.
    /// </param>
    /// <param name="cancellationToken">A token that cancels the backup.</param>
    /// <returns>The index of the last log entry that the backup includes.</returns>
    /// <exception cref="NoLeaderException">No leader could confirm that this node is up to date.</exception>
    /// <exception cref="NotReadyException">The node is stopping or has stopped, its state may have diverged, or it has not applied any entries.</exception>
    /// <exception cref="OverloadedException">Two backups are already being written, or one is and the store fills the available memory.</exception>
    /// <exception cref="IOException">A value is corrupted on this node's disk. The message names the file.</exception>
    public Task<long> WriteSnapshotAsync(
        Stream destination, ReadConsistency consistency = ReadConsistency.Linearizable, CancellationToken cancellationToken = default) =>
        Parts.Backups.WriteSnapshotAsync(by: null, destination, consistency, cancellationToken);

    /// <summary>
    /// Writes a full backup to the archive (the continuous backup) that is configured in <c>backup.to</c>, and waits for it to complete. The backup contains
    /// every write that was acknowledged before this call, and expires like a scheduled backup. You can call this method on any node that stores data.
    /// </summary>
    /// <param name="cancellationToken">A token that cancels the wait. A backup that has already started continues.</param>
    /// <returns>The restore point of the backup, for use with <see cref="BackupArchive"/>.</returns>
    /// <exception cref="InvalidRequestException">The node has no archive, or the cluster's feature level is too low for archiving.</exception>
    /// <exception cref="NoLeaderException">No leader could confirm that this node is up to date.</exception>
    /// <exception cref="NotReadyException">The node is stopping, or has not yet received the archive's current position from the leader.</exception>
    /// <exception cref="IOException">The backup could not be written to the archive. The message says why.</exception>
    public async Task<RestorePoint> BackUpNowAsync(CancellationToken cancellationToken = default)
    {
        (long revision, string history) = await Parts.Backups.BackUpNowAsync(by: null, cancellationToken).ConfigureAwait(false);
        return new RestorePoint { Revision = revision, History = history };
    }

    /// <summary>
    /// Restores a backup into the data directory of one node of a new cluster. Call this method for every node except witnesses, before the nodes start.
    /// </summary>
    /// <param name="backup">The stream that contains the backup. It is read to its end, and left open. A temporary copy is kept in the data directory.</param>
    /// <param name="dbRootDir">The <c>db_root_dir</c> of the node's configuration.</param>
    /// <param name="nodeId">
    /// The node ID. The node's subdirectory must not exist, or must contain no data. A node cannot start on it until the restore has finished.
    /// </param>
    /// <param name="services">
    /// The services that provide the state machines in the backup. A warning is logged if a node could not start from the result, for example because the
    /// volume is too small.
    /// </param>
    /// <param name="cancellationToken">A token that cancels the restore while the stream is being read.</param>
    /// <returns>The index of the last log entry that the backup includes.</returns>
    /// <exception cref="InvalidDataException">
    /// The backup is corrupted or unusable, or it is at feature level 0.1 and contains a state machine that was not provided. Nothing was restored.
    /// </exception>
    /// <exception cref="IOException">The directory is not empty, or cannot be written.</exception>
    public static Task<long> RestoreSnapshotAsync(
        Stream backup, string dbRootDir, uint nodeId, EngineServices? services = null, CancellationToken cancellationToken = default) =>
        RestoreSnapshotAsync(backup, dbRootDir, nodeId, services, bumpRevision: 0, cancellationToken);

    /// <summary>
    /// Restores a backup into the data directory of one node of a new cluster, and bumps the revision above every revision that the old cluster has issued
    /// since the backup. Fencing tokens then never decrease, and watchers of the old cluster are told that their revision has been compacted.
    /// </summary>
    /// <param name="backup">The stream that contains the backup. It is read to its end, and left open. A temporary copy is kept in the data directory.</param>
    /// <param name="dbRootDir">The <c>db_root_dir</c> of the node's configuration.</param>
    /// <param name="nodeId">
    /// The node ID. The node's subdirectory must not exist, or must contain no data. A node cannot start on it until the restore has finished.
    /// </param>
    /// <param name="services">
    /// The services that provide the state machines in the backup. A warning is logged if a node could not start from the result, for example because the
    /// volume is too small.
    /// </param>
    /// <param name="bumpRevision">
    /// The amount to add to the backup's index. It must be the same on every node, and greater than the number of entries written since the backup. Unless it
    /// is 0, the backup's history is discarded.
    /// </param>
    /// <param name="cancellationToken">A token that cancels the restore while the stream is being read.</param>
    /// <returns>The backup's index plus <paramref name="bumpRevision"/>.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The bump is negative, or would raise the index above 2^47. Nothing was restored.</exception>
    /// <exception cref="InvalidDataException">
    /// The backup is corrupted or unusable, or it is at feature level 0.1 and contains a state machine that was not provided. Nothing was restored.
    /// </exception>
    /// <exception cref="IOException">The directory is not empty, or cannot be written.</exception>
    public static async Task<long> RestoreSnapshotAsync(
        Stream backup, string dbRootDir, uint nodeId, EngineServices? services, long bumpRevision, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(backup);
        return await OfflineBackups.RestoreAsync(backup, Path.Combine(dbRootDir, $"{nodeId}"), services, bumpRevision, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Writes a backup of everything in the data directory of a stopped node, for disaster recovery after a majority of the voters is lost. The directory is
    /// left unchanged.
    /// </summary>
    /// <param name="directory">
    /// The node's data directory, which is <c>db_root_dir</c> followed by the node ID, such as db/1. A temporary copy is kept inside it, or next to it if only
    /// that location has enough space.
    /// </param>
    /// <param name="destination">The stream to write to. It is written synchronously, and left open.</param>
    /// <param name="services">The services that provide the state machines that the node ran.</param>
    /// <returns>The reason why writes that this node acknowledged may be missing from the backup, or an empty string if none are missing.</returns>
    /// <exception cref="InvalidDataException">The directory is at feature level 0.1, and contains a state machine that was not provided.</exception>
    /// <exception cref="IOException">
    /// A node is running on the directory, the directory contains no data or cannot be read, or it has the files of an <see cref="IDurableStateMachine"/> that
    /// was not provided.
    /// </exception>
    public static Task<string> SaveDirectoryAsync(string directory, Stream destination, EngineServices? services = null) =>
        Task.Run(() => OfflineBackups.Save(directory, bytes => destination.Write(bytes.Span), services: services));

    /// <summary>
    /// Writes a backup of what is still readable in the corrupted data directory of a stopped node, as <c>dengine snapshot save --salvage</c> does. Use this
    /// method if the node ran an <see cref="IDurableStateMachine"/>, whose files that command cannot read. The directory is left unchanged.
    /// A durable state machine whose state cannot be read is saved with its initial state, and reported as lost.
    /// </summary>
    /// <param name="directory">The node's data directory, which is <c>db_root_dir</c> followed by the node ID, such as db/1.</param>
    /// <param name="destination">The stream to write to. It is written synchronously, and left open.</param>
    /// <param name="services">The services that provide the state machines that the node ran.</param>
    /// <returns>Lines of text that describe what the backup lacks, including one for each affected key. Empty if nothing is known to be lost.</returns>
    /// <exception cref="IOException">A node is running on the directory, nothing can be saved, or a durable state machine was not provided.</exception>
    public static Task<IReadOnlyList<string>> SalvageDirectoryAsync(string directory, Stream destination, EngineServices? services = null) =>
        Task.Run<IReadOnlyList<string>>(() =>
        {
            var salvage = new Salvage();
            string missing = OfflineBackups.Save(directory, bytes => destination.Write(bytes.Span), services: services, salvage: salvage);
            return SalvageWarnings.Of(missing, salvage.Keys);
        });
}
