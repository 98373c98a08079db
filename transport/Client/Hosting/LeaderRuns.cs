using System.Diagnostics.CodeAnalysis;
using DEngine.Extensions;
using DEngine.Threads;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace DEngine.DependencyInjection;

/// <summary>Passes a leader service to the component that determines the leader: the embedded node, or the elections.</summary>
internal sealed class LeaderHostedService<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TService> : BackgroundService
    where TService : BackgroundService
{
    private readonly Func<LeaderRuns, CancellationToken, Task> _supervise;
    private readonly LeaderRuns _runs;

    public LeaderHostedService(IServiceProvider provider, ILogger<TService> log)
    {
        // The client is resolved here so that a missing one makes startup fail. A later failure would only stop the host.
        IEmbeddedNode? node = provider.GetService<IEmbeddedNode>();
        if (node is null) _ = provider.GetStore();
        _supervise = node is not null ? node.SuperviseAsync : provider.GetRequiredService<Elections>().SuperviseAsync;
        _runs = new LeaderRuns(typeof(TService), static scope => ActivatorUtilities.CreateInstance<TService>(scope), provider, log);
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => _supervise(_runs, stoppingToken);
}

/// <summary>
/// Runs a leader service for one tenure, which is one period in which this instance is the leader. The service gets its own task, and its cancellation
/// callbacks their own thread, so neither can block the supervisor.
/// </summary>
internal sealed partial class LeaderRuns(Type type, Func<IServiceProvider, BackgroundService> create, IServiceProvider root, ILogger log)
{
    public static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(1);

    public Type Type => type;

    public ILogger Log => log;

    public static string ProblemOfHung(string service) =>
        $"The leader service {service} has not stopped after its token was canceled, and cannot run on this instance until it does. Restart this process.";

    /// <summary>Completes when the tenure is over, and the service and its cancellation callbacks have ended.</summary>
    public static async Call<bool> RunUntilAsync(Task tenure, Func<CancellationToken, Task> service)
    {
        using var stopping = new CancellationTokenSource();
        Task running = Task.Run(() => service(stopping.Token));
        await Call.After(tenure);
        return await Call.After(Task.WhenAll(DedicatedThread.RunAsync(stopping.Cancel), running));
    }

    /// <summary>Creates a scope whose clients are fenced. The fence flows with the calling async method, and with everything that the method starts.</summary>
    public static AsyncServiceScope CreateScope(IServiceProvider root, Fence fence)
    {
        root.GetRequiredService<ServiceFences>().Enter(fence);
        AsyncServiceScope scope = root.CreateAsyncScope();
        scope.ServiceProvider.GetRequiredService<Leadership>().FencingNumber = fence.Token;
        return scope;
    }

    /// <inheritdoc cref="RunUntilAsync(Task, Func{CancellationToken, Task})"/>
    public Call<bool> RunUntilAsync(Task tenure, Fence fence) => RunUntilAsync(tenure, stopping => RunAsync(fence, stopping));

    [LoggerMessage(88, LogLevel.Error, "{Service} failed; it will restart in one second if this instance is still the leader")]
    private static partial void LogFailed(ILogger logger, Exception failure, string service);

    /// <summary>Creates and runs the service, again after each failure, until it returns or the token is cancelled.</summary>
    public async Task RunAsync(Fence fence, CancellationToken tenure)
    {
        while (!tenure.IsCancellationRequested)
        {
            try
            {
                await RunOnceAsync(fence, tenure).ConfigureAwait(false);
                return;
            }
            catch (Exception failure) when (failure is not OutOfMemoryException)
            {
                bool isCancelled = tenure.IsCancellationRequested && (failure is OperationCanceledException or { InnerException: OperationCanceledException });
                if (!isCancelled) LogFailed(log, failure, type.Name);
                await Task.Delay(PauseAfterFailure, tenure).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private async Task RunOnceAsync(Fence fence, CancellationToken tenure)
    {
        AsyncServiceScope scope = CreateScope(root, fence);
        await using (scope.ConfigureAwait(false))
        {
            using BackgroundService service = create(scope.ServiceProvider);
            tenure.ThrowIfCancellationRequested();
            await service.StartAsync(tenure).ConfigureAwait(false);
            Task executing = service.ExecuteTask ?? Task.CompletedTask;
            await executing.WaitAsync(tenure).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await service.StopAsync(CancellationToken.None).ConfigureAwait(false);
            await executing.ConfigureAwait(false);
        }
    }
}
