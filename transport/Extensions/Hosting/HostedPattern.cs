using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace DEngine.DependencyInjection;

/// <summary>Starts a view or a registration with the host.</summary>
/// <param name="start">Waits for the cluster.</param>
/// <param name="stop">Null: it lasts until the services are disposed of.</param>
internal sealed partial class HostedPattern(Func<CancellationToken, Task> start, Func<ValueTask>? stop) : IHostedService, IAsyncDisposable, IDisposable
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
                // A logger has thrown, and the work must go on.
            }
        };
    }

    public Task StartAsync(CancellationToken cancellationToken) => start(cancellationToken);

    public async Task StopAsync(CancellationToken cancellationToken) =>
        await DisposeAsync().AsTask().WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>For a host whose start has failed, which stops nothing.</summary>
    public ValueTask DisposeAsync() => stop?.Invoke() ?? default;

    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    [LoggerMessage(607, LogLevel.Warning, "{Subject} has a problem: {Reason}")]
    private static partial void LogFailed(ILogger logger, string subject, string reason);
}
