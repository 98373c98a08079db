using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Primitives;

namespace DEngine.DependencyInjection;

/// <summary>One registered client, with its log and its subscription to the configuration.</summary>
internal sealed partial class ClientRegistration : IDisposable
{
    public const string LogCategory = "DEngine.Client";

    private readonly Lock _gate = new();
    private readonly ClientSource _source;
    private readonly ILogger _log;
    private readonly IDisposable? _reloads;
    private DEngineClientOptions _options;

    private ClientRegistration(ClientSource source, ILogger log)
    {
        (_source, _log, _options) = (source, log, source.Read(log));
        Client = new DEngineClient(_options with { OnConnectionChange = Log + _options.OnConnectionChange });
        if (source.Reloaded is { } configuration) _reloads = ChangeToken.OnChange(configuration.GetReloadToken, Reload);
    }

    public DEngineClient Client { get; }

    /// <param name="services">The application's service collection.</param>
    /// <param name="key">The service key, or null for the application's default client.</param>
    /// <param name="sourceOf">
    /// Returns the source of the client's options. It is also called at startup, so that a configuration error makes startup fail.
    /// </param>
    public static IServiceCollection Add(IServiceCollection services, string? key, Func<IServiceProvider, ClientSource> sourceOf)
    {
        ArgumentNullException.ThrowIfNull(services);
        string own = $"{nameof(ClientRegistration)} {services.Count}";
        services.AddOptions<StartCheck>(own).Configure<IServiceProvider>((_, provider) => sourceOf(provider).Read(NullLogger.Instance)).ValidateOnStart();
        services.AddKeyedSingleton(own, (provider, _) =>
            new ClientRegistration(sourceOf(provider), provider.GetService<ILoggerFactory>()?.CreateLogger(LogCategory) ?? NullLogger.Instance));
        if (key is not null)
        {
            return services.AddKeyedSingleton(key, (provider, _) => provider.GetRequiredKeyedService<ClientRegistration>(own).Client)
                .AddKeyedSingleton<IKeyValueClient>(key, (provider, _) => provider.GetRequiredKeyedService<DEngineClient>(key));
        }

        services.AddSingleton(provider => provider.GetRequiredKeyedService<ClientRegistration>(own).Client).Add(FencedClient.Shared);
        return FencedClient.Arrange(services);
    }

    /// <summary>Unsubscribes from configuration reloads. The service provider disposes the client, because it has handed it out.</summary>
    public void Dispose() => _reloads?.Dispose();

    private void Log(ConnectionChange change)
    {
        if (change.Kind == ConnectionChangeKind.Connected) LogConnected(_log, change.Address, change.Reason);
        else if (change.Kind == ConnectionChangeKind.Disconnected) LogDisconnected(_log, change.Address, change.Reason);
        else if (change.Kind == ConnectionChangeKind.Unreachable) LogUnreachable(_log, change.Address, change.Reason);
        else LogLoginFailed(_log, change.Address, change.Reason);
    }

    private void Reload()
    {
        lock (_gate)
        {
            try
            {
                DEngineClientOptions now = _source.Read(NullLogger.Instance);

                // Credentials for another cluster must not be sent to this cluster's nodes.
                bool isSameCluster = (now.ClusterId, now.UseTls) == (_options.ClusterId, _options.UseTls) && now.Endpoints.Intersect(_options.Endpoints).Any();
                if (isSameCluster && now.User is { } user && (user, now.Password) != (_options.User, _options.Password))
                {
                    Client.ChangeLogin(user, now.Password ?? "");
                    _options = _options with { User = user, Password = now.Password };
                    LogLoginChanged(_log, user);
                }

                if (!now.Endpoints.SequenceEqual(_options.Endpoints) || Comparable(now) != Comparable(_options)) LogNeedsRestart(_log);
            }
            catch (Exception error) when (error is not OutOfMemoryException)
            {
                // A partly written file must not stop the reload for the configuration's other readers.
                LogNotReloaded(_log, error.Message);
            }
        }

        static DEngineClientOptions Comparable(DEngineClientOptions options) => options with { Endpoints = [], OnConnectionChange = null, Certificates = null };
    }

    [LoggerMessage(600, LogLevel.Information, "Connected to {Address}: {Reason}")]
    private static partial void LogConnected(ILogger logger, string address, string reason);

    [LoggerMessage(601, LogLevel.Warning, "The connection to {Address} was closed, and the client is reconnecting: {Reason}")]
    private static partial void LogDisconnected(ILogger logger, string address, string reason);

    [LoggerMessage(602, LogLevel.Warning, "Cannot use the node at {Address}: {Reason}")]
    private static partial void LogUnreachable(ILogger logger, string address, string reason);

    [LoggerMessage(603, LogLevel.Error, "Authentication failed at {Address}: {Reason}")]
    private static partial void LogLoginFailed(ILogger logger, string address, string reason);

    [LoggerMessage(604, LogLevel.Information, "The configured credentials changed, and the client now authenticates as user {User}")]
    private static partial void LogLoginChanged(ILogger logger, string user);

    [LoggerMessage(605, LogLevel.Warning, "Client settings other than the user and password have changed. Restart the application to apply them")]
    private static partial void LogNeedsRestart(ILogger logger);

    [LoggerMessage(606, LogLevel.Error, "The reloaded client configuration is invalid, so the client keeps its previous settings: {Reason}")]
    private static partial void LogNotReloaded(ILogger logger, string reason);

    /// <summary>
    /// A placeholder options type for validation at startup. The options framework cannot populate <see cref="DEngineClientOptions"/> itself, because it is
    /// immutable.
    /// </summary>
    private sealed class StartCheck;
}
