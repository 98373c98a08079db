using System.Runtime.CompilerServices;
using System.Threading.Channels;
using DEngine.Archive;
using DEngine.Storage.Archive;

namespace DEngine;

/// <summary>Reads the archive that a cluster writes with <c>backup.to</c>. It needs no running node, and changes nothing in the archive.</summary>
public sealed class BackupArchive : IDisposable
{
    /// <summary>How far a replay may be ahead of the reader of its changes.</summary>
    private const int WaitingChangesMax = 1024;

    private readonly IArchive _place;
    private readonly Lazy<ArchiveReader> _reader;
    private CancellationToken _cancellation;

    /// <summary>Contacts nothing yet.</summary>
    /// <param name="location">As in <c>backup.to</c>.</param>
    /// <param name="services">With the application's state machines, and with S3 if the archive is there.</param>
    /// <exception cref="ArgumentException">The location names no archive that this program can use.</exception>
    public BackupArchive(string location, EngineServices? services = null)
    {
        ArgumentNullException.ThrowIfNull(location);
        (_place, Services) = (ArchiveLocation.Open(location, services), services);
        _reader = new(() => new ArchiveReader(_place, EncryptionKeyPath is null ? null : KeyFile.Read(EncryptionKeyPath), OnWarning), LazyThreadSafetyMode.PublicationOnly);
    }

    /// <summary>Where temporary files go, which take about as much as the store; null: the system's directory for them.</summary>
    public string? ScratchDirectory { get; init; }

    /// <summary>
    /// The key file of an encrypted archive, as in <c>backup.encryption_key_path</c>. It is read at the first call. A key file that cannot be used, and a key that
    /// an archived file needs and it lacks, are an <see cref="IOException"/> that names them. <see cref="VerifyAsync"/> reports such files as findings.
    /// </summary>
    public string? EncryptionKeyPath { get; init; }

    /// <summary>
    /// Told, on any thread, that a call waits for S3 to come back, which it does for ten minutes, and that files are not encrypted although there is a key file.
    /// </summary>
    public Action<string>? OnWarning { get; init; }

    internal EncryptedArchive Files => _reader.Value.FilesUntil(_cancellation);

    internal EngineServices? Services { get; }

    /// <summary>Writes a new key, as <c>dengine backup key</c> does. A file that is there keeps its keys. Afterwards only its owner can read it.</summary>
    /// <param name="keyFile">For <c>backup.encryption_key_path</c>.</param>
    /// <returns>The key's id, which is no secret.</returns>
    /// <exception cref="IOException">The file cannot be written, or has something else than keys.</exception>
    public static string AddKey(string keyFile)
    {
        ArgumentNullException.ThrowIfNull(keyFile);
        return KeyFile.Add(keyFile).Newest.Id;
    }

    /// <summary>The spans that can be restored, oldest first, by the names of the files alone.</summary>
    /// <exception cref="IOException">The archive cannot be listed.</exception>
    public Task<IReadOnlyList<RestorableSpan>> ListAsync(CancellationToken cancellationToken = default) =>
        RunAsync<IReadOnlyList<RestorableSpan>>(() => [.. ArchiveCatalog.Read(Until(cancellationToken).Files).Spans.Select(RestorableSpan.Of)]).WaitAsync(cancellationToken);

    /// <summary>
    /// Writes the state at a point as a backup, with users, leases and the application's state machines. <see cref="EmbeddedEngine.RestoreSnapshotAsync(Stream,
    /// string, uint, EngineServices?, CancellationToken)"/> makes the data directories of a new cluster from it.
    /// </summary>
    /// <param name="destination">Written synchronously; stays the caller's. What has come there counts only when this has returned.</param>
    /// <param name="point">Null: the last one.</param>
    /// <param name="progress">Told the share of the work that is done, from 0 to 1.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <returns>The point by its revision and history.</returns>
    /// <exception cref="RestorePointException">The archive cannot give exactly that point.</exception>
    /// <exception cref="InvalidDataException">A file is missing, short or damaged. The message names it.</exception>
    /// <exception cref="IOException">The archive cannot be read, or a temporary file cannot be written.</exception>
    public Task<RestorePoint> SaveAsync(Stream destination, RestorePoint? point = null, IProgress<double>? progress = null, CancellationToken cancellationToken = default)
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
    /// Reads every file, replays the entries behind each full backup, and compares the state with the digests that the cluster has recorded. After damage or a
    /// missing key it goes on from the next full backup. A cluster may write and delete files meanwhile.
    /// </summary>
    /// <param name="history">Null: all.</param>
    /// <param name="progress">Told the share of the work that is done, from 0 to 1.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <exception cref="RestorePointException">The place holds no archive, or not that history.</exception>
    /// <exception cref="IOException">The archive cannot be read, or a temporary file cannot be written.</exception>
    public Task<ArchiveReport> VerifyAsync(string? history = null, IProgress<double>? progress = null, CancellationToken cancellationToken = default) =>
        RunAsync(() => new ArchiveVerifier(Until(cancellationToken), progress, cancellationToken).Verify(history));

    /// <summary>
    /// Tells who has changed which keys when, oldest first, by a replay from the last full backup before the first wanted change. A command that was refused,
    /// was repeated or has changed nothing gives no line. Where the archive lacks wanted revisions, a line says so.
    /// </summary>
    /// <param name="filter">Null: all that the archive has.</param>
    /// <param name="progress">Told the share of the work that is done, from 0 to 1.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <exception cref="RestorePointException">The place holds no full backup, or not that history.</exception>
    /// <exception cref="InvalidDataException">A file is short or damaged. The message names it.</exception>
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
                new ChangeLog(Until(stop.Token), filter ?? new ArchivedChangeFilter(), Tell).Read(progress, stop.Token);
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
            // The replay removes its temporary files before the caller goes on.
            await stop.CancelAsync().ConfigureAwait(false);
            await replay.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        void Tell(ArchivedChange change)
        {
            if (!changes.Writer.TryWrite(change)) changes.Writer.WriteAsync(change, stop.Token).AsTask().GetAwaiter().GetResult();
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _place.Dispose();

    /// <summary>Work on an archive blocks for long, so it gets a thread of its own.</summary>
    internal static Task<T> RunAsync<T>(Func<T> work) => Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>Makes an <see cref="ArchiveReplay.OnRead"/> that reports the share of so many bytes, and gives up when it is asked to.</summary>
    internal static Action<long> Meter(long totalBytes, IProgress<double>? progress, CancellationToken cancellationToken)
    {
        long read = 0;
        return bytes =>
        {
            cancellationToken.ThrowIfCancellationRequested();
            progress?.Report(Math.Min(1, (double)(read += bytes) / Math.Max(1, totalBytes)));
        };
    }

    /// <summary>The same archive for one piece of work, whose waits during an outage end with a token.</summary>
    internal BackupArchive Until(CancellationToken cancellationToken)
    {
        var view = (BackupArchive)MemberwiseClone();
        view._cancellation = cancellationToken;
        return view;
    }

    /// <summary>Does the work of <see cref="SaveAsync"/>, and also gives the point's date. Blocks.</summary>
    internal (RestorePoint Point, DateTimeOffset Time) Save(
        Action<ReadOnlyMemory<byte>> receive, RestorePoint? point, IProgress<double>? progress, CancellationToken cancellationToken)
    {
        FoundPoint found = Until(cancellationToken).Find(point);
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

    /// <summary>Blocks.</summary>
    internal FoundPoint Find(RestorePoint? point) => new PointFinder(Files, ArchiveCatalog.ReadHistory(Files, point?.History)).Find(point ?? new RestorePoint());

    /// <summary>Builds the state at a point. The caller disposes of it, and trusts it only after <see cref="ArchiveReplay.ConfirmRestOfRun"/>. Blocks.</summary>
    internal ScratchReplay ReplayTo(FoundPoint point, IProgress<double>? progress, CancellationToken cancellationToken)
    {
        ArchiveFile full = point.Span.FullFor(point.Index);
        Action<long> onRead = Meter(ArchiveReplay.BytesToRead(point.Span, full, point.Index), progress, cancellationToken);

        // Only a node holds the application's commands against the cluster's comparisons, so they are left to the restored nodes.
        var scratch = new ScratchReplay(Until(cancellationToken).Files, point.Span, ScratchDirectory, services: null, onRead);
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

/// <summary>Consecutive revisions of one history, each of which an archive can restore.</summary>
public sealed record RestorableSpan
{
    /// <summary>What <see cref="RestorePoint.History"/> takes. A restore or an accepted loss begins another.</summary>
    public required string History { get; init; }

    /// <summary>That of its oldest full backup.</summary>
    public required long FirstRevision { get; init; }

    /// <summary>The cluster's date at <see cref="FirstRevision"/>.</summary>
    public required DateTimeOffset FirstTime { get; init; }

    /// <summary>The last entry that it has.</summary>
    public required long LastRevision { get; init; }

    /// <summary>The cluster's date at <see cref="LastRevision"/>.</summary>
    public required DateTimeOffset LastTime { get; init; }

    /// <summary>How many full backups it has.</summary>
    public required int FullBackups { get; init; }

    /// <summary>The size of the files that it needs.</summary>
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
