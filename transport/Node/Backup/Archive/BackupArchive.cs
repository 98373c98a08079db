using System.Runtime.CompilerServices;
using System.Threading.Channels;
using DEngine.Archive;
using DEngine.Storage.Archive;

namespace DEngine;

/// <summary>
/// Lists, verifies and restores the continuous backups (the archive) that a cluster writes to <c>backup.to</c>. It does not need a running node, and never
/// modifies the archive.
/// </summary>
public sealed class BackupArchive : IDisposable
{
    /// <summary>The maximum number of changes by which a replay may be ahead of their reader.</summary>
    private const int WaitingChangesMax = 1024;

    private readonly IArchive _storage;
    private readonly Lazy<KeyFile?> _keys;
    private CancellationToken _cancellation;

    /// <summary>Creates a reader for the archive at the specified location. The location is not accessed until you call a method.</summary>
    /// <param name="location">A directory or <c>s3://BUCKET/PREFIX</c>, as in <c>backup.to</c>.</param>
    /// <param name="services">The engine services that provide the application's state machines, and S3 support if the archive is in S3.</param>
    /// <exception cref="ArgumentException">The location is invalid, or it is in S3 and the services have no S3 support.</exception>
    public BackupArchive(string location, EngineServices? services = null)
    {
        ArgumentNullException.ThrowIfNull(location);
        (_storage, Services) = (ArchiveLocation.Open(location, services), services);
        _keys = new(() => EncryptionKeyPath is null ? null : KeyFile.Read(EncryptionKeyPath), LazyThreadSafetyMode.PublicationOnly);
    }

    /// <summary>
    /// Gets the directory for temporary files, which need about as much space as the store. If null, the system's temporary directory is used.
    /// </summary>
    public string? ScratchDirectory { get; init; }

    /// <summary>Gets the path of the key file for an encrypted archive, as in <c>backup.encryption_key_path</c>. The file is read on first use.</summary>
    /// <remarks>
    /// If the key file cannot be used, or lacks a key that an archived file needs, methods throw an <see cref="IOException"/> that names the file or the key.
    /// <see cref="VerifyAsync"/> reports files whose key is missing as findings instead.
    /// </remarks>
    public string? EncryptionKeyPath { get; init; }

    /// <summary>
    /// Gets a value indicating whether unencrypted files are read although <see cref="EncryptionKeyPath"/> is set. By default they are rejected, because anyone
    /// who can write to the archive could have forged them. Set this only to read files that were written before encryption was enabled.
    /// </summary>
    public bool AllowUnencrypted { get; init; }

    /// <summary>
    /// Gets a callback that receives warnings, on any thread. It is called while a request waits for S3 to become available again (for up to ten minutes).
    /// </summary>
    public Action<string>? OnWarning { get; init; }

    /// <summary>The archive's files for one operation, with decryption and with retries during an outage. The result does not need to be disposed.</summary>
    internal EncryptedArchive Files =>
        new(new RetryingArchive(_storage, OnWarning, _cancellation), _keys.Value, "--archive-key FILE, or EncryptionKeyPath in C#")
        {
            AllowsUnencrypted = AllowUnencrypted,
        };

    internal EngineServices? Services { get; }

    /// <summary>
    /// Generates an encryption key and adds it to a key file, as <c>dengine backup key</c> does. An existing file keeps its keys. Afterward, only the file's
    /// owner can read it.
    /// </summary>
    /// <param name="keyFile">The path of the key file, for use as <c>backup.encryption_key_path</c>.</param>
    /// <returns>The ID of the new key, which is not secret.</returns>
    /// <exception cref="IOException">The file cannot be written, or contains something other than keys.</exception>
    public static string AddKey(string keyFile)
    {
        ArgumentNullException.ThrowIfNull(keyFile);
        return KeyFile.Add(keyFile).Newest.Id;
    }

    /// <summary>
    /// Lists the ranges of revisions that can be restored, oldest first. It reads only the names of the files, and does not verify their contents.
    /// </summary>
    /// <exception cref="IOException">The archive cannot be listed.</exception>
    public Task<IReadOnlyList<RestorableSpan>> ListAsync(CancellationToken cancellationToken = default) =>
        RunAsync<IReadOnlyList<RestorableSpan>>(() => [.. ArchiveCatalog.Read(WithCancellation(cancellationToken).Files).Spans.Select(RestorableSpan.Of)])
            .WaitAsync(cancellationToken);

    /// <summary>
    /// Writes a backup to a stream. It contains the cluster's data as of a restore point, including users, leases and the application's state machines. To
    /// create the data directories of a new cluster from the backup, call
    /// <see cref="EmbeddedEngine.RestoreSnapshotAsync(Stream, string, uint, EngineServices?, CancellationToken)"/>.
    /// </summary>
    /// <param name="destination">
    /// The stream that receives the backup. It is written synchronously, and is left open. Its content is valid only if the operation succeeds.
    /// </param>
    /// <param name="point">The point to restore, or null for the latest point.</param>
    /// <param name="progress">Receives the fraction of the work that is complete, from 0 to 1.</param>
    /// <param name="cancellationToken">A token that cancels the operation.</param>
    /// <returns>The point that was saved, identified by its revision and lineage.</returns>
    /// <exception cref="RestorePointException">The archive cannot restore exactly that point.</exception>
    /// <exception cref="InvalidDataException">A file is missing, truncated or corrupted. The message names the file.</exception>
    /// <exception cref="IOException">The archive cannot be read, or a temporary file cannot be written.</exception>
    public Task<RestorePoint> SaveAsync(
        Stream destination, RestorePoint? point = null, IProgress<double>? progress = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(destination);
        return RunAsync(() =>
        {
            RestorePoint saved = Save(bytes => destination.Write(bytes.Span), point, progress, cancellationToken).Point;
            destination.Flush();
            return saved;
        });
    }

    /// <summary>
    /// Verifies the archive: reads every file, replays the entries after each full backup, and compares the state with the digests (hashes) that the cluster
    /// recorded. After a corrupted file or a missing encryption key, verification continues from the next full backup. A running cluster can write and delete
    /// files in the meantime.
    /// </summary>
    /// <param name="history">
    /// The ID of the lineage (a cluster's history since its creation, a restore or an accepted data loss) to verify, or null to verify all lineages.
    /// </param>
    /// <param name="progress">Receives the fraction of the work that is complete, from 0 to 1.</param>
    /// <param name="cancellationToken">A token that cancels the operation.</param>
    /// <exception cref="RestorePointException">The location contains no archive, or the archive does not contain that lineage.</exception>
    /// <exception cref="IOException">The archive cannot be read, or a temporary file cannot be written.</exception>
    public Task<ArchiveReport> VerifyAsync(string? history = null, IProgress<double>? progress = null, CancellationToken cancellationToken = default) =>
        RunAsync(() => new ArchiveVerifier(WithCancellation(cancellationToken), progress, cancellationToken).Verify(history));

    /// <summary>
    /// Returns who changed which keys and when, oldest first, by replaying the archive from the last full backup before the first requested change. Commands
    /// that were rejected, were duplicates or changed nothing are omitted. If requested revisions are not in the archive, an <see cref="ArchivedChange"/> of
    /// kind <c>Gap</c> or <c>Missing</c> reports that.
    /// </summary>
    /// <param name="filter">Selects the changes to return, or null to return all changes in the archive.</param>
    /// <param name="progress">Receives the fraction of the work that is complete, from 0 to 1.</param>
    /// <param name="cancellationToken">A token that cancels the operation.</param>
    /// <exception cref="RestorePointException">The location contains no full backup, or the archive does not contain that lineage.</exception>
    /// <exception cref="InvalidDataException">A file is truncated or corrupted. The message names the file.</exception>
    /// <exception cref="IOException">The archive cannot be read, or a temporary file cannot be written.</exception>
    public async IAsyncEnumerable<ArchivedChange> ReadChangesAsync(
        ArchivedChangeFilter? filter = null, IProgress<double>? progress = null, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var changes = Channel.CreateBounded<ArchivedChange>(WaitingChangesMax);
        Task replay = RunAsync(() =>
        {
            try
            {
                new ChangeLog(WithCancellation(stop.Token), filter ?? new ArchivedChangeFilter(), Report).Read(progress, stop.Token);
                return true;
            }
            finally
            {
                changes.Writer.Complete();
            }
        });
        try
        {
            await foreach (ArchivedChange change in changes.Reader.ReadAllAsync(cancellationToken).ConfigureAwait(false)) yield return change;
            await replay.ConfigureAwait(false);
        }
        finally
        {
            // Wait for the replay, so that it removes its temporary files before the caller continues.
            await stop.CancelAsync().ConfigureAwait(false);
            await replay.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        void Report(ArchivedChange change)
        {
            if (!changes.Writer.TryWrite(change)) changes.Writer.WriteAsync(change, stop.Token).AsTask().GetAwaiter().GetResult();
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _storage.Dispose();

    /// <summary>Runs work on a dedicated thread, because work on an archive blocks for a long time.</summary>
    internal static Task<T> RunAsync<T>(Func<T> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>
    /// Creates an <see cref="ArchiveReplay.OnRead"/> callback that reports the fraction of <paramref name="totalBytes"/> that has been read, and throws if
    /// cancellation is requested.
    /// </summary>
    internal static Action<long> Meter(long totalBytes, IProgress<double>? progress, CancellationToken cancellationToken)
    {
        long read = 0;
        return bytes =>
        {
            cancellationToken.ThrowIfCancellationRequested();
            progress?.Report(Math.Min(1, (double)(read += bytes) / Math.Max(1, totalBytes)));
        };
    }

    /// <summary>Returns a view of the archive for one operation, whose waits during an outage end when the token is canceled.</summary>
    internal BackupArchive WithCancellation(CancellationToken cancellationToken)
    {
        var view = (BackupArchive)MemberwiseClone();
        view._cancellation = cancellationToken;
        return view;
    }

    /// <summary>Implements <see cref="SaveAsync"/>, and also returns the restore point's time. This method blocks.</summary>
    internal (RestorePoint Point, DateTimeOffset Time) Save(
        Action<ReadOnlyMemory<byte>> receive, RestorePoint? point, IProgress<double>? progress, CancellationToken cancellationToken)
    {
        FoundPoint found = WithCancellation(cancellationToken).Find(point);
        using ScratchReplay scratch = ReplayTo(found, progress, cancellationToken);
        var time = DateTimeOffset.FromUnixTimeMilliseconds(scratch.Replay.Applier.DateMs);
        scratch.Replay.WriteBackup(bytes =>
        {
            cancellationToken.ThrowIfCancellationRequested();
            receive(bytes);
        });
        scratch.Replay.ConfirmRestOfRun();
        return (found.Exactly, time);
    }

    /// <summary>Finds a restore point in the archive. This method blocks.</summary>
    internal FoundPoint Find(RestorePoint? point) =>
        new PointFinder(Files, ArchiveCatalog.ReadHistory(Files, point?.History)).Find(point ?? new RestorePoint());

    /// <summary>
    /// Builds the state at a restore point. The caller must dispose of the result, and may trust it only after calling
    /// <see cref="ArchiveReplay.ConfirmRestOfRun"/>. This method blocks.
    /// </summary>
    internal ScratchReplay ReplayTo(FoundPoint point, IProgress<double>? progress, CancellationToken cancellationToken)
    {
        ArchiveFile full = point.Span.FullFor(point.Index);
        Action<long> onRead = Meter(ArchiveReplay.BytesToRead(point.Span, full, point.Index), progress, cancellationToken);

        // Leave the application's commands to the restored nodes, because only a node checks their results against the cluster's comparisons.
        var scratch = new ScratchReplay(WithCancellation(cancellationToken).Files, point.Span, ScratchDirectory, services: null, onRead);
        try
        {
            scratch.Replay.Load(full);
            scratch.Replay.ApplyThrough(point.Index);
            return scratch;
        }
        catch
        {
            scratch.Dispose();
            throw;
        }
    }
}

/// <summary>
/// Represents a range of consecutive revisions, each of which can be restored from an archive. They all belong to one lineage (a cluster's history since its
/// creation, a restore or an accepted data loss).
/// </summary>
public sealed record RestorableSpan
{
    /// <summary>
    /// Gets the ID of the lineage (a cluster's history since its creation, a restore or an accepted data loss) that contains this range. To select that
    /// lineage, assign the ID to <see cref="RestorePoint.History"/>.
    /// </summary>
    public required string History { get; init; }

    /// <summary>Gets the first revision that can be restored, which is the revision of the oldest full backup in the range.</summary>
    public required long FirstRevision { get; init; }

    /// <summary>Gets the time of <see cref="FirstRevision"/>, according to the cluster's clock.</summary>
    public required DateTimeOffset FirstTime { get; init; }

    /// <summary>Gets the last revision that can be restored.</summary>
    public required long LastRevision { get; init; }

    /// <summary>Gets the time of <see cref="LastRevision"/>, according to the cluster's clock.</summary>
    public required DateTimeOffset LastTime { get; init; }

    /// <summary>Gets the number of full backups in the range.</summary>
    public required int FullBackups { get; init; }

    /// <summary>Gets the total size, in bytes, of the archive files that are needed to restore these revisions.</summary>
    public required long Bytes { get; init; }

    internal static RestorableSpan Of(ArchiveSpan span) => new()
    {
        History = span.History.Id,
        FirstRevision = span.First.Index,
        FirstTime = span.First.Date,
        LastRevision = span.Last.Index,
        LastTime = span.Last.Date,
        FullBackups = span.Fulls.Count,
        Bytes = span.Fulls.Concat(span.Runs).Sum(static file => file.Bytes),
    };
}
