using DEngine.Core.StateMachine.Services;
using DEngine.DependencyInjection;
using DEngine.Engine;
using DEngine.Network.Service;
using DEngine.Protocol.Services;
using DEngine.StateMachines;
using DEngine.Threads;

namespace DEngine.Events;

/// <summary>
/// Runs one event handler while this node has a tenure, which is the period in which a leader may run handlers. A <see cref="HandlerCursor"/>
/// decides what to do next (U11). This class invokes the handler, and concurrently writes its progress to the log. The cursor outlives a tenure, so
/// a node that becomes the leader again does not redeliver events that it has already handled.
/// </summary>
internal sealed class HandlerRunner : IHandlerRunner
{
    private const ConfigureAwaitOptions Quietly = ConfigureAwaitOptions.SuppressThrowing;

    private readonly Lock _gate = new();
    private readonly MonotonicClock _clock = new();
    private readonly AsyncSignal<RealThreads> _progressed = new();
    private readonly HostedLeaderServices _leaderServices;
    private readonly HostedMachine _machine;
    private readonly HandlerCursor _cursor;
    private readonly HandlerCall<StoredEvent> _call;
    private readonly TimeSpan _stuckAfter;

    public HandlerRunner(NodeContext context, HostedLeaderServices leaderServices, HostedMachine machine, HandlerRegistration handler, TimeSpan stuckAfter)
    {
        ServiceCore service = machine.Service!;
        (_leaderServices, _machine, _stuckAfter, Id) = (leaderServices, machine, stuckAfter, handler.Id);
        _cursor = new HandlerCursor(service, Id);
        _call = handler.Bind(service);
        Monitor = new HandlerMonitor(machine.Name, Id, context.NodeId, context.Log);
    }

    public HandlerId Id { get; }

    public HandlerMonitor Monitor { get; }

    private bool IsHalted => _machine.CurrentAvailability.Outage is not null;

    private TimeSpan StopTimeout => _leaderServices.StopTimeout;

    public async Task RunAsync(HandlerRun run)
    {
        using var giveUp = new CancellationTokenSource();
        Task handling = HandleAllAsync(run.Fence, run.Tenure);
        Task recording = RecordAsync(run.Service, handling, run.Fence.Number, giveUp.Token);
        await handling.ConfigureAwait(Quietly);
        _progressed.Set();

        // Stop waiting for the log well before the stop timeout. A leader that has lost its majority gets no response to its writes, and the
        // runner would otherwise be reported as hung.
        giveUp.CancelAfter(StopTimeout / 2);
        await Task.WhenAll(handling, recording).ConfigureAwait(false);
    }

    private async Task HandleAllAsync(Fence fence, CancellationToken tenure)
    {
        while (!tenure.IsCancellationRequested)
        {
            Task changed = _machine.NextEvents;
            (StoredEvent? next, int failures, TimeSpan pause) = (null, 0, TimeSpan.Zero);
            if (!IsHalted)
            {
                lock (_gate) (next, failures, pause) = (_cursor.Next(), _cursor.Failures, _cursor.RetryAt - _clock.Now);
                Monitor.OnCurrent(next?.Position);
            }

            if (next is null) await changed.WaitAsync(tenure).ConfigureAwait(Quietly);
            else if (pause > TimeSpan.Zero) await changed.WaitAsync(HandlerRun.WholeMilliseconds(pause), tenure).ConfigureAwait(Quietly);
            else await HandleAsync(next, failures + 1, fence, tenure).ConfigureAwait(false);
        }
    }

    private async Task HandleAsync(StoredEvent stored, int attempt, Fence fence, CancellationToken tenure)
    {
        var context = new EventContext
        {
            IdempotencyKey = stored.KeyFor(_machine.Name, Id.Name),
            Position = stored.Position,
            Date = DateTimeOffset.FromUnixTimeMilliseconds(stored.DateMs),
            Attempt = attempt,
        };
        using var cancel = CancellationTokenSource.CreateLinkedTokenSource(tenure);
        CancellationToken token = cancel.Token;
        Task<Exception?> call = HandlerFlow.RunAsync(_machine.Name, () => _call(stored, context, fence, token));
        if (!await WaitWhileCurrentAsync(call, stored).ConfigureAwait(false))
        {
            await Task.WhenAll(cancel.CancelAsync(), call).WaitAsync(StopTimeout, CancellationToken.None).ConfigureAwait(Quietly);
            if (!call.IsCompleted) Monitor.OnAbandoned();
        }
        else if (await call.ConfigureAwait(false) is not { } failure)
        {
            lock (_gate) _cursor.OnHandled();
            _progressed.Set();
        }
        else if (!tenure.IsCancellationRequested)
        {
            lock (_gate) _cursor.OnFailed(_clock.Now);
            Monitor.OnFailed(attempt, failure);
        }
    }

    /// <returns>True if the invocation has ended. False if its event has been skipped, or the next leader has handled it.</returns>
    private async Task<bool> WaitWhileCurrentAsync(Task call, StoredEvent stored)
    {
        for (TimeSpan stuckAt = _clock.Now + _stuckAfter; !call.IsCompleted;)
        {
            Task changed = _machine.NextEvents;
            lock (_gate)
            {
                if (!IsHalted && _cursor.Next()?.Position != stored.Position) return false;
            }

            TimeSpan left = stuckAt - _clock.Now;
            if (left <= TimeSpan.Zero) Monitor.OnSlow(_stuckAfter);
            await ((Task)Task.WhenAny(call, changed).WaitAsync(left > TimeSpan.Zero ? HandlerRun.WholeMilliseconds(left) : Timeout.InfiniteTimeSpan))
                .ConfigureAwait(Quietly);
        }

        return true;
    }

    /// <summary>
    /// Writes the handler's progress to the log, with one entry in flight at a time. An entry covers all events that had been handled when it was sent, so a
    /// fast handler needs far fewer entries than events.
    /// </summary>
    private async Task RecordAsync(StoreService service, Task handling, long term, CancellationToken giveUp)
    {
        for (bool isLast = false; !isLast;)
        {
            isLast = handling.IsCompleted;
            ServiceCommand.Handled? progress;
            lock (_gate) progress = _cursor.Progress;
            if (progress is null)
            {
                if (!isLast) await _progressed.WaitAsync().ConfigureAwait(false);
            }
            else if (!await TryWriteAsync(service, progress, term, giveUp).ConfigureAwait(false))
            {
                await handling.WaitAsync(HandlerRun.PauseAfterFailedWrite, CancellationToken.None).ConfigureAwait(Quietly);
            }
        }
    }

    private async Task<bool> TryWriteAsync(StoreService service, ServiceCommand.Handled progress, long term, CancellationToken giveUp)
    {
        try
        {
            return (await HandlerEntries.SendAsync(service, _machine.Name, progress, term, giveUp).ConfigureAwait(false)).Status == ServiceStatus.Ok;
        }
        catch (Exception failure) when (failure is DEngineException or OperationCanceledException)
        {
            return false;
        }
    }
}
