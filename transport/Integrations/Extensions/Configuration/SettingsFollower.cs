using System.Diagnostics;
using Microsoft.Extensions.Hosting;

namespace DEngine.Extensions.Configuration;

/// <summary>Keeps the settings up to date. If the watch ends for any reason, the current settings remain in effect, and they are read again.</summary>
internal sealed class SettingsFollower(IKeyValueClient store, string folder, DEngineConfigurationOptions options, StoreSettings settings)
    : IHostedService, IDisposable
{
    /// <summary>The background loop. Its retry delay is short, so that polling keeps the settings up to date while the node has no watch available.</summary>
    private readonly RestartingWorker _following = new() { PauseInOutageMax = TransientErrors.RetryDelay };
    private readonly KeyRange _keys = KeyRange.Prefix(folder);
    private readonly TaskCompletionSource _firstRead = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Exception? _outage;

    public Task StartAsync(CancellationToken cancellationToken) => StartAsync(options.StartTimeout, cancellationToken);

    public async Task StopAsync(CancellationToken cancellationToken) =>
        await _following.StopAsync().WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    public void Dispose() => _ = _following.StopAsync();

    /// <summary>
    /// Starts the follower for a synchronous caller. The first read blocks the caller's thread, so it needs no thread pool thread if the store responds.
    /// </summary>
    public Task StartBlocking()
    {
        long start = Stopwatch.GetTimestamp();
        using var timeoutSource = new CancellationTokenSource(options.StartTimeout);
        if (ReadAsync(blocks: true, timeoutSource.Token).Exception?.InnerException is { } error) OnFailed(error);
        if (options.StartTimeout == Timeout.InfiniteTimeSpan) return StartAsync(CancellationToken.None);
        return StartAsync(TimeSpan.FromTicks(Math.Max(0, (options.StartTimeout - Stopwatch.GetElapsedTime(start)).Ticks)), CancellationToken.None);
    }

    private async Task StartAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        _following.Begin(store, FollowAsync, OnFailed);
        await _firstRead.Task.WaitAsync(timeout, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        if (_firstRead.Task.IsCompletedSuccessfully || options.Optional) return;
        await StopAsync(cancellationToken).ConfigureAwait(false);
        throw new InvalidOperationException(
            $"The settings under \"{folder}\" cannot be read from DEngine. "
            + $"{_outage?.Message ?? $"The cluster did not respond within {options.StartTimeout}."} "
            + "To start without them, set DEngineConfigurationOptions.Optional.",
            _outage);
    }

    private void OnFailed(Exception error)
    {
        if (error is not RevisionCompactedException && error.GetType() != _outage?.GetType()) Report(error);
        _outage = error;
        if (!TransientErrors.IsTransientForCurrentRead(error)) _firstRead.TrySetCanceled(CancellationToken.None);
    }

    private async Task FollowAsync(CancellationToken stoppingToken)
    {
        await ReadAsync(blocks: false, stoppingToken).ConfigureAwait(false);
        var stored = new SortedDictionary<string, string>(StringComparer.Ordinal);
        bool isChanged = true;
        await foreach ((IReadOnlyList<KeyEvent> events, _, bool more) in RangeFollower.FollowAsync(
            store, _keys, handle: null, stoppingToken).ConfigureAwait(false))
        {
            foreach (KeyEvent change in events)
            {
                if (change.Type == KeyEventType.Delete) stored.Remove(NameOf(change.Entry));
                else stored[NameOf(change.Entry)] = change.Entry.ValueText;
            }

            isChanged |= events.Count > 0;
            if (more || !isChanged) continue;
            Publish(stored);
            (isChanged, _outage) = (false, null);
        }
    }

    /// <summary>Reads and publishes all settings. It needs no watch, so an application can start even on a node that has none available.</summary>
    private async Task ReadAsync(bool blocks, CancellationToken cancellationToken)
    {
        var stored = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (KeyValueEntry entry in await store.ReadAllAsync(_keys, blocks, cancellationToken).ConfigureAwait(false))
            stored[NameOf(entry)] = entry.ValueText;
        Publish(stored);
        _firstRead.TrySetResult();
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
            // An options monitor throws for a value that it cannot bind. The watch must continue, so that the corrected value still arrives.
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
            // There is nowhere left to report this error, and the settings must continue to follow the store.
        }
    }
}
