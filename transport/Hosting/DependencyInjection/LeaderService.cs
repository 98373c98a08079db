using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace DEngine.DependencyInjection;

/// <summary>Runs a service while this node has a tenure (E5). A timer cancels it at the tenure's end, so a loop that hangs cannot keep it running.</summary>
internal sealed partial class LeaderService<TService>(EngineHost host, IServiceScopeFactory scopes, ILogger<TService> log) : BackgroundService
    where TService : BackgroundService
{
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(1);

    private TimeSpan Pause => TimeSpan.FromMilliseconds(Math.Max(1, host.Engine.Options.Replication.HeartbeatIntervalMs / 4));

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (!stoppingToken.IsCancellationRequested && !host.Engine.Completion.IsCompleted)
        {
            using var tenure = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken);
            if (await RenewAsync(tenure, term: null).ConfigureAwait(false) is { } term) await LeadAsync(tenure, term).ConfigureAwait(false);
            await Task.Delay(Pause, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task LeadAsync(CancellationTokenSource tenure, long term)
    {
        Task running = Task.Run(() => RunAsync(term, tenure.Token));
        do await Task.Delay(Pause, tenure.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        while (!tenure.IsCancellationRequested && await RenewAsync(tenure, term).ConfigureAwait(false) is not null);
        await tenure.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await running.ConfigureAwait(false);
    }

    /// <returns>The term; null: there is no tenure, or it is of another term than the one that is named.</returns>
    private async Task<long?> RenewAsync(CancellationTokenSource tenure, long? term)
    {
        try
        {
            if (await host.Engine.GetTenureAsync(tenure.Token).ConfigureAwait(false) is not { } held || held.Term != (term ?? held.Term)) return null;
            tenure.CancelAfter(held.Left);
            return held.Term;
        }
        catch (Exception over) when (over is NotReadyException or OperationCanceledException)
        {
            return null;
        }
    }

    private async Task RunAsync(long term, CancellationToken tenure)
    {
        while (!tenure.IsCancellationRequested)
        {
            try
            {
                await RunOnceAsync(term, tenure).ConfigureAwait(false);
                return;
            }
            catch (Exception failure) when (failure is not OutOfMemoryException)
            {
                bool isCancelled = tenure.IsCancellationRequested && (failure is OperationCanceledException or { InnerException: OperationCanceledException });
                if (!isCancelled) Failed(log, failure, typeof(TService).Name);
                await Task.Delay(PauseAfterFailure, tenure).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private async Task RunOnceAsync(long term, CancellationToken tenure)
    {
        AsyncServiceScope scope = scopes.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
        {
            scope.ServiceProvider.GetRequiredService<Leadership>().FencingNumber = term;
            using TService service = ActivatorUtilities.CreateInstance<TService>(scope.ServiceProvider);
            tenure.ThrowIfCancellationRequested();
            await service.StartAsync(tenure).ConfigureAwait(false);
            Task executing = service.ExecuteTask ?? Task.CompletedTask;
            await executing.WaitAsync(tenure).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await service.StopAsync(CancellationToken.None).ConfigureAwait(false);
            await executing.ConfigureAwait(false);
        }
    }

    [LoggerMessage(88, LogLevel.Error, "{Service} has failed; it starts again in a second if this node still leads")]
    private static partial void Failed(ILogger logger, Exception failure, string service);
}
