using System.Collections;
using DEngine.Archive;
using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Recovery;
using DEngine.Core.Scrub;
using DEngine.Core.Service;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Engine;
using DEngine.Engine.Texts;
using DEngine.Events;
using DEngine.Load;
using DEngine.Network;
using DEngine.Network.Access;
using DEngine.Network.Clients;
using DEngine.Network.Limits;
using DEngine.Network.Peers;
using DEngine.Network.Service;
using DEngine.Platform;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Greeting;
using DEngine.Runtime.EventLoop;
using DEngine.Store;
using DEngine.Threads;
using Microsoft.Extensions.Logging.Abstractions;

namespace DEngine;

public sealed partial class EmbeddedEngine
{
    private EmbeddedEngine(DEngineOptions options, EngineServices services, EngineStorage storage, Listeners listener, IHttpApi? http)
    {
        var loggers = new ForgivingLoggers(services.LoggerFactory ?? NullLoggerFactory.Instance);
        _options = options;
        _services = services;
        _storage = storage;
        _http = http;
        _log = loggers.CreateLogger(EngineLog.EngineCategory);
        Archive = NodeArchive.Open(options, services, _log, OnFatal);
        Handlers = new NodeHandlers(this, services, storage.Machines);
        storage.WaitForDescriptors(new DescriptorWait(_log, options.Cluster.NodeId));
        _board = new ClusterBoard(AddressOf);
        Metrics = new EngineMetrics(NodeId);

        _tls = options.Tls.EnableTls ? new NodeTls(options, loggers.CreateLogger(EngineLog.TlsCategory), HostsOf) : null;
        TransportOptions transport = EngineSettings.ToTransport(options) with { Tls = _tls?.Dialing };
        Dialing = transport;
        HandshakeIdentity identity = EngineSettings.ToIdentity(options, transport);
        Membership listed = EngineSettings.ToInitialMembers(options);
        _membersLog = new MembersLog(identity.Node, storage.Life.Directory, listed, storage.Recovery.Members, loggers)
        {
            IsMemFirst = options.Persistence.Strategy == PersistenceStrategy.MemFirst,
        };
        var observer = _observer = new EngineObserver(NodeId, loggers, _board, Metrics, _membersLog, DataDirectory);
        _network = new PeerNetwork(identity, transport, observer, OnFatal, (peer, said) => _loop!.PostGreeting(peer, said))
        {
            Adopt = stream => _loop!.Adopt(stream, isPeer: true),
        };
        var memory = new MemoryPlan(options, services.OwnsProcess);
        NodeOptions node = EngineSettings.ToNode(options, memory.Budget);
        node = node with { Raft = node.Raft with { KnownLevel = services.KnownLevel } };
        NodeStart start = storage.Recovery.Begin(identity.Node, listed, node, storage.StateMachine, storage.Life.Stamp);
        start = start with { OnApplying = services.Progress!.OnApplying };
        _slowDisk = new SlowDiskLog(_log, NodeId);
        var ports = new NodeLoopPorts(_network, storage.Log, storage.Snapshots, observer, _clock, OnFatal, OnSyncTimed, OnScrubbed, SetDirectory) { Archive = Archive?.Archiver };
        NodeLoopOptions loop = EngineSettings.ToLoop(options) with { HandOverTimeout = services.HandOverTimeout, SharesHeap = memory.SharesHeap };
        _loop = new NodeLoop(start, ports, loop, SystemRandom.Next());
        _loop.OnStall = new StallLog(_log, NodeId, services.StateMachines.Keys).OnStall;
        _loop.OnSynced += Metrics.CountSync;

        var requests = new KeyValueRequests(options.Limits.MaxKeyBytes, options.Limits.MaxValueBytes);
        _condition = new NodeCondition(NodeId, _loop.Counters, Metrics, () => Leader, RefusalByPeer, () => _observer.MissingMembers, _network.IsConnected)
        {
            Advise = Advise,
            WhyStalled = () => _membersLog.Leading.WhyStalled,
        };
        IStore? store = IStoreHolder.StoreIn(storage.StateMachine);
        _watches = StartWatches(store);
        var errors = new RequestErrors(services.RequestTimeout, () => _condition.WhyRefused, () => _condition.WhyNotReady, () => Leader);
        Service = new StoreService(_loop, storage.Reader, _clock, errors, new AuditLog(NodeId))
        {
            Node = NodeId,
            Store = store,
            Limits = requests,
            Reads = new ReadRule(EngineSettings.ToConsistency(options.ReadConsistency.DefaultPolicy), options.ReadConsistency.AllowClientOverride),
            Requests = Metrics.Requests,
            ReadCounts = Metrics.ReadCounts,
            OnAnswerOvertaken = observer.OnAnswerOvertaken,
            Watches = new WatchReader(_watches, new ByteBudget(MemoryPlan.PendingWriteBytesOf(options))).WatchAsync,
        };
        _client = new EngineClient(Service, RequestContext.Embedded);
        new RequestLog(_log, NodeId, options.Monitoring, UserOf).ListenTo(Metrics.Requests);
        DataSurvey = store is null ? null : new DataSurvey(store);
        StartAudit();
        _port = new TcpPort(listener, new TcpPortServices
        {
            Identity = identity with { ConnectedAs = _network.ConnectedAs },
            Clients = new ClientServices(_loop, storage.Reader, Service.Encoded.MayPropose, asked => Service.Reads.Of(asked))
            {
                Members = _board.ForClients,
                HasStore = store is not null,
                KeyBytesMax = options.Limits.MaxKeyBytes,
                OnUnreadable = observer.OnUnreadable,
                StoreService = Service,
                AnswerServiceRead = Gateway.AnswerNativeAsync,
            },
            IsMember = (peer, directory) => _loop.Counters.Members.Find(peer) is { Identity: var known } && (known.IsNone || known == directory),
            Observer = observer,
            OnFatal = OnFatal,
            OnPeerSeen = _network.OnPeerSeen,
            OnPeerHeard = _network.OnPeerHeard,
            HttpConnections = services.HttpConnections,
            HttpsConnections = services.HttpsConnections,
            ServesHttp2 = services.ServesHttp2,
            AdmitsPeers = services.ClientListeners is null,
            Tls = _tls?.Acceptor,
        }, transport);
        SetDirectory(_loop.Directory);
        Metrics.ObserveWatches(() => WatchCount);
        Metrics.ObserveHandlers(Handlers);
        if (storage.Machines.Named.Count > 0) Metrics.ObserveMachines(storage.Machines.Named);
        Metrics.Attach(_loop, () => _network.DroppedFrames, _port, transport.ConnectionsMax);
    }

    /// <summary>Starts a node as a file, overridden by environment variables (DENGINE__CLUSTER__NODE_ID=2), says.</summary>
    /// <param name="configPath">A file, a file without its .toml, or a directory with one .toml file in it.</param>
    /// <param name="cancellationToken">Gives up before the node is started.</param>
    /// <exception cref="ConfigurationException">Anything is wrong with it; all of it is listed.</exception>
    /// <exception cref="IOException">The data directory is in use by another process, damaged, or cannot be read.</exception>
    public static Task<EmbeddedEngine> StartAsync(string configPath, CancellationToken cancellationToken = default) =>
        StartAsync(configPath, null, cancellationToken);

    /// <inheritdoc cref="StartAsync(string, CancellationToken)"/>
    /// <param name="configPath">A file, a file without its .toml, or a directory with one .toml file in it.</param>
    /// <param name="services">What the application gives beside.</param>
    /// <param name="cancellationToken">Gives up before the node is started.</param>
    public static Task<EmbeddedEngine> StartAsync(string configPath, EngineServices? services, CancellationToken cancellationToken = default) =>
        StartAsync(Load(configPath), services, cancellationToken);

    /// <summary>Starts a node as options say. They must not change any more. The port that was chosen for port 0 is written into them.</summary>
    /// <inheritdoc cref="StartAsync(string, EngineServices, CancellationToken)"/>
    public static Task<EmbeddedEngine> StartAsync(DEngineOptions options, EngineServices? services = null, CancellationToken cancellationToken = default) =>
        StartAsync(ConfigurationLoader.Check(options), services, cancellationToken);

    /// <summary>Starts a node from a configuration that was loaded before; its notices are logged.</summary>
    /// <inheritdoc cref="StartAsync(string, EngineServices, CancellationToken)"/>
    public static async Task<EmbeddedEngine> StartAsync(
        ConfigurationResult configuration, EngineServices? services = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        if (configuration.Options is not { } options) throw new ConfigurationException(configuration.Mistakes);
        services ??= new EngineServices();
        services = services with { RequestTimeout = Timeouts.Finite(services.RequestTimeout) };
        if (DescriptorLimit.Read() is < DescriptorLimit.Least and var files)
            throw new ConfigurationException([new ConfigurationMistake("start", null, "ulimit -n", $"{files} open files", $"{DescriptorLimit.Least} or more")]);
        if (services is { HttpApi: not null, HttpConnections: not null })
            throw new ArgumentException("HttpConnections and the HTTP API both take the HTTP of the node's port. Set one of them.", nameof(services));
        cancellationToken.ThrowIfCancellationRequested();
        using PortReservation? reserved = PortReservation.ResolveListenAddress(options.Cluster);
        IHttpApi? http = services.HttpApi is { } startHttp ? await startHttp(options, services.LoggerFactory ?? NullLoggerFactory.Instance).ConfigureAwait(false) : null;
        if (http is not null)
            services = services with { HttpConnections = http.Offer, HttpsConnections = http.Offer, ServesHttp2 = http.ServesHttp2, Progress = http.Progress, OnOpened = http.Attach };
        if (services is { HttpConnections: null, LoggerFactory: { } loggers }) services = services with { LoggerFactory = CommandAdvice.AddTo(loggers) };
        EmbeddedEngine engine;
        try
        {
            engine = await OpenAsync(options, services, http, cancellationToken).ConfigureAwait(false);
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

        services.OnOpened?.Invoke(engine);
        engine.Start(configuration.Notices);
        return engine;
    }

    /// <summary>Starts a cluster of one with default options: node 1, on a free loopback port. For a first program, a tool or a test.</summary>
    /// <param name="directory">Where its data is kept; made if it is missing.</param>
    /// <param name="services">What the application gives beside.</param>
    /// <param name="cancellationToken">Gives up before the node is started.</param>
    /// <inheritdoc cref="StartAsync(string, EngineServices, CancellationToken)"/>
    public static Task<EmbeddedEngine> StartInDirectoryAsync(string directory, EngineServices? services = null, CancellationToken cancellationToken = default)
    {
        const string anyPort = "127.0.0.1:0";
        var cluster = new ClusterOptions
        {
            NodeId = 1,
            ListenAddress = anyPort,
            InitialCluster = [new ClusterMember { Id = 1, Address = anyPort }],
            DbRootDir = Path.GetFullPath(directory),
        };
        return StartAsync(new DEngineOptions { Cluster = cluster }, services, cancellationToken);
    }

    private static async Task<EmbeddedEngine> OpenAsync(DEngineOptions options, EngineServices services, IHttpApi? http, CancellationToken cancellationToken)
    {
        Listeners listener = services.ClientListeners ?? await ListenAsync(options, monitoringPort: null, cancellationToken).ConfigureAwait(false);
        EngineStorage? storage = null;
        try
        {
            StartProgress progress = services.Progress ?? new StartProgress();
            using IDisposable logging = progress.LogTo(services.LoggerFactory ?? NullLoggerFactory.Instance, options.Cluster.NodeId);
            await using StartingPort? checks =
                services.Progress is null || options.Tls is { EnableTls: true, AllowClearText: false } ? null : new StartingPort(listener, () => progress.Reason);
            services = services with { Progress = progress };
            LostLogNote.ThrowIfIn(EngineStorage.DirectoryOf(options));

            // Recovery reads the whole log: not on the caller's thread, which may be one that draws windows.
            storage = await Task.Run(() => EngineStorage.Open(options, services), cancellationToken).ConfigureAwait(false);
            if (storage.Life.Logins.IsRequired && OpenSsl.IsMissing)
                throw new ConfigurationException([new ConfigurationMistake("start", null, "logins", $"that {OpenSsl.Needed("checking a login")}", "logins only with OpenSSL")]);
            storage.BeginPromises(EngineSettings.ToNode(options).Raft.ElectionTimeoutMin);
            return new EmbeddedEngine(options, services, storage, listener, http);
        }
        catch
        {
            storage?.Dispose();
            listener.Dispose();
            throw;
        }
    }

    internal static ConfigurationResult Load(string configPath) => ConfigurationLoader.Load(configPath, EnvironmentVariables(), [], ReadingPurpose.Embedded);

    private static Dictionary<string, string> EnvironmentVariables()
    {
        var variables = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (DictionaryEntry entry in Environment.GetEnvironmentVariables()) variables[(string)entry.Key] = (string?)entry.Value ?? "";
        return variables;
    }

    private void Start(IReadOnlyList<string> notices)
    {
        EngineLog.Starting(_log, NodeId, _options.Cluster.ClusterId ?? EngineSettings.DefaultClusterId, _options.Cluster.ListenAddress, _storage.Description);
        foreach (string notice in notices) EngineLog.Notice(_log, NodeId, notice);
        if (Metrics.ClientConnectionsMax < _options.Limits.MaxConnections) EngineLog.FewerConnections(_log, NodeId, Metrics.ClientConnectionsMax);
        NodeRecovery recovery = _storage.Recovery;
        _storage.ReleaseRecovery();
        LogPosition last = recovery.Log.Last;
        if (recovery.Storage.Repairs > 0) EngineLog.Repaired(_log, NodeId, recovery.Storage.Repairs);
        if (recovery.Storage.Damage.Length > 0) EngineLog.Damaged(_log, NodeId, recovery.Storage.Damage);
        Metrics.OnOpened(recovery.Storage);
        if (recovery.Storage.IsNew && recovery.Snapshot.IsNone) EngineLog.NewNode(_log, NodeId);
        else EngineLog.Recovered(_log, NodeId, recovery.HardState.Term, last.Term, last.Index, recovery.Snapshot.Last.Index, recovery.Storage.TornBytes);
        if (recovery.Members is { } members) _membersLog.CompareWithFile(members);
        _dispatching = VitalTask.RunAsync(DispatchLeaderChangesAsync, OnFatal);
        _watching = VitalTask.RunAsync(WatchDirectoryAsync, OnFatal);
        _tls?.Start(Metrics.Meter, Completion, OnFatal);
        _network.Start();
        Archive?.Start(_loop);
        _loop.Start();
        _port.Start();
        Handlers.Start(_services.HandlerStopTimeout, OnFatal);
    }

    private string DataDirectory => EngineStorage.DirectoryOf(_options);

    private string AddressOf(NodeId id)
    {
        if (id.Value == NodeId && _options.Cluster.AdvertiseAddress is { } advertised) return advertised;
        return _network.AddressOf(id) ?? _options.Cluster.InitialCluster.FirstOrDefault(member => member.Id == id.Value)?.Address ?? "";
    }

    private WatchHub? StartWatches(IStore? store)
    {
        if (store is null) return null;
        var guard = new WatchGuard(_loop, _condition, _clock, TimeSpan.FromMilliseconds(_options.Election.ElectionTimeoutMaxMs));
        return new WatchHub(store, _options.Watch, guard, new WatchLimitLog(_log, NodeId), OnFatal);
    }

    /// <summary>At the start, and then on the loop thread.</summary>
    private void SetDirectory(DirectoryStamp stamp)
    {
        _network.SetDirectory(stamp);
        _port.SetDirectory(stamp);
        if (_storage.OnLogins(stamp.Logins)) _directoryDue.Set();
    }

    /// <summary>On the log's or the snapshots' thread.</summary>
    private void OnScrubbed(ScrubStep step)
    {
        Metrics.OnScrubbed(step);
        if (step.Repaired.Length > 0) EngineLog.ScrubRepaired(_log, NodeId, step.Repaired);
        if (step.ReadFailure is { } failure) ReadFailureLog.InScrub(_log, NodeId, failure);
        if (step.Damage.Length == 0) return;
        if (step.DropThrough > 0) EngineLog.ScrubFoundLog(_log, NodeId, step.Damage, step.DropThrough);
        else EngineLog.ScrubFound(_log, NodeId, step.Damage);
    }

    /// <summary>
    /// Takes every error after which the node cannot go on, and every unexpected exception, from any thread or task. The first one stops the node: requests
    /// that wait are answered, and the host is told. Later ones are only logged.
    /// </summary>
    private void OnFatal(Exception error)
    {
        error = NameLostDirectory(error);
        EngineLog.Fatal(_log, error, NodeId, error.Message);
        if (Interlocked.Exchange(ref _hasFailed, 1) != 0) return;
        _board.Close();
        if (_services.OnFatal is not { } handler)
        {
            Environment.FailFast($"DEngine node {NodeId} cannot go on: {Advise(error.Message)}", error);
            return;
        }

        // On a thread of the pool: the handler may well wait for the stop, which waits for this thread.
        _ = Task.Run(() =>
        {
            _ = StopAsync(CancellationToken.None);
            handler(error);
        });
    }
}
