using System.Diagnostics.CodeAnalysis;
using DEngine.Archive;
using DEngine.Calls;
using DEngine.Configuration;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Service;
using DEngine.Core.StateMachine.KeyValue;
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
using DEngine.RemoteSql;
using DEngine.Runtime.EventLoop;
using DEngine.StateMachines;
using DEngine.Store;
using DEngine.Threads;
using Microsoft.Extensions.Logging.Abstractions;

namespace DEngine.Engine;

/// <summary>Creates the components of a node on top of its opened storage, and connects them. It starts nothing, and is used only once.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The loggers are the application's, and outlive the builder.")]
internal sealed class NodeBuilder
{
    /// <summary>
    /// The automatic checkpoint interval of a node with a durable state machine. The entries after the last checkpoint account for most of the work of its
    /// restart. The interval applies only while checkpoints are small, because they may still contain this or another state machine's state.
    /// </summary>
    private const int DurableCheckpointEntries = 10_000;

    // The loop calls the network and the port, and both call the loop.
    private readonly LateBound<NodeLoop> _loop = new();
    private readonly LateBound<PeerNetwork> _network = new();
    private readonly LateBound<TcpPort> _port = new();

    private readonly StopState _stop = new();
    private readonly HostedLeaderServices _leaderServices = new();
    private readonly AsyncSignal<RealThreads> _directoryDue = new();
    private readonly EngineStorage _storage;
    private readonly SafeLoggerFactory _loggers;
    private readonly NodeContext _context;
    private readonly MemberAddresses _addresses;
    private readonly ClusterBoard _board;
    private readonly FatalErrors _fatal;
    private readonly SlowDiskLog _slowDisk;

    public NodeBuilder(DEngineOptions options, EngineServices services, EngineStorage storage)
    {
        _storage = storage;
        _loggers = new SafeLoggerFactory(services.LoggerFactory ?? NullLoggerFactory.Instance);
        _context = new NodeContext(options, services, _loggers.CreateLogger(EngineLog.EngineCategory));
        _addresses = new MemberAddresses(_context, _network, _loop);
        _board = new ClusterBoard(_addresses.AddressOf);
        _fatal = new FatalErrors(_context, storage, _board, _stop);
        _slowDisk = new SlowDiskLog(_context.Log, _context.NodeId);
    }

    /// <summary>The reason why the node may only join a cluster, although its configuration lets it form one. Null if there is none.</summary>
    public FormingObstacle? FormingObstacle { get; init; }

    private DEngineOptions Options => _context.Options;

    private EngineServices Services => _context.Services;

    private EngineMetrics Metrics => _context.Metrics;

    public NodeParts Build(Listeners listener, IHttpApi? http)
    {
        try
        {
            return BuildParts(listener, http);
        }
        catch
        {
            // Otherwise the meter would keep reporting a node that never ran.
            Metrics.Dispose();
            throw;
        }
    }

    private NodeParts BuildParts(Listeners listener, IHttpApi? http)
    {
        // These three may reject the application's configuration, so they are created before anything that owns a thread or a socket.
        NodeArchive? archive = NodeArchive.Open(Options, Services, FormingObstacle, _context.Log, _fatal.Report);
        var handlers = new NodeHandlers(_context, _board, _storage.Machines, _leaderServices);
        NodeTls? tls = Options.UsesTls ? new NodeTls(Options, _loggers.CreateLogger(EngineLog.TlsCategory), _addresses.HostsOf) : null;

        _storage.WaitForDescriptors(new DescriptorWait(_context.Log, _context.NodeId));
        TransportOptions transport = EngineSettings.ToTransport(Options) with { Tls = tls?.Dialing };
        HandshakeIdentity identity = EngineSettings.ToIdentity(Options, transport);
        Membership listed = EngineSettings.ToInitialMembers(Options);
        var membersLog = new MembersLog(identity.Node, _storage.Incarnation.Directory, listed, _storage.Recovery.Members, _loggers)
        {
            IsMemFirst = Options.Persistence.Strategy == PersistenceStrategy.MemFirst,
            WhyNotForming = FormingObstacle?.Reason,
        };
        var observer = new EngineObserver(_context.NodeId, _loggers, _board, Metrics, membersLog, _context.DataDirectory);
        PeerNetwork network = _network.Set(BuildNetwork(identity, transport, observer));
        NodeLoop loop = _loop.Set(BuildLoop(identity.Node, listed, transport, observer, archive));
        NodeCondition condition = BuildCondition(observer, membersLog);
        WatchHub? watches = BuildWatches(condition);
        StoreService service = BuildService(condition, watches, observer);

        var calls = new LoopCalls(loop, service.Access);
        var view = new ClusterView(_context, _board, new StatusReport(_context, network, _addresses), service, calls, _stop) { Dialing = transport };
        var store = new NodeStore(service, watches, Metrics);
        var authentication = new NodeAuthentication(_context, loop, service.Access);
        var members = new MembershipAdmin(_context, calls, service, view, observer, _leaderServices);
        var tenures = new LeaderTenures(_context, loop, view, members, _leaderServices);
        var reader = new MachineReader(_context, calls);
        var migrations = new MigrationWait(service, () => condition.ReachesMajority);
        var machineAdmin = new MachineAdmin(service, calls, _storage.Machines, reader, migrations);
        var gateway = new ServiceGateway(_context, service, _storage.Machines, reader, machineAdmin);
        var sql = new SqlGateway(service.Access, _storage.Machines);

        new RequestLog(_context.Log, _context.NodeId, Options.Monitoring, authentication.UserOf).ListenTo(Metrics.Requests);
        authentication.StartAudit(_fatal.Report);
        TcpPortServices portServices = PortServices(identity, service, gateway, observer, tls) with { SqlConnections = sql.ServeAsync };
        TcpPort port = _port.Set(new TcpPort(listener, portServices, transport));
        SetDirectory(loop.Directory);
        ObserveMetrics(store, handlers, transport);
        Metrics.ObserveFirstStart(() => archive?.LeftBehind is not null);
        var alerts = new CriticalAlerts(_context, view, loop.Counters, handlers, tls, archive);
        return new NodeParts
        {
            View = view,
            Alerts = alerts,
            Readiness = new NodeReadiness(_context, view, service, condition, observer, _slowDisk, _stop),
            Store = store,
            Authentication = authentication,
            Members = members,
            Losses = new DataLossAdmin(_context, calls, condition),
            Gateway = gateway,
            Sql = sql,
            Machines = new MachineClients(
                service, _storage.Machines, reader, migrations, identity.Node, Options.Limits.MaxValueBytes,
                TimeSpan.FromMilliseconds(Options.Election.ElectionTimeoutMaxMs)),
            MachineAdmin = machineAdmin,
            Inspector = new MachineInspector(calls, authentication, handlers, _storage.Machines.Databases),
            Databases = _storage.Machines.Databases,
            Handlers = handlers,
            HandlerAdmin = new EventHandlerAdmin(_context, new ServiceAdmin(service, calls, handlers)),
            CallAndTimerAdmin = new CallAndTimerAdmin(new ServiceAdmin(service, calls, handlers)),
            Tenures = tenures,
            Backups = new NodeBackups(_context, service, calls, _storage, _fatal) { Archive = archive },
            Stop = _stop,
            Lifetime = new NodeLifetime(_context, _stop, _fatal, _board, _storage)
            {
                Service = service,
                Network = network,
                Port = port,
                Sql = sql,
                Directory = new DirectoryWatch(_context, _storage, loop, _fatal, _directoryDue),
                Authentication = authentication,
                Handlers = handlers,
                Tenures = tenures,
                MembersLog = membersLog,
                Watches = watches,
                Archive = archive,
                Tls = tls,
                Alerts = alerts,
                Http = http,
            },
        };
    }

    private PeerNetwork BuildNetwork(HandshakeIdentity identity, TransportOptions transport, EngineObserver observer) =>
        new(identity, transport, observer, _fatal.Report, (peer, stamp) => _loop.Value.PostGreeting(peer, stamp))
        {
            Adopt = stream => _loop.Value.Adopt(stream, isPeer: true),
        };

    private NodeLoop BuildLoop(NodeId id, Membership listed, TransportOptions transport, EngineObserver observer, NodeArchive? archive)
    {
        var memory = new MemoryPlan(Options, Services.OwnsProcess);
        NodeOptions node = EngineSettings.ToNode(Options, memory.Budget);

        // A node that chooses a free port has no address at which former peers could contact it.
        bool mayHaveHadPeers = !Services.IsTemporary && listed.Find(id)?.Address is not null;
        node = node with
        {
            Raft = node.Raft with
            {
                KnownLevel = Services.KnownLevel,
                Bootstrap = node.Raft.Bootstrap && FormingObstacle is null,
                FormingDelay = mayHaveHadPeers ? transport.RedialMax * 1.5 : TimeSpan.Zero,
            },
        };
        if (archive is null) node = node with { DevelopmentDirectory = Path.GetFullPath(_context.DataDirectory) };
        if (_storage.Machines.Named.Any(static named => named.Durable is not null))
            node = node with { Snapshots = node.Snapshots with { EntriesOfCheapSnapshot = DurableCheckpointEntries } };
        NodeStart start = _storage.Recovery.Begin(id, listed, node, _storage.StateMachine, _storage.Incarnation.Stamp) with
        {
            OnApplying = Services.Progress!.OnApplying,
        };
        var disk = new DiskReports(_context, _slowDisk);
        var ports = new NodeLoopPorts(
            _network.Value, _storage.Log, _storage.Snapshots, observer, _context.Clock, _fatal.Report, disk.OnSyncTimed, disk.OnScrubbed, SetDirectory);
        NodeLoopOptions options = EngineSettings.ToLoop(Options) with { HandOverTimeout = Services.HandOverTimeout, SharesHeap = memory.SharesHeap };
        var stalls = new StallLog(_context.Log, _context.NodeId, Services.StateMachines.Keys);
        var loop = new NodeLoop(start, ports with { Archive = archive?.Archiver }, options, SystemRandom.Next()) { OnStall = stalls.OnStall };
        Services.RunningCalls!.DescribeCallOnLoop = () => loop.HangingCall is { } call ? stalls.Describe(call) : null;
        loop.OnSynced += Metrics.CountSync;
        return loop;
    }

    private NodeCondition BuildCondition(EngineObserver observer, MembersLog membersLog)
    {
        return new(_context.NodeId, _loop.Value.Counters, Metrics, () => _board.Current.Leader,
            RejectionByPeer, () => observer.MissingMembers, _network.Value.IsConnected)
        {
            ReplaceEmptyAfterSeconds = Options.Cluster.ReplaceEmptyAfterSeconds,
            WhyStalled = () => membersLog.LeaderEvents.WhyStalled,
            ValueWaitNow = () => observer.ValueWait,
        };

        // A peer that rejects this node may be the reason why this node knows no leader.
        string? RejectionByPeer() => Options.Cluster.InitialCluster
            .Select(member => observer.RejectionReasonOf(member.Id) is { } rejection ? $"Node {member.Id} rejects this node: {rejection}." : null)
            .FirstOrDefault(static text => text is not null) ?? membersLog.WhyNotJoined;
    }

    /// <summary>Creates the watch hub, or returns null if the node has no store.</summary>
    private WatchHub? BuildWatches(NodeCondition condition)
    {
        if (IStoreHolder.StoreIn(_storage.StateMachine) is not { } store) return null;
        var guard = new WatchGuard(_loop.Value, condition, _context.Clock, TimeSpan.FromMilliseconds(Options.Election.ElectionTimeoutMaxMs));
        return new WatchHub(store, Options.Watch, guard, new WatchLimitLog(_context.Log, _context.NodeId), _fatal.Report);
    }

    private StoreService BuildService(NodeCondition condition, WatchHub? watches, EngineObserver observer)
    {
        var errors = new RequestErrors(Services.RequestTimeout, () => condition.WhyRejected, () => condition.WhyWaiting, () => _board.Current.Leader);
        return new StoreService(_loop.Value, _storage.Reader, _context.Clock, errors, new AuditLog(_context.NodeId))
        {
            Node = _context.NodeId,
            Store = IStoreHolder.StoreIn(_storage.StateMachine),
            Limits = new KeyValueRequests(Options.Limits.MaxKeyBytes, Options.Limits.MaxValueBytes, Options.Limits.MaxTxnOps),
            Reads = new ReadRule(EngineSettings.ToConsistency(Options.ReadConsistency.DefaultPolicy), Options.ReadConsistency.AllowClientOverride),
            Requests = Metrics.Requests,
            ReadCounts = Metrics.ReadCounts,
            OnResponseCompacted = observer.OnResponseCompacted,
            Watches = new WatchReader(watches, new ByteBudget(MemoryPlan.PendingWriteBytesOf(Options))).WatchAsync,
        };
    }

    private TcpPortServices PortServices(HandshakeIdentity identity, StoreService service, ServiceGateway gateway, EngineObserver observer, NodeTls? tls) =>
        new()
        {
            Identity = identity with { ConnectedAs = _network.Value.ConnectedAs },
            Clients = new ClientServices(service.Loop, _storage.Reader, service.EncodedRequestLimits.MaySubmit, asked => service.Reads.Of(asked))
            {
                Members = _board.ForClients,
                HasStore = service.Store is not null,
                KeyBytesMax = Options.Limits.MaxKeyBytes,
                OnUnreadable = observer.OnUnreadable,
                StoreService = service,
                HandleServiceRead = gateway.ReadForNativeClientAsync,
            },
            IsMember = (peer, directory) => service.Loop.Counters.Members.Find(peer) is { Identity: var known } && (known.IsNone || known == directory),
            Observer = observer,
            OnFatal = _fatal.Report,
            OnPeerSeen = _network.Value.OnPeerSeen,
            HttpConnections = Services.HttpConnections,
            HttpsConnections = Services.HttpsConnections,
            ServesHttp2 = Services.ServesHttp2,
            AdmitsPeers = Services.ClientListeners is null,
            Tls = tls?.Acceptor,
        };

    private void ObserveMetrics(NodeStore store, NodeHandlers handlers, TransportOptions transport)
    {
        Metrics.ObserveWatches(() => store.WatchCount);
        Metrics.ObserveHandlers(handlers);
        if (_storage.Machines.Named.Count > 0) Metrics.ObserveMachines(_storage.Machines.Named);
        _storage.Machines.Databases.AddInstruments(Metrics.Meter);
        Metrics.Attach(_loop.Value, () => _network.Value.DroppedFrames, _port.Value, transport.ConnectionsMax);
    }

    /// <summary>Passes the directory stamp to the network, the port and the storage. Called once at startup, and after that on the event loop.</summary>
    private void SetDirectory(DirectoryStamp stamp)
    {
        _network.Value.SetDirectory(stamp);
        _port.Value.SetDirectory(stamp);
        if (_storage.OnAuthenticationRule(stamp.AuthenticationRule)) _directoryDue.Set();
    }
}
