using DEngine.Engine;
using DEngine.Threads;

namespace DEngine.DependencyInjection;

/// <summary>
/// Runs a leader service while this node has a tenure, which is the period in which a leader may run such services (E5). A timer cancels the
/// service when the tenure ends, so a hung event loop cannot keep it running. Neither the cancellation nor the renewals depend on the thread pool.
/// </summary>
/// <param name="tenures">The node's leader tenures.</param>
/// <param name="name">The service's name, for the log and the health check.</param>
/// <param name="run">Runs the service under a fence, until its token is cancelled.</param>
/// <param name="stopTimeout">See <see cref="LeaderServiceOptions.StopTimeout"/>.</param>
internal sealed class LeaderService(LeaderTenures tenures, string name, Func<Fence, CancellationToken, Task> run, TimeSpan stopTimeout)
{
    /// <summary>
    /// The maximum pause between leadership transfers. If the service hangs on every node, each node eventually transfers leadership at most once per this
    /// interval.
    /// </summary>
    private static readonly TimeSpan TransferPauseMax = TimeSpan.FromMinutes(1);

    private readonly MonotonicClock _clock = new();

    private TimeSpan Pause => TimeSpan.FromMilliseconds(Math.Max(1, tenures.Context.Options.Replication.HeartbeatIntervalMs / 4));

    public async Task RunAsync(CancellationToken stoppingToken)
    {
        tenures.Services.StopTimeout = stopTimeout;
        try
        {
            await foreach (LeaderChange _ in tenures.View.LeaderChanges.WithCancellation(stoppingToken).ConfigureAwait(false))
                await RunWhileLeaderAsync(stoppingToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
        {
            // The host is stopping.
        }
    }

    private async Task RunWhileLeaderAsync(CancellationToken stoppingToken)
    {
        while (tenures.View.IsLeader && !IsOver(stoppingToken))
        {
            if (tenures.Services.IsClosed) await tenures.StepDownAsync(stoppingToken).ConfigureAwait(false);
            else if (await LeadAsync(stoppingToken).ConfigureAwait(false) is { } hung) await WaitForHungRunAsync(hung, stoppingToken).ConfigureAwait(false);
            await Task.Delay(Pause, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private bool IsOver(CancellationToken stoppingToken) => stoppingToken.IsCancellationRequested || tenures.View.HasStopped;

    /// <summary>Runs the service for one tenure, if there is one.</summary>
    /// <returns>The service's task if it did not stop in time, or null otherwise.</returns>
    private async Task<Task?> LeadAsync(CancellationToken stoppingToken)
    {
        var over = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var tenure = new CancellationTokenSource(Timeout.InfiniteTimeSpan, TimerThread.Shared);
        using CancellationTokenRegistration stopping = stoppingToken.Register(tenure.Cancel);
        try
        {
            if (await RenewAsync(tenure, fence: null).ConfigureAwait(false) is not var (fence, left) || !tenures.Services.TryAdd(over.Task)) return null;
            Task kept = RenewUntilEndAsync(tenure, fence, left).AsTask();
            Task ended = LeaderRuns.RunUntilAsync(kept, ending => run(fence, ending)).AsTask();
            await kept.ConfigureAwait(false);
            await ended.WaitAsync(stopTimeout, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (ended.IsCompleted) return null;
            tenures.Services.AddHung(name);
            LeaderServiceLog.Hangs(tenures.Context.Log, tenures.Context.NodeId, name, stopTimeout.TotalSeconds);
            return ended;
        }
        finally
        {
            tenures.OnServiceEnded(this);
            over.SetResult();
        }
    }

    /// <summary>Renews a tenure until it ends.</summary>
    private async Call<bool> RenewUntilEndAsync(CancellationTokenSource tenure, Fence fence, TimeSpan left)
    {
        while (await Call.After(Task.Delay(PauseWithin(left), TimerThread.Shared, tenure.Token)))
        {
            if (await RenewAsync(tenure, fence) is not { } held) break;
            left = held.Left;
        }

        return true;
    }

    /// <summary>
    /// Returns the delay until the next renewal. It is limited to a quarter of the remaining tenure (but at least 1 ms), because another member's election
    /// timeout may make the tenure shorter than this node's usual pause.
    /// </summary>
    private TimeSpan PauseWithin(TimeSpan left) => TimeSpan.FromMilliseconds(Math.Clamp(left.TotalMilliseconds / 4, 1, Pause.TotalMilliseconds));

    /// <returns>The tenure's fence and remaining time, or null if there is no tenure, or if a fence was given and the tenure has another.</returns>
    private async Call<(Fence Fence, TimeSpan Left)?> RenewAsync(CancellationTokenSource tenure, Fence? fence)
    {
        if (await tenures.RenewServiceAsync(this, tenure.Token) is not { } held || held.Fence != (fence ?? held.Fence)) return null;
        tenure.CancelAfter(held.Left);
        return held;
    }

    /// <summary>
    /// Waits for a hung run of the service to end. A second instance must not start while it is still running, so until then this node transfers leadership,
    /// with backoff, whenever the service should be running here.
    /// </summary>
    private async Task WaitForHungRunAsync(Task hung, CancellationToken stoppingToken)
    {
        TimeSpan pause = LeaderRuns.PauseAfterFailure;
        TimeSpan nextAt = TimeSpan.Zero;
        while (!hung.IsCompleted && !IsOver(stoppingToken))
        {
            if (tenures.View.IsLeader && _clock.Now >= nextAt && await ShouldRunHereAsync(stoppingToken).ConfigureAwait(false))
            {
                LeaderServiceLog.GivesAway(tenures.Context.Log, tenures.Context.NodeId, name);
                await tenures.StepDownAsync(stoppingToken).ConfigureAwait(false);
                nextAt = _clock.Now + pause;
                pause = pause * 2 < TransferPauseMax ? pause * 2 : TransferPauseMax;
            }

            await Task.Delay(Pause, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        // A stopping host waits for the hung run as it does for any hosted service, up to its shutdown timeout.
        await hung.ConfigureAwait(false);
        tenures.Services.RemoveHung(name);
        LeaderServiceLog.EndedLate(tenures.Context.Log, tenures.Context.NodeId, name);
    }

    private async Task<bool> ShouldRunHereAsync(CancellationToken stoppingToken)
    {
        bool isDue = await tenures.RenewServiceAsync(this, stoppingToken).ConfigureAwait(false) is not null;
        tenures.OnServiceEnded(this);
        return isDue;
    }
}
