using DEngine.Archive;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Archive;
using DEngine.Protocol.KeyValue;
using DEngine.Storage.Archive;
using DEngine.Store;

namespace DEngine;

/// <summary>Puts keys back as they were, from an archive, while the cluster serves.</summary>
public static class ArchiveRevertExtensions
{
    /// <summary>
    /// Compares a range with what it was at a point of an archive. Nothing changes until <see cref="RevertPlan.ApplyAsync"/>. The whole store of that point is
    /// built first, as for a restore: its keys in memory, and its values in <see cref="BackupArchive.ScratchDirectory"/>.
    /// </summary>
    /// <param name="client">The store that is to change.</param>
    /// <param name="keys">What to put back.</param>
    /// <param name="archive">Has the old values.</param>
    /// <param name="point">A revision or a time of the archive. It is looked for in the client's own cluster, unless it names a history.</param>
    /// <param name="progress">Told the share of the archive's files that has been read, from 0 to 1.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <exception cref="RestorePointException">The archive cannot give exactly that point.</exception>
    /// <exception cref="InvalidDataException">A file is missing, short or damaged. The message names it.</exception>
    /// <exception cref="IOException">The archive cannot be read, or a temporary file cannot be written.</exception>
    /// <exception cref="DEngineException">The present keys could not be read; trying again is always safe.</exception>
    public static async Task<RevertPlan> PlanRevertAsync(
        this IKeyValueClient client, KeyRange keys, BackupArchive archive, RestorePoint point, IProgress<double>? progress = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(archive);
        ArgumentNullException.ThrowIfNull(point);

        // A wrong address or a missing right should show before a long replay.
        _ = await RevertPlan.ReadStoreRevisionAsync(client, keys, cancellationToken).ConfigureAwait(false);
        ulong cluster = (client as IStoreClient)?.Calls.History.Root ?? 0;
        FoundPoint found = await BackupArchive.RunAsync(() => Find(archive.Until(cancellationToken), point, cluster)).WaitAsync(cancellationToken).ConfigureAwait(false);
        using ScratchReplay scratch = await BackupArchive.RunAsync(() => archive.ReplayTo(found, progress, cancellationToken)).ConfigureAwait(false);
        RevertPlan plan = await RevertPlan.MakeAsync(client, keys, found.Index, Read(scratch.Store, keys).ToAsyncEnumerable(), cancellationToken).ConfigureAwait(false);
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

    /// <summary>Another cluster's keys would replace this one's, so only an operator who names its history gets them.</summary>
    private static FoundPoint Find(BackupArchive archive, RestorePoint point, ulong cluster)
    {
        if (point.History is not null || cluster == 0) return archive.Find(point);
        var own = ArchiveCatalog.Read(archive.Files, ArchiveHistory.PrefixOf(cluster));
        if (own.Files.Count > 0) return new PointFinder(archive.Files, own).Find(point);
        throw new RestorePointException(
            $"{archive.Files.Location} has nothing of this cluster, only of another or of one before a restore. To use that all the same: {archive.Find(point)}");
    }

    private static IEnumerable<KeyValueEntry> Read(IStore store, KeyRange keys)
    {
        while (true)
        {
            RangeResult page = store.Read(new RangeQuery(keys, RevertPlan.Pages), static (root, query) => RangeReader.Read(root, query, out _));
            foreach (KeyValueEntry entry in page.Entries) yield return entry;
            if (!page.More) yield break;
            keys = keys.Behind(page.Entries[^1].Key, descending: false);
        }
    }
}
