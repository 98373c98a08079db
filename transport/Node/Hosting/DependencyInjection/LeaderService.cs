using DEngine.Engine;
using DEngine.Threads;

namespace DEngine.DependencyInjection;

/// <summary>
/// Runs a service while this node has a tenure (E5). A timer cancels it at the tenure's end, so a loop that hangs cannot keep it running. Neither that nor the
/// renewals need the pool.
/// </summary>
/// <param name="tenures">Of the node.</param>
/// <param name="name">Of the service, for the log and the health check.</param>
/// <param name="run">Runs the service in a term, until its token is cancelled.</param>
/// <param name="stopTimeout">See <see cref="LeaderServiceOptions.StopTimeout"/>.</param>
internal sealed class LeaderService(LeaderTenures tenures, string name, Func<long, CancellationToken, Task> run, TimeSpan stopTimeout)
{
    /// <summary>If the service hangs on every node, leadership goes round no faster than this in the end.</summary>
    private static readonly TimeSpan GiveAwayPauseMax = TimeSpan.FromMinutes(1);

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
            // The host stops.
        }
    }

    private async Task RunWhileLeaderAsync(CancellationToken stoppingToken)
    {
        while (tenures.View.IsLeader && !IsOver(stoppingToken))
        {
            if (tenures.Services.IsClosed) await tenures.StepDownAsync(stoppingToken).ConfigureAwait(false);
            else if (await LeadAsync(stoppingToken).ConfigureAwait(false) is { } hung) await OutlastAsync(hung, stoppingToken).ConfigureAwait(false);
            await Task.Delay(Pause, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private bool IsOver(CancellationToken stoppingToken) => stoppingToken.IsCancellationRequested || tenures.View.HasStopped;

    /// <summary>Runs the service for one tenure, if there is one.</summary>
    /// <returns>The run, if it has not ended in time.</returns>
    private async Task<Task?> LeadAsync(CancellationToken stoppingToken)
    {
        var over = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var tenure = new CancellationTokenSource(Timeout.InfiniteTimeSpan, TimerThread.Shared);
        using CancellationTokenRegistration stopping = stoppingToken.Register(tenure.Cancel);
        try
        {
            if (await RenewAsync(tenure, term: null).ConfigureAwait(false) is not var (term, left) || !tenures.Services.TryAdd(over.Task)) return null;
            Task kept = KeepAsync(tenure, term, left).AsTask();
            Task ended = LeaderRuns.RunUntilAsync(kept, ending => run(term, ending)).AsTask();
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

    /// <summary>Renews a tenure until it is over.</summary>
    private async Call<bool> KeepAsync(CancellationTokenSource tenure, long term, TimeSpan left)
    {
        while (await Call.After(Task.Delay(PauseWithin(left), TimerThread.Shared, tenure.Token)))
        {
            if (await RenewAsync(tenure, term) is not { } held) break;
            left = held.Left;
        }

        return true;
    }

    /// <summary>Another member's election timeout may make the tenure shorter than this node's own pause.</summary>
    private TimeSpan PauseWithin(TimeSpan left) => TimeSpan.FromMilliseconds(Math.Clamp(left.TotalMilliseconds / 4, 1, Pause.TotalMilliseconds));

    /// <returns>Null: there is no tenure, or it is of another term than the one that is named.</returns>
    private async Call<(long Term, TimeSpan Left)?> RenewAsync(CancellationTokenSource tenure, long? term)
    {
        if (await tenures.RenewServiceAsync(this, tenure.Token) is not { } held || held.Term != (term ?? held.Term)) return null;
        tenure.CancelAfter(held.Left);
        return held;
    }

    /// <summary>No second instance starts beside one that hangs. So this node gives leadership away whenever the service is due here, until that one ends.</summary>
    private async Task OutlastAsync(Task hung, CancellationToken stoppingToken)
    {
        TimeSpan pause = LeaderRuns.PauseAfterFailure;
        TimeSpan nextAt = TimeSpan.Zero;
        while (!hung.IsCompleted && !IsOver(stoppingToken))
        {
            if (tenures.View.IsLeader && _clock.Now >= nextAt && await IsDueAsync(stoppingToken).ConfigureAwait(false))
            {
                LeaderServiceLog.GivesAway(tenures.Context.Log, tenures.Context.NodeId, name);
                await tenures.StepDownAsync(stoppingToken).ConfigureAwait(false);
                nextAt = _clock.Now + pause;
                pause = pause * 2 < GiveAwayPauseMax ? pause * 2 : GiveAwayPauseMax;
            }

            await Task.Delay(Pause, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        // A host that stops waits for it as for any hosted service, within its shutdown timeout.
        await hung.ConfigureAwait(false);
        tenures.Services.RemoveHung(name);
        LeaderServiceLog.EndedLate(tenures.Context.Log, tenures.Context.NodeId, name);
    }

    private async Task<bool> IsDueAsync(CancellationToken stoppingToken)
    {
        bool isDue = await tenures.RenewServiceAsync(this, stoppingToken).ConfigureAwait(false) is not null;
        tenures.OnServiceEnded(this);
        return isDue;
    }
}
