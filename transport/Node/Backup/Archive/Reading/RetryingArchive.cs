using System.Diagnostics;
using DEngine.Storage.Archive;

namespace DEngine.Archive;

/// <summary>An <see cref="IOException"/> from an archive that indicates whether a later retry can succeed.</summary>
internal interface IArchiveFailure
{
    /// <summary>Whether the location is correct, but is unreachable or busy. A download that failed in this way resumes with its next read.</summary>
    bool IsOutage { get; }

    /// <summary>Whether the archive authenticated the user, but denied the call.</summary>
    bool IsDenied => false;
}

/// <summary>
/// Retries a reader's calls during an outage, because a failure would discard all of the reader's work. A node does not use it, because its archive writer must
/// report a failure promptly, and retries by itself.
/// </summary>
/// <param name="archive">The underlying archive. The caller keeps ownership of it.</param>
/// <param name="warn">Receives the reason why the reader is waiting, when the wait begins and then periodically.</param>
/// <param name="cancellationToken">A token that cancels a wait.</param>
internal sealed class RetryingArchive(IArchive archive, Action<string>? warn, CancellationToken cancellationToken) : IArchive
{
    private const long WarningIntervalMs = 30_000;

    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(250), PauseMax = TimeSpan.FromSeconds(5);

    private long _warnAtMs;

    public string Location => archive.Location;

    /// <summary>How long one call is retried before it fails.</summary>
    public TimeSpan RetryTimeout { get; init; } = TimeSpan.FromMinutes(10);

    public IEnumerable<ArchiveItem> List(string prefix) => Retry(() => archive.List(prefix).ToList());

    public Stream Open(string name) => new Download(this, Retry(() => archive.Open(name)));

    public IArchiveUpload Create(string name) => throw new NotSupportedException();

    public void Delete(IReadOnlyList<string> names) => throw new NotSupportedException();

    public void Dispose()
    {
    }

    private T Retry<T>(Func<T> call)
    {
        for (long began = Stopwatch.GetTimestamp(); ;)
        {
            try
            {
                return call();
            }
            catch (IOException failure) when (failure is IArchiveFailure { IsOutage: true })
            {
                Pause(failure, began);
            }
        }
    }

    private void Pause(IOException failure, long began)
    {
        cancellationToken.ThrowIfCancellationRequested();
        TimeSpan waited = Stopwatch.GetElapsedTime(began);
        if (waited >= RetryTimeout)
            throw new IOException($"The archive {Location} has been unavailable for {waited.TotalMinutes:0} minutes. {failure.Message}", failure);

        // Many threads may be waiting concurrently, so only one of them reports the warning.
        long nowMs = Environment.TickCount64, warnAtMs = Volatile.Read(ref _warnAtMs);
        if (nowMs >= warnAtMs && Interlocked.CompareExchange(ref _warnAtMs, nowMs + WarningIntervalMs, warnAtMs) == warnAtMs)
            warn?.Invoke($"waiting up to {Math.Ceiling((RetryTimeout - waited).TotalMinutes)} more minutes for the archive {Location}: {failure.Message}");

        // The pauses get longer as the outage continues.
        Task.Delay(TimeSpan.FromTicks(Math.Clamp(waited.Ticks / 4, PauseMin.Ticks, PauseMax.Ticks)), cancellationToken).GetAwaiter().GetResult();
    }

    private sealed class Download(RetryingArchive archive, Stream source) : ForwardStream(source)
    {
        public override int Read(Span<byte> buffer)
        {
            for (long began = Stopwatch.GetTimestamp(); ;)
            {
                try
                {
                    return Source.Read(buffer);
                }
                catch (IOException failure) when (failure is IArchiveFailure { IsOutage: true })
                {
                    archive.Pause(failure, began);
                }
            }
        }
    }
}
