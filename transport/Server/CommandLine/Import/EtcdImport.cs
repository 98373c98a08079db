using DEngine.Configuration;
using DEngine.Directories;
using DEngine.Etcd.Rpc;
using DEngine.Server.CommandLine.Snapshots;
using DEngine.Storage.Backups;
using DEngine.Storage.Disk;

namespace DEngine.Server.CommandLine.Import;

/// <summary>Describes the backup that an import has written.</summary>
/// <param name="SourceRevision">The etcd revision at which the keys were read.</param>
/// <param name="Revision">The revision of the store in the backup.</param>
/// <param name="Keys">The number of keys.</param>
/// <param name="Leases">The number of leases.</param>
internal sealed record ImportResult(long SourceRevision, long Revision, long Keys, long Leases);

/// <summary>
/// Writes a backup with etcd's keys at one revision, its leases and its users. Values are kept in a scratch folder next to the backup file, so only the keys
/// use memory.
/// </summary>
internal sealed class EtcdImport(EtcdSource source, ImportedAccess access, Terminal terminal)
{
    /// <summary>The highest allowed values of raft.limits.max_key_bytes and max_value_bytes.</summary>
    private const int KeyBytesMax = 65_536, ValueBytesMax = 16 << 20;

    private const long LeaseSecondsMax = 9_000_000_000;
    private const int ConcurrentLeases = 64;

    /// <summary>Runs the import. The file gets its final name only after it has been read back and verified.</summary>
    /// <exception cref="InvalidDataException">
    /// etcd returned data that the store cannot hold, or the written file does not match what was read from etcd.
    /// </exception>
    public async Task<ImportResult> RunAsync(BackupFile file, CancellationToken cancellationToken)
    {
        ImportResult result;
        using (ScratchFolder scratch = new(file.FullPath))
        using (RealDisk disk = new(scratch.Path))
            result = await CopyAsync(file, disk, cancellationToken).ConfigureAwait(false);

        file.Complete(path => Verify(OfflineBackups.Inspect(path), result));
        return result;
    }

    private static void Verify(SnapshotContent content, ImportResult expected)
    {
        if (content.Problems.Count > 0) throw new InvalidDataException($"the file that was just written cannot be read back: {content.Problems[0]}");
        if ((content.Keys, content.Store?.Leases, content.Store?.Revision) != (expected.Keys, expected.Leases, expected.Revision))
        {
            throw new InvalidDataException($"etcd has {expected.Keys} keys and {expected.Leases} leases, "
                + $"but the backup file that was just written has {content.Keys} keys and {content.Store?.Leases} leases");
        }
    }

    private async Task<ImportResult> CopyAsync(BackupFile file, IDisk scratch, CancellationToken cancellationToken)
    {
        (long revision, long keys) = await source.CountAsync(cancellationToken).ConfigureAwait(false);
        using ImportedStore store = new(revision, scratch);
        access.CopyTo(store);
        await CopyKeysAsync(store, revision, keys, cancellationToken).ConfigureAwait(false);
        long leases = await CopyLeasesAsync(store, cancellationToken).ConfigureAwait(false);
        if ((await source.CountAsync(cancellationToken).ConfigureAwait(false)).Revision is var now && now > revision)
        {
            terminal.Warn(
                $"etcd advanced to revision {now} during the import, and those writes are not in the file. "
                + "To migrate without data loss, stop all writes to etcd and import again");
        }

        store.Write(bytes =>
        {
            cancellationToken.ThrowIfCancellationRequested();
            file.Write(bytes.Span);
        });
        return new ImportResult(revision, store.Revision, keys, leases);
    }

    private async Task CopyKeysAsync(ImportedStore store, long revision, long count, CancellationToken cancellationToken)
    {
        (long done, int keyBytes, int valueBytes) = (0, 0, 0);
        using (ProgressBar bar = new(terminal.Error, $"reading {count} keys at revision {revision}", count))
        {
            await foreach (KeyValueEntry entry in source.ReadKeysAsync(revision, cancellationToken).ConfigureAwait(false))
            {
                store.AddKey(entry);
                (keyBytes, valueBytes) = (Math.Max(keyBytes, entry.Key.Length), Math.Max(valueBytes, entry.Value.Length));
                bar.Show(++done);
            }

            bar.Show(done);
        }

        LimitsOptions defaults = new();
        CheckLength("key", keyBytes, defaults.MaxKeyBytes, KeyBytesMax);
        CheckLength("value", valueBytes, defaults.MaxValueBytes, ValueBytesMax);
    }

    private void CheckLength(string what, int longest, int byDefault, int atMost)
    {
        if (longest > atMost)
            throw new InvalidDataException($"its longest {what} has {longest} bytes, but a node accepts at most {atMost}. Delete or shorten it");
        if (longest > byDefault) terminal.Warn($"the longest {what} has {longest} bytes: set raft.limits.max_{what}_bytes to at least that on every node");
    }

    /// <returns>The number of leases in the backup.</returns>
    private async Task<long> CopyLeasesAsync(ImportedStore store, CancellationToken cancellationToken)
    {
        HashSet<long> inUse = [.. store.LeasesInUse];
        long[] ids = [.. inUse.Union(await source.ListLeasesAsync(cancellationToken).ConfigureAwait(false))];
        if (ids.Length == 0) return 0;
        (long done, long added) = (0, 0);
        using ProgressBar bar = new(terminal.Error, $"reading {ids.Length} leases", ids.Length);
        foreach (long[] some in ids.Chunk(ConcurrentLeases))
        {
            LeaseTimeToLiveResponse[] leases = await Task.WhenAll(some.Select(id => source.ReadLeaseAsync(id, cancellationToken))).ConfigureAwait(false);

            // A lease that has ended since its keys were read is imported with no time left, so that the new cluster deletes those keys as etcd did.
            foreach ((long id, LeaseTimeToLiveResponse lease) in some.Zip(leases).Where(pair => pair.Second.GrantedTTL > 0 || inUse.Contains(pair.First)))
            {
                // A live lease gets its full TTL again, as after etcd's own restore, because its holder needs time to find the new cluster.
                long seconds = Math.Clamp(lease.GrantedTTL, 1, LeaseSecondsMax);
                store.AddLease(id, seconds * 1000, lease.TTL < 0 ? 0 : seconds * 1000);
                added++;
            }

            bar.Show(done += some.Length);
        }

        return added;
    }
}
