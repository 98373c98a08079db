using System.Collections;
using DEngine.Archive;
using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Configuration.Schema;
using DEngine.Connection;
using DEngine.Directories;
using DEngine.Network;
using DEngine.Network.Limits;
using DEngine.Platform;
using DEngine.StateMachines;
using DEngine.Threads;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace DEngine.Engine;

/// <summary>
/// Performs the steps of startup that take time or may fail: running the checks, starting the HTTP server, opening the port, and reading the data directory.
/// </summary>
internal static class NodeOpener
{
    /// <returns>The parts of a node that has not started yet.</returns>
    public static async Task<NodeParts> OpenAsync(ConfigurationResult configuration, EngineServices? services, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        if (configuration.Options is not { } options) throw new ConfigurationException(configuration.Mistakes);
        services ??= new EngineServices();
        services = services with { RequestTimeout = Timeouts.Finite(services.RequestTimeout) };
        if (DescriptorLimit.Read() is < DescriptorLimit.Least and var files)
            throw new ConfigurationException([new ConfigurationMistake("start", null, "ulimit -n", $"{files} open files", $"{DescriptorLimit.Least} or more")]);
        if (services is { HttpApi: not null, HttpConnections: not null })
            throw new ArgumentException("HttpConnections and the HTTP API cannot both serve the node's port. Set only one of them.", nameof(services));
        cancellationToken.ThrowIfCancellationRequested();
        var calls = new RunningCalls(LogOf(services), options.Cluster.NodeId);
        Task<NodeParts> opening = OpenPartsAsync(options, services with { RunningCalls = calls }, cancellationToken);
        try
        {
            return await calls.WaitAsync(opening, "The node's port and data directory stay in use until it ends.", cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            _ = DiscardAsync(opening);
            throw;
        }
    }

    public static ConfigurationResult Load(string configPath) => ConfigurationLoader.Load(configPath, EnvironmentVariables(), [], ReadingPurpose.Embedded);

    /// <summary>Loads the file of a node that <c>AddDEngine</c> has registered. Only such a node can be temporary.</summary>
    public static ConfigurationResult LoadForHost(string configPath, bool isTemporary) => ConfigurationLoader.Load(
        configPath, EnvironmentVariables(), isTemporary ? [new(FieldPaths.Temporary, "true")] : [], ReadingPurpose.Embedded, isHosted: true);

    /// <summary>Closes the node, without running it, if a startup that was abandoned succeeds after all.</summary>
    private static async Task DiscardAsync(Task<NodeParts> opening)
    {
        await ((Task)opening).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (opening.IsCompletedSuccessfully) await (await opening.ConfigureAwait(false)).Lifetime.DiscardAsync().ConfigureAwait(false);
    }

    private static async Task<NodeParts> OpenPartsAsync(DEngineOptions options, EngineServices services, CancellationToken cancellationToken)
    {
        using PortReservation? reserved = PortReservation.ResolveListenAddress(options.Cluster);
        IHttpApi? http = services.HttpApi is { } startHttp
            ? await startHttp(options, services.LoggerFactory ?? NullLoggerFactory.Instance).ConfigureAwait(false)
            : null;
        if (http is not null)
            services = services with
            {
                HttpConnections = http.Offer,
                HttpsConnections = http.Offer,
                ServesHttp2 = http.ServesHttp2,
                Progress = http.Progress,
                OnOpened = http.Attach,
            };
        NodeParts parts;
        try
        {
            parts = await OpenStorageAsync(options, services, http, cancellationToken).ConfigureAwait(false);
        }
        catch when (http is not null)
        {
            await http.DisposeAsync().ConfigureAwait(false);
            throw;
        }
        finally
        {
            PortReservation.ResolveMemberAddress(options.Cluster);
        }

        services.OnOpened?.Invoke(parts);
        return parts;
    }

    private static async Task<NodeParts> OpenStorageAsync(DEngineOptions options, EngineServices services, IHttpApi? http, CancellationToken cancellationToken)
    {
        Listeners listener = services.ClientListeners ?? await EnginePorts.ListenAsync(options, monitoringPort: null, cancellationToken).ConfigureAwait(false);
        EngineStorage? storage = null;
        try
        {
            StartupProgress progress = services.Progress ?? new StartupProgress();
            progress.CancellationToken = cancellationToken;
            using IDisposable logging = progress.LogTo(services.LoggerFactory ?? NullLoggerFactory.Instance, options.Cluster.NodeId);
            await using StartingPort? checks =
                services.Progress is null || options.RequiresTls
                    ? null
                    : new StartingPort(listener, () => progress.Reason);
            services = services with { Progress = progress };
            if (services.ClientListeners is null)
                await new ListenReport(options.Cluster, NameResolver.Default).LogAsync(listener, LogOf(services)).ConfigureAwait(false);
            LostLogMarker.ThrowIfIn(EngineStorage.DirectoryOf(options));

            // An empty directory is checked before it is opened, because a restore would not write into it afterwards.
            ArchiveStartupCheck check = new(options, services);
            bool isEmpty = options.Backup.To is not null && FirstStart.FindReasonNotToFormCluster(options.Cluster, EngineStorage.DirectoryOf(options)) is null;
            FormingObstacle? obstacle = isEmpty ? await check.RunAsync(FirstStart.Empty, cancellationToken).ConfigureAwait(false) : null;

            // Recovery reads and applies the whole log, so it must not run on the caller's thread, which may be a UI thread.
            storage = await Task.Run(() => EngineStorage.Open(options, services), cancellationToken).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            if (storage.Incarnation.AuthRequirement.IsRequired && OpenSsl.IsMissing)
            {
                throw new ConfigurationException([new ConfigurationMistake(
                    "start", null, "logins", $"that {OpenSsl.Needed("verifying credentials")}", "authentication only with OpenSSL")]);
            }

            if (!isEmpty && FirstStart.Of(options.Cluster, storage.Recovery) is { } start)
                obstacle = await check.RunAsync(start, cancellationToken).ConfigureAwait(false);
            await check.ThrowIfRolledBackAsync(storage.Recovery, LogOf(services), cancellationToken).ConfigureAwait(false);
            storage.BeginLeaderProtection(EngineSettings.ToNode(options).Raft.ElectionTimeoutMin);
            return new NodeBuilder(options, services, storage) { FormingObstacle = obstacle }.Build(listener, http);
        }
        catch
        {
            storage?.Dispose();
            listener.Dispose();
            throw;
        }
    }

    private static ILogger LogOf(EngineServices services) =>
        new SafeLoggerFactory(services.LoggerFactory ?? NullLoggerFactory.Instance).CreateLogger(EngineLog.EngineCategory);

    private static Dictionary<string, string> EnvironmentVariables()
    {
        var variables = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (DictionaryEntry entry in Environment.GetEnvironmentVariables()) variables[(string)entry.Key] = (string?)entry.Value ?? "";
        return variables;
    }
}
