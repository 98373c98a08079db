using System.Diagnostics;
using DEngine.Storage.Archive;

namespace DEngine.Archive;

/// <summary>An <see cref="IOException"/> of an archive that knows whether waiting can help.</summary>
internal interface IArchiveFailure
{
    /// <summary>The place is the right one, and is away or busy. A download that has failed in this way goes on with its next read.</summary>
    bool IsOutage { get; }

    /// <summary>The place knows this user, and forbids the call.</summary>
    bool IsDenied => false;
}

/// <summary>
/// Repeats a reader's calls during an outage, because a failure would throw away all that the reader has done. A node does not use it: its writer has to report
/// a failure soon, and tries again by itself.
/// </summary>
/// <param name="archive">Stays the caller's.</param>
/// <param name="warn">Told why the reader waits, when that begins and then at intervals.</param>
/// <param name="cancellationToken">Ends a wait.</param>
internal sealed class PatientArchive(IArchive archive, Action<string>? warn, CancellationToken cancellationToken) : IArchive
{
    private const long WarningIntervalMs = 30_000;

    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(250), PauseMax = TimeSpan.FromSeconds(5);

    private long _warnAtMs;

    public string Location => archive.Location;

    /// <summary>How long one call may go on failing.</summary>
    public TimeSpan Patience { get; init; } = TimeSpan.FromMinutes(10);

    public IEnumerable<ArchiveItem> List(string prefix) => Outlast(() => archive.List(prefix).ToList());

    public Stream Open(string name) => new Download(this, Outlast(() => archive.Open(name)));

    public IArchiveUpload Create(string name) => throw new NotSupportedException();

    public void Delete(IReadOnlyList<string> names) => throw new NotSupportedException();

    public void Dispose()
    {
    }

    private T Outlast<T>(Func<T> call)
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
        if (waited >= Patience)
            throw new IOException($"The archive {Location} has been unavailable for {waited.TotalMinutes:0} minutes. {failure.Message}", failure);

        // Many threads wait at once, and one of them tells.
        long nowMs = Environment.TickCount64, warnAtMs = Volatile.Read(ref _warnAtMs);
        if (nowMs >= warnAtMs && Interlocked.CompareExchange(ref _warnAtMs, nowMs + WarningIntervalMs, warnAtMs) == warnAtMs)
            warn?.Invoke($"waiting up to {Math.Ceiling((Patience - waited).TotalMinutes)} more minutes for the archive {Location}: {failure.Message}");

        // The pauses grow with the outage.
        Task.Delay(TimeSpan.FromTicks(Math.Clamp(waited.Ticks / 4, PauseMin.Ticks, PauseMax.Ticks)), cancellationToken).GetAwaiter().GetResult();
    }

    private sealed class Download(PatientArchive archive, Stream source) : ForwardStream(source)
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
