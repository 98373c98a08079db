using DEngine.Engine;

namespace DEngine;

public sealed partial class EmbeddedEngine
{
    /// <summary>For each part of the node that has nothing to wait for but itself.</summary>
    private static readonly TimeSpan PartPatience = TimeSpan.FromSeconds(5);

    /// <summary>For the loop, beside the time in which it hands leadership over. Its own limits are below that: only a loop that hangs exceeds it.</summary>
    private static readonly TimeSpan LoopPatience = TimeSpan.FromSeconds(15);

    private readonly Lock _stopGate = new();
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task? _stopping;
    private int _hasFailed;

    /// <summary>Completes when the node has stopped, by itself for a fatal reason included.</summary>
    public Task Completion => _stopped.Task;

    private bool IsStopping => Volatile.Read(ref _stopping) is not null || Volatile.Read(ref _hasFailed) != 0;

    /// <summary>
    /// Stops the node in good order: ends its leader services, leads no more as far as the application sees, takes no more connections, answers what waits, hands
    /// leadership over, waits for the disk, closes everything. Safe to call again; later calls wait for the first.
    /// </summary>
    /// <remarks>
    /// It always ends: after a few hundred milliseconds as a rule, after half a minute at most, each part having a limit of its own. If the disk hangs, its
    /// threads are left behind, and the data directory stays locked until the disk answers or the process ends. Nothing is acknowledged any more then.
    /// </remarks>
    /// <param name="cancellationToken">Stops the waiting, not the stop.</param>
    public Task StopAsync(CancellationToken cancellationToken = default)
    {
        lock (_stopGate) _stopping ??= Task.Run(StopOnceAsync, CancellationToken.None);
        return _stopping.WaitAsync(cancellationToken);
    }

    /// <inheritdoc cref="StopAsync"/>
    public async ValueTask DisposeAsync() => await StopAsync().ConfigureAwait(false);

    /// <summary>
    /// The same, for containers that dispose of nothing asynchronously. Blocks until the node has stopped. Handlers of <see cref="LeaderChanged"/> may call it.
    /// </summary>
    public void Dispose() => StopAsync().GetAwaiter().GetResult();

    private async Task StopOnceAsync()
    {
        EngineLog.Stopping(_log, NodeId);
        Task servicesEnded = LeaderServices.CloseAsync();
        if (Volatile.Read(ref _hasFailed) == 0) await EndAsync(() => servicesEnded, LeaderServices.StopTimeout + PartPatience).ConfigureAwait(false);

        // Before HTTP is drained, which would wait for its streams.
        _watches?.Dispose();
        if (_http is not null) await StopAcceptingAsync().ConfigureAwait(false);
        await EndAsync(DrainHttpAsync, PartPatience).ConfigureAwait(false);
        _board.Close();
        await Task.WhenAny(_dispatching, Task.Delay(_services.HandOverTimeout)).ConfigureAwait(false);
        await EndAsync(StopWatchingDirectoryAsync, PartPatience + RescuePatience).ConfigureAwait(false);
        await StopAcceptingAsync().ConfigureAwait(false);
        if (Archive is not null) await EndAsync(Archive.FlushAsync, PartPatience).ConfigureAwait(false);
        await EndAsync(_loop.StopAsync, _services.HandOverTimeout + LoopPatience).ConfigureAwait(false);
        _storage.Machines.EndEvents();
        await EndAsync(CloseHttpAsync, PartPatience).ConfigureAwait(false);
        await EndAsync(() => _port.DisposeAsync().AsTask(), PartPatience).ConfigureAwait(false);
        await EndAsync(() => _network.DisposeAsync().AsTask(), PartPatience).ConfigureAwait(false);
        await EndAsync(CloseAuditAsync, PartPatience).ConfigureAwait(false);
        Task closing = EndAsync(CloseStorageAsync, Timeout.InfiniteTimeSpan);
        if (await Task.WhenAny(closing, Task.Delay(_loop.StorageReleased.IsCompleted ? PartPatience : TimeSpan.Zero)).ConfigureAwait(false) != closing)
            EngineLog.DiskHangs(_log, NodeId, DataDirectory);
        EngineLog.Stopped(_log, NodeId, Metrics.LastIndex, Metrics.DurableIndex);
        await EndAsync(() => Task.Run(Metrics.Dispose), PartPatience).ConfigureAwait(false);
        ForgivingLoggers.Flush(_services.LoggerFactory);
        _stopped.TrySetResult();
    }

    /// <summary>Goes on when the stop has given up waiting: a disk that answers again unlocks the directory.</summary>
    private async Task CloseStorageAsync()
    {
        await _loop.StorageReleased.ConfigureAwait(false);
        if (Archive is not null) await Task.Run(Archive.Dispose).ConfigureAwait(false);
        await Task.Run(_storage.Dispose).ConfigureAwait(false);
    }

    /// <summary>A part that does not end as it should must not keep the others open, and with them the directory's lock.</summary>
    private async Task EndAsync(Func<Task> end, TimeSpan patience)
    {
        try
        {
            await end().WaitAsync(patience).ConfigureAwait(false);
        }
#pragma warning disable CA1031 // Whatever it was: the stop goes on.
        catch (Exception error)
#pragma warning restore CA1031
        {
            EngineLog.StopFailed(_log, error, NodeId, error.Message);
        }
    }
}
