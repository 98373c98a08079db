using System.Diagnostics;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Hosting;

namespace DEngine.Extensions.Configuration;

/// <summary>Reads the settings and watches from that revision. Whatever ends the watch, the settings stay, and it reads them again.</summary>
internal sealed class SettingsFollower(IKeyValueClient store, string folder, DEngineConfigurationOptions options, StoreSettings settings) : BackgroundService
{
    /// <summary>Longer than a node makes an address wait after failed logins.</summary>
    private static readonly TimeSpan PauseAfterRefusal = TimeSpan.FromSeconds(6);

    private readonly KeyRange _keys = KeyRange.Prefix(folder);
    private readonly TaskCompletionSource _firstRead = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Exception? _outage;

    public override Task StartAsync(CancellationToken cancellationToken) => StartAsync(options.StartTimeout, cancellationToken);

    /// <summary>For a synchronous caller. The first read is on its thread, so a store that answers needs no thread of the pool.</summary>
    public Task StartBlocking()
    {
        long start = Stopwatch.GetTimestamp();
        using var patience = new CancellationTokenSource(options.StartTimeout);
        if (ReadAsync(revision: 0, blocks: true, patience.Token).Exception?.InnerException is { } error && !OnFailure(error)) _firstRead.TrySetCanceled(CancellationToken.None);
        if (options.StartTimeout == Timeout.InfiniteTimeSpan) return StartAsync(CancellationToken.None);
        return StartAsync(TimeSpan.FromTicks(Math.Max(0, (options.StartTimeout - Stopwatch.GetElapsedTime(start)).Ticks)), CancellationToken.None);
    }

    private async Task StartAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        await base.StartAsync(CancellationToken.None).ConfigureAwait(false);
        await _firstRead.Task.WaitAsync(timeout, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        if (_firstRead.Task.IsCompletedSuccessfully || options.Optional) return;
        await StopAsync(cancellationToken).ConfigureAwait(false);
        throw new InvalidOperationException(
            $"The settings under \"{folder}\" cannot be read from DEngine. {_outage?.Message ?? $"It has not answered within {options.StartTimeout}."} "
            + "To start without them, set DEngineConfigurationOptions.Optional.",
            _outage);
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (!stoppingToken.IsCancellationRequested)
        {
            try
            {
                await FollowAsync(stoppingToken).ConfigureAwait(false);
            }
            catch (Exception error)
            {
                if (stoppingToken.IsCancellationRequested) return;
                bool isRefused = !OnFailure(error);
                if (isRefused) _firstRead.TrySetCanceled(CancellationToken.None);
                if (error is ObjectDisposedException) return;
                await Task.Delay(isRefused ? PauseAfterRefusal : PassingErrors.Pause, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    /// <returns>Whether reading again may help.</returns>
    private bool OnFailure(Exception error)
    {
        if (error is not RevisionCompactedException && error.GetType() != _outage?.GetType()) Report(error);
        _outage = error;
        return PassingErrors.OfReadFromPresent(error);
    }

    private async Task FollowAsync(CancellationToken stoppingToken)
    {
        (_, long revision) = await ReadAsync(revision: 0, blocks: false, stoppingToken).ConfigureAwait(false);
        var following = new KeyWatchOptions { FromRevision = revision + 1, EndWhenStale = true };
        KeyWatch watch = await store.OpenWatchAsync(_keys, following, stoppingToken).ConfigureAwait(false);
        await using ConfiguredAsyncDisposable closing = ((IAsyncDisposable)watch).ConfigureAwait(false);

        // A watch ends at a restore that follows its beginning, and knows nothing of one before it.
        (SortedDictionary<string, string> stored, _) = await ReadAsync(revision, blocks: false, stoppingToken).ConfigureAwait(false);
        _outage = null;
        bool isChanged = false;
        await foreach (WatchBatch batch in watch.WithCancellation(stoppingToken).ConfigureAwait(false))
        {
            foreach (KeyEvent change in batch.Events)
            {
                if (change.Type == KeyEventType.Delete) stored.Remove(NameOf(change.Entry));
                else stored[NameOf(change.Entry)] = change.Entry.ValueText;
            }

            isChanged |= batch.Events.Count > 0;
            if (batch.More || !isChanged) continue;
            Publish(stored);
            isChanged = false;
        }
    }

    private async Task<(SortedDictionary<string, string> Stored, long Revision)> ReadAsync(long revision, bool blocks, CancellationToken cancellationToken)
    {
        (List<KeyValueEntry> entries, long readAt) = await store.ReadAllAsync(_keys, blocks, cancellationToken, revision).ConfigureAwait(false);
        var stored = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (KeyValueEntry entry in entries) stored[NameOf(entry)] = entry.ValueText;
        Publish(stored);
        _firstRead.TrySetResult();
        return (stored, readAt);
    }

    private string NameOf(KeyValueEntry entry) => entry.KeyText[folder.Length..];

    private void Publish(SortedDictionary<string, string> stored)
    {
        try
        {
            settings.Publish(stored);
        }
        catch (AggregateException listeners)
        {
            // An options monitor throws for a value that it cannot bind. The correction must still arrive.
            Report(listeners.GetBaseException());
        }
    }

    private void Report(Exception error)
    {
        try
        {
            options.OnError?.Invoke(error);
        }
        catch (Exception)
        {
            // There is no one left to tell, and the settings must go on following the store.
        }
    }
}
