using DEngine.Archive;
using DEngine.Core.Nodes;
using DEngine.Core.Nodes.Machines;
using DEngine.Core.Recovery;
using DEngine.Core.StateMachine.Named;
using DEngine.Events;
using DEngine.Network;
using DEngine.Network.Peers;
using DEngine.Network.Service;
using DEngine.Protocol.Primitives;
using DEngine.RemoteSql;
using DEngine.Runtime.EventLoop;
using DEngine.StateMachines;
using DEngine.Store;
using DEngine.Threads;

namespace DEngine.Engine;

/// <summary>Starts a node's threads and tasks, and stops them in an order that loses no data.</summary>
internal sealed class NodeLifetime(NodeContext context, StopState stop, FatalErrors fatal, ClusterBoard board, EngineStorage storage)
{
    /// <summary>The stop timeout for each component that waits for nothing but itself.</summary>
    private static readonly TimeSpan ComponentStopTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The stop timeout for the event loop, in addition to the time for transferring leadership. The loop's own timeouts are shorter, so only a hung loop
    /// exceeds it.
    /// </summary>
    private static readonly TimeSpan LoopStopTimeout = TimeSpan.FromSeconds(15);

    /// <summary>The limit for the state machines' last hash or snapshot even if it makes progress, because an application's capture may never end.</summary>
    private static readonly TimeSpan PreparationTimeout = TimeSpan.FromMinutes(10);

    private Task _dispatching = Task.CompletedTask;
    private bool _isStarted;

    public required StoreService Service { get; init; }

    public required PeerNetwork Network { get; init; }

    public required TcpPort Port { get; init; }

    public required SqlGateway Sql { get; init; }

    public required DirectoryWatch Directory { get; init; }

    public required NodeAuthentication Authentication { get; init; }

    public required NodeHandlers Handlers { get; init; }

    public required LeaderTenures Tenures { get; init; }

    public required MembersLog MembersLog { get; init; }

    public required WatchHub? Watches { get; init; }

    public required NodeArchive? Archive { get; init; }

    public required NodeTls? Tls { get; init; }

    public required CriticalAlerts Alerts { get; init; }

    public required IHttpApi? Http { get; init; }

    private NodeLoop Loop => Service.Loop;

    /// <param name="notices">The notices about the configuration, which are logged.</param>
    /// <param name="onLeaderChanged">The application's callback for leader changes.</param>
    public void Start(IReadOnlyList<string> notices, Action<LeaderChange> onLeaderChanged)
    {
        LogStart(notices);
        _isStarted = true;
        _dispatching = VitalTask.RunAsync(() => DispatchLeaderChangesAsync(onLeaderChanged), fatal.Report);
        Directory.Start();
        Tls?.Start(context.Metrics.Meter, stop.Completion, fatal.Report);
        Network.Start();
        Archive?.Start(Loop);
        Loop.Start();
        Port.Start();
        Handlers.Start(Service, Tenures, fatal.Report);
        Alerts.Start(stop.Completion, fatal.Report);
        _ = StopWhenAskedAsync();
    }

    /// <summary>Closes the parts of a node that has not been started.</summary>
    public Task DiscardAsync()
    {
        stop.Request();
        return StopWhenAskedAsync();
    }

    /// <summary>
    /// Stops accepting connections. This is done before HTTP is drained, because a client whose connection is refused knows that it has sent nothing, whereas a
    /// client whose connection is closed does not.
    /// </summary>
    public Task StopAcceptingAsync() => RunStopStepAsync(Port.StopAcceptingAsync, ComponentStopTimeout);

    private void LogStart(IReadOnlyList<string> notices)
    {
        EngineLog.Starting(context.Log, context.NodeId, context.Options.Cluster.ClusterId ?? EngineSettings.DefaultClusterId,
            context.Options.Cluster.ListenAddress, storage.Description);
        foreach (string notice in notices) EngineLog.Notice(context.Log, context.NodeId, notice);
        int connectionsMax = context.Metrics.ConfiguredConnectionsMax;
        if (connectionsMax < context.Options.Limits.MaxConnections) EngineLog.FewerConnections(context.Log, context.NodeId, connectionsMax);
        foreach ((HostedMachine machine, NamedStateMachine named) in storage.Machines.All.Zip(storage.Machines.Named))
            machine.WarnIfNotCompared(named.IsInSnapshots);
        NodeRecovery recovery = storage.Recovery;
        storage.ReleaseRecovery();
        LogPosition last = recovery.Log.Last;
        if (recovery.Storage.Repairs > 0) EngineLog.Repaired(context.Log, context.NodeId, recovery.Storage.Repairs);
        if (recovery.Storage.Damage.Length > 0) EngineLog.Damaged(context.Log, context.NodeId, recovery.Storage.Damage);
        context.Metrics.OnOpened(recovery.Storage);
        if (recovery.Storage.IsNew && recovery.Snapshot.IsNone) EngineLog.NewNode(context.Log, context.NodeId);
        else
            EngineLog.Recovered(context.Log, context.NodeId, recovery.HardState.Term, last.Term,
                last.Index, recovery.Snapshot.Last.Index, recovery.Storage.TornBytes);
        if (recovery.Members is { } members) MembersLog.CompareWithFile(members);
    }

    private async Task DispatchLeaderChangesAsync(Action<LeaderChange> onLeaderChanged)
    {
        await foreach (LeaderChange change in board.Leaders.ConfigureAwait(false))
        {
            try
            {
                onLeaderChanged(change);
            }
#pragma warning disable CA1031 // An exception from an application's handler must not stop the node.
            catch (Exception error)
#pragma warning restore CA1031
            {
                EngineLog.HandlerFailed(context.Log, error, context.NodeId);
            }
        }
    }

    private async Task StopWhenAskedAsync()
    {
        // Run the stop on the thread pool even if it was requested during startup.
        await stop.Requested.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        await RunStopStepAsync(StopOnceAsync, Timeout.InfiniteTimeSpan).ConfigureAwait(false);
        stop.OnStopped();
    }

    private async Task StopOnceAsync()
    {
        EngineLog.Stopping(context.Log, context.NodeId);
        Task servicesEnded = Tenures.Services.CloseAsync();
        if (!stop.HasFailed) await RunStopStepAsync(() => servicesEnded, Tenures.Services.StopTimeout + ComponentStopTimeout).ConfigureAwait(false);

        // End the watches first, because draining HTTP would wait for their streams.
        Watches?.Dispose();
        if (Http is not null) await StopAcceptingAsync().ConfigureAwait(false);
        await RunStopStepAsync(() => Task.WhenAll(Sql.DrainAsync(), DrainHttpAsync()), ComponentStopTimeout).ConfigureAwait(false);
        board.Close();
        await _dispatching.EndsWithinAsync(context.Services.HandOverTimeout).ConfigureAwait(false);
        await RunStopStepAsync(Directory.StopAsync, ComponentStopTimeout + DirectoryWatch.RescueTimeout).ConfigureAwait(false);
        await StopAcceptingAsync().ConfigureAwait(false);

        // The preparation transfers leadership, perhaps to a node that is stopping too, so the archive is flushed first. It may also log a last hash.
        await FlushArchiveAsync().ConfigureAwait(false);
        if (_isStarted && !stop.HasFailed && storage.Machines.All.Count > 0)
        {
            await PrepareMachinesAsync().ConfigureAwait(false);
            await FlushArchiveAsync().ConfigureAwait(false);
        }

        await RunStopStepAsync(Loop.StopAsync, context.Services.HandOverTimeout + LoopStopTimeout).ConfigureAwait(false);
        Loop.ReleaseCallers(Service.Unapplied.Peek());
        Archive?.WarnOfUnarchivedWrites();
        storage.Machines.EndEvents();
        await RunStopStepAsync(CloseHttpAsync, ComponentStopTimeout).ConfigureAwait(false);
        await RunStopStepAsync(() => Port.DisposeAsync().AsTask(), ComponentStopTimeout).ConfigureAwait(false);
        await RunStopStepAsync(() => Network.DisposeAsync().AsTask(), ComponentStopTimeout).ConfigureAwait(false);
        await RunStopStepAsync(Authentication.CloseAuditAsync, ComponentStopTimeout).ConfigureAwait(false);
        Task closing = RunStopStepAsync(CloseStorageAsync, Timeout.InfiniteTimeSpan);
        if (!await closing.EndsWithinAsync(Loop.StorageReleased.IsCompleted ? ComponentStopTimeout : TimeSpan.Zero).ConfigureAwait(false))
            LogAbandonedThread();
        EngineLog.Stopped(context.Log, context.NodeId, context.Metrics.LastIndex, context.Metrics.DurableIndex);
        await RunStopStepAsync(() => Task.Run(context.Metrics.Dispose), ComponentStopTimeout).ConfigureAwait(false);
        SafeLoggerFactory.Flush(context.Services.LoggerFactory);
    }

    private Task FlushArchiveAsync() => Archive is null ? Task.CompletedTask : RunStopStepAsync(Archive.FlushAsync, ComponentStopTimeout);

    /// <summary>
    /// Waits for the last hash or snapshot that the state machines need, so that the application's code can be changed before the next startup.
    /// Stopping the loop would abandon that work. The wait continues while the work makes progress.
    /// </summary>
    private async Task PrepareMachinesAsync()
    {
        using var timeout = new CancellationTokenSource(ComponentStopTimeout);
        TimeSpan deadline = context.Clock.Now + PreparationTimeout;
        (long Hashed, long Saved) progress = default;
        try
        {
            while (await Loop.CallAsync(Advance).WaitAsync(timeout.Token).ConfigureAwait(false) is (false, var hashed))
            {
                (long, long) current = (hashed, Loop.SaveSteps);
                if (current != progress && context.Clock.Now < deadline) timeout.CancelAfter(ComponentStopTimeout);
                progress = current;
                await Task.Delay(LoopCalls.Pause, timeout.Token).ConfigureAwait(false);
            }
        }
        catch (Exception error) when (error is OperationCanceledException or ObjectDisposedException)
        {
            // Nothing is lost: the next startup rebuilds the state from the previous checkpoint and the log.
            if (timeout.IsCancellationRequested)
                EngineLog.Notice(context.Log, context.NodeId,
                    "The node stops without a new snapshot, which has failed or is too slow. The next startup replays the log instead");
        }

        static (bool IsDone, long Hashed) Advance(Node node, TimeSpan now) => (node.Machines!.PrepareStop(now), StopPreparation.HashProgressOf(node.Machines));
    }

    private void LogAbandonedThread()
    {
        if (context.Services.RunningCalls?.Blocked is { } call) EngineLog.CallHangs(context.Log, context.NodeId, call, context.DataDirectory);
        else EngineLog.DiskHangs(context.Log, context.NodeId, context.DataDirectory);
    }

    /// <summary>Drains HTTP early in the shutdown, so that requests in progress get their responses while the node is still running.</summary>
    private Task DrainHttpAsync() => Http is null || stop.HasFailed ? Task.CompletedTask : Http.DrainAsync();

    private Task CloseHttpAsync() => Http?.DisposeAsync().AsTask() ?? Task.CompletedTask;

    /// <summary>
    /// Closes the storage once the event loop has released it. This continues even after the shutdown has stopped waiting for it, so the directory is unlocked
    /// when a hung disk responds again.
    /// </summary>
    private async Task CloseStorageAsync()
    {
        await Loop.StorageReleased.ConfigureAwait(false);
        if (Archive is not null) await Task.Run(Archive.Dispose).ConfigureAwait(false);
        await Task.Run(storage.Dispose).ConfigureAwait(false);
    }

    /// <summary>
    /// Runs one step of the shutdown with a timeout, and only logs a failure. A component that fails to stop must not keep the others open, and the directory
    /// locked.
    /// </summary>
    private async Task RunStopStepAsync(Func<Task> end, TimeSpan timeout)
    {
        try
        {
            await end().WaitAsync(timeout).ConfigureAwait(false);
        }
#pragma warning disable CA1031 // Shutdown continues after any exception.
        catch (Exception error)
#pragma warning restore CA1031
        {
            EngineLog.StopFailed(context.Log, error, context.NodeId, error.Message);
        }
    }
}
