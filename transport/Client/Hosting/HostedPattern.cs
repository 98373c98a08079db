using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace DEngine.DependencyInjection;

/// <summary>Starts a view or a registration with the host.</summary>
/// <param name="start">Starts the view or registration, and waits for the cluster.</param>
/// <param name="stop">
/// Ends a registration, which exists only while all other services run, so that it never advertises a closed port. It is null for a view, which starts earlier
/// because those services need it.
/// </param>
internal sealed partial class HostedPattern(Func<CancellationToken, Task> start, Func<ValueTask>? stop) : IHostedLifecycleService, IAsyncDisposable, IDisposable
{
    public static Action<Exception> LogOf(IServiceProvider provider, string subject)
    {
        ILogger log = provider.GetRequiredService<ILoggerFactory>().CreateLogger(ClientRegistration.LogCategory);
        return error =>
        {
            try
            {
                LogFailed(log, subject, error.Message);
            }
            catch (AggregateException)
            {
                // A logger has thrown, but the work must continue.
            }
        };
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => stop is null ? start(cancellationToken) : Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => stop is null ? Task.CompletedTask : start(cancellationToken);

    public async Task StoppingAsync(CancellationToken cancellationToken) =>
        await DisposeAsync().AsTask().WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Ends the registration. Disposal does this too, because a host that fails to start does not stop its services.</summary>
    public ValueTask DisposeAsync() => stop?.Invoke() ?? default;

    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    [LoggerMessage(607, LogLevel.Warning, "{Subject} encountered an error: {Reason}")]
    private static partial void LogFailed(ILogger logger, string subject, string reason);
}
