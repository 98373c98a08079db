using DEngine.Archive;
using DEngine.Storage.Archive;

namespace DEngine;

/// <summary>Reads the archive that a cluster writes with <c>backup.to</c>. It needs no running node, and changes nothing in the archive.</summary>
public sealed class BackupArchive : IDisposable
{
    /// <summary>Contacts nothing yet.</summary>
    /// <param name="location">As in <c>backup.to</c>.</param>
    /// <param name="services">With the application's state machines, and with S3 if the archive is there.</param>
    /// <exception cref="ArgumentException">The location names no archive that this program can use.</exception>
    public BackupArchive(string location, EngineServices? services = null)
    {
        ArgumentNullException.ThrowIfNull(location);
        (Files, Services) = (ArchiveLocation.Open(location, services), services);
    }

    /// <summary>Where temporary files go, which take about as much as the store; null: the system's directory for them.</summary>
    public string? ScratchDirectory { get; init; }

    internal IArchive Files { get; }

    internal EngineServices? Services { get; }

    /// <summary>The spans that can be restored, oldest first, by the names of the files alone.</summary>
    /// <exception cref="IOException">The archive cannot be listed.</exception>
    public Task<IReadOnlyList<RestorableSpan>> ListAsync(CancellationToken cancellationToken = default) =>
        RunAsync<IReadOnlyList<RestorableSpan>>(() => [.. ArchiveCatalog.Read(Files).Spans.Select(RestorableSpan.Of)]).WaitAsync(cancellationToken);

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
            FoundPoint found = Find(point);
            using ScratchReplay scratch = ReplayTo(found, progress, cancellationToken);
            scratch.Replay.WriteBackup(bytes =>
            {
                cancellationToken.ThrowIfCancellationRequested();
                destination.Write(bytes.Span);
            });
            scratch.Replay.ConfirmRestOfRun();
            destination.Flush();
            return found.Exactly;
        });
    }

    /// <inheritdoc/>
    public void Dispose() => Files.Dispose();

    /// <summary>Work on an archive blocks for long, so it gets a thread of its own.</summary>
    internal static Task<T> RunAsync<T>(Func<T> work) => Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>Blocks.</summary>
    internal FoundPoint Find(RestorePoint? point) => new PointFinder(Files, ArchiveCatalog.Read(Files)).Find(point ?? new RestorePoint());

    /// <summary>Builds the state at a point. The caller disposes of it, and trusts it only after <see cref="ArchiveReplay.ConfirmRestOfRun"/>. Blocks.</summary>
    internal ScratchReplay ReplayTo(FoundPoint point, IProgress<double>? progress, CancellationToken cancellationToken)
    {
        ArchiveFile full = point.Span.FullFor(point.Index);
        (long read, long total) = (0, Math.Max(1, ArchiveReplay.BytesToRead(point.Span, full, point.Index)));
        var scratch = new ScratchReplay(Files, point.Span, ScratchDirectory, Services, bytes =>
        {
            cancellationToken.ThrowIfCancellationRequested();
            progress?.Report(Math.Min(1, (double)(read += bytes) / total));
        });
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
