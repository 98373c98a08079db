using DEngine.Archive;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Archive;
using DEngine.Protocol.KeyValue;
using DEngine.Storage.Archive;
using DEngine.Store;

namespace DEngine;

/// <summary>Provides extension methods that revert keys to their values in an archive, while the cluster keeps serving requests.</summary>
public static class ArchiveRevertExtensions
{
    /// <summary>
    /// Creates a plan that reverts a range of keys to their values at a point in an archive. Nothing changes until you call
    /// <see cref="RevertPlan.ApplyAsync"/>. The entire store at that point is rebuilt first, as for a restore, with its keys in memory and its values in
    /// <see cref="BackupArchive.ScratchDirectory"/>.
    /// </summary>
    /// <param name="client">The client of the store to revert.</param>
    /// <param name="keys">The keys to revert.</param>
    /// <param name="archive">The archive that contains the old values.</param>
    /// <param name="point">The revision or time to revert to. Unless it specifies a lineage, only the backups of the client's own cluster are searched.</param>
    /// <param name="progress">Receives the fraction of the archive's data that has been read, from 0 to 1.</param>
    /// <param name="cancellationToken">A token that cancels the operation.</param>
    /// <exception cref="RestorePointException">The archive cannot restore exactly that point.</exception>
    /// <exception cref="InvalidDataException">A file is missing, truncated or corrupted. The message names the file.</exception>
    /// <exception cref="IOException">The archive cannot be read, or a temporary file cannot be written.</exception>
    /// <exception cref="DEngineException">The current keys could not be read. It is always safe to retry.</exception>
    public static async Task<RevertPlan> PlanRevertAsync(
        this IKeyValueClient client, KeyRange keys, BackupArchive archive, RestorePoint point,
        IProgress<double>? progress = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(archive);
        ArgumentNullException.ThrowIfNull(point);

        // Read from the store first, so that a wrong address or a missing permission fails before the long replay.
        _ = await RevertPlan.ReadStoreRevisionAsync(client, keys, cancellationToken).ConfigureAwait(false);
        ulong cluster = (client as IStoreClient)?.Calls.History.Root ?? 0;
        FoundPoint found = await BackupArchive.RunAsync(() => Find(archive.WithCancellation(cancellationToken), point, cluster))
            .WaitAsync(cancellationToken).ConfigureAwait(false);
        using ScratchReplay scratch = await BackupArchive.RunAsync(() => archive.ReplayTo(found, progress, cancellationToken)).ConfigureAwait(false);
        RevertPlan plan =
            await RevertPlan.MakeAsync(client, keys, found.Index, Read(scratch.Store, keys).ToAsyncEnumerable(), cancellationToken).ConfigureAwait(false);
        try
        {
            plan.ArchiveHistory = found.Exactly.History;
            return await BackupArchive.RunAsync(() =>
            {
                scratch.Replay.ConfirmRestOfRun();
                return plan;
            }).ConfigureAwait(false);
        }
        catch
        {
            plan.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Finds the restore point among this cluster's backups. Another cluster's keys would replace this one's, so its backups are used only if the operator
    /// specifies its lineage.
    /// </summary>
    private static FoundPoint Find(BackupArchive archive, RestorePoint point, ulong cluster)
    {
        if (point.History is not null || cluster == 0) return archive.Find(point);
        var own = ArchiveCatalog.Read(archive.Files, ArchiveHistory.PrefixOf(cluster));
        if (own.Files.Count > 0) return new PointFinder(archive.Files, own).Find(point);
        throw new RestorePointException(
            $"{archive.Files.Location} has no backups of this cluster. Its backups belong to another cluster, or were written before this cluster was "
            + $"restored. To use them anyway, specify: {archive.Find(point)}");
    }

    private static IEnumerable<KeyValueEntry> Read(IStore store, KeyRange keys)
    {
        while (true)
        {
            RangeResult page = store.Read(new RangeQuery(keys, RevertPlan.Pages), static (root, query) => RangeReader.Read(root, query, out _));
            foreach (KeyValueEntry entry in page.Entries) yield return entry;
            if (!page.More) yield break;
            keys = keys.After(page.Entries[^1].Key, descending: false);
        }
    }
}
