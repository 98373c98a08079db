using System.Diagnostics;
using System.Globalization;
using System.Runtime.CompilerServices;
using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Configuration.Schema;
using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Directories;
using DEngine.Platform;
using DEngine.Protocol.Access;
using DEngine.Protocol.Primitives;
using DEngine.StateMachines;
using DEngine.Storage;
using DEngine.Storage.Disk;
using DEngine.Storage.Faster.KeyValue;
using DEngine.Storage.Faster.Log;
using DEngine.Storage.Identity;
using DEngine.Storage.Pages;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Wal;
using Microsoft.Extensions.Logging.Abstractions;

namespace DEngine.Engine;

/// <summary>Opens the configured log and state storage, and holds what was read from them at startup.</summary>
internal sealed class EngineStorage : IDisposable
{
    public const string StateDirectory = "state";

    private readonly IDisk _disk;
    private readonly PageFiles _pages;
    private readonly Stopwatch _sinceOpened = Stopwatch.StartNew();
    private TimeSpan _protection;
    private TimeSpan _persistedProtection;
    private volatile StrongBox<AuthRequirement>? _authRequirement;
    private StrongBox<AuthRequirement>? _persistedAuthRequirement;

    private EngineStorage(
        IDisk disk, DirectoryLife incarnation, ILogStorage log, string description, DEngineOptions options, EngineServices services, HostedMachines machines)
    {
        _disk = disk;
        IDeferredWrites[] deferring = [.. machines.All.Select(static hosted => hosted.Machine).OfType<IDeferredWrites>()];
        if (deferring.Length > 0) (disk as RealDisk)?.PendingBytes = () => deferring.Sum(static machine => machine.PendingBytes);
        var memory = new MemoryPlan(options, services.OwnsProcess);
        IPageReads reads = disk is RealDisk real ? new SharedPageReads(real, PageDescriptors.Of(options)) : new DiskPageReads(disk);
        _pages = new PageFiles(disk, reads, new PageOptions { CacheBytes = memory.Budget.CacheBytes })
        {
            OnLoading = (done, total) => services.Progress?.Report(StartStage.ReadsPages, done, total),
        };
        IStateMachine? store = MakeStore(options, memory, _pages);
        Incarnation = incarnation;
        Log = log;
        Snapshots = new PagedSnapshots(new SnapshotFiles(disk), _pages, store as PagedStore);
        Description = description;
        Machines = machines;
        StateMachine = machines.CombineWithStore(store);
        Reader = (IKeyValueReader?)store ?? new KeyValueStore();
    }

    public ILogStorage Log { get; }

    public ISnapshotStorage Snapshots { get; }

    /// <summary>A human-readable description of the storage.</summary>
    public string Description { get; }

    /// <summary>The state machine to which commands are applied.</summary>
    public IStateMachine StateMachine { get; }

    /// <summary>The key-value store, for readers. If the store is disabled, this is an empty one.</summary>
    public IKeyValueReader Reader { get; }

    public HostedMachines Machines { get; }

    /// <summary>The data directory's identity and current incarnation.</summary>
    public DirectoryLife Incarnation { get; }

    /// <summary>Returns what has happened to the data directory while the node was running, or null if it is intact. Thread-safe, but blocks.</summary>
    public string? FindFault() => (_disk as RealDisk)?.FindFault();

    /// <summary>
    /// Returns a log file that another program has removed or replaced, or null if there is none. Snapshots are ignored, because the scrub replaces a lost one.
    /// Thread-safe, but blocks.
    /// </summary>
    public string? FindLostFile() => (_disk as RealDisk)?.FindLostFile(static name => !name.StartsWith("snapshot-", StringComparison.Ordinal));

    /// <inheritdoc cref="LostLogMarker.TryWrite"/>
    public bool TryWriteLostLogMarker() => _disk is RealDisk disk && LostLogMarker.TryWrite(disk);

    /// <summary>
    /// Makes the storage wait for a free file descriptor from now on. A lack of descriptors fails startup, whereas a running node waits for them.
    /// </summary>
    public void WaitForDescriptors(DescriptorWait wait)
    {
        (_disk as RealDisk)?.WaitForDescriptors(wait.WaitUntil);
        (Reader as FasterKeyValueStore)?.WaitForDescriptors(wait.WaitUntil);
    }

    /// <summary>The persisted state that was read at startup.</summary>
    public NodeRecovery Recovery { get; private set; } = null!;

    /// <summary>
    /// Releases <see cref="Recovery"/>. It references the state that the node started with, which would otherwise stay in memory after a snapshot from the
    /// leader has replaced it.
    /// </summary>
    public void ReleaseRecovery() => Recovery = null!;

    /// <param name="options">The options that select the storage and its location.</param>
    /// <param name="services">Provides the application's state machines, and the ID of the machine's current boot.</param>
    /// <exception cref="WrongDirectoryException">The directory belongs to another node or another cluster. Nothing has been changed.</exception>
    /// <exception cref="IOException">The directory is in use, is corrupted, holds a log of another kind, or cannot be read.</exception>
    /// <exception cref="InvalidDataException">The snapshot has a different version, or is from a cluster with different session options.</exception>
    public static EngineStorage Open(DEngineOptions options, EngineServices services)
    {
        if (services.LogStorage is not null) ThrowUnlessFitForOwnLog(options);
        string directory = DirectoryOf(options);
        var machines = new HostedMachines(services, options.Storage.Log == LogStorageKind.Memory ? null : directory);
        EngineStorage? storage = null;
        try
        {
            foreach (NamedStateMachine named in machines.Named.Where(static named => named.Durable is not null))
                ThrowUnlessFitForDurable(options, services, named);
            storage = options.Storage.Log == LogStorageKind.Memory
                ? InMemory(options, directory, services, machines)
                : OnDisk(options, directory, services, machines);
            var reader = new StartReader(storage.Log, storage.Snapshots, storage.StateMachine, EngineSettings.ToNode(options).Sessions)
            {
                OnProgress = (stage, done, total) => services.Progress?.ReportOrThrowIfCanceled(stage, done, total),
            };
            NodeRecovery found = NodeRecovery.Read(reader, storage.Log, storage.Snapshots, IsOnlyVoter(options.Cluster));
            services.Progress?.Report(StartStage.InstallsState, 0, 0);
            storage.Recovery = storage.Incarnation.IsRepaired ? found with { Storage = found.Storage with { Repairs = found.Storage.Repairs + 1 } } : found;
            if (services.OwnsProcess && storage._pages is not null) CollectGarbage();
            return storage;
        }
        catch (Exception error)
        {
            storage?.Dispose();
            foreach (HostedMachine unused in storage is null ? machines.All : []) Quietly.Dispose(unused.Machine as IDisposable);
            if (error is UnauthorizedAccessException rejection && StartupChecks.ExplainAccessDenied(directory, rejection) is { } explained) throw explained;
            throw;
        }
    }

    /// <summary>
    /// Persists the leader protection period, in which this node votes for no other node after it has heard from a leader (R3). If the previous
    /// incarnation used a longer period, that period stays on disk until it has elapsed, because the node may be restarted again while it is still
    /// bound by it. Call it once, before sending anything to another node.
    /// </summary>
    /// <param name="protection">How long after hearing from a leader the node votes for no other node.</param>
    /// <exception cref="IOException">The device failed.</exception>
    public void BeginLeaderProtection(TimeSpan protection)
    {
        _protection = protection;
        PersistLeaderProtection();
    }

    /// <summary>
    /// Persists the leader protection period that is in force, which replaces a longer one from the previous incarnation once that has elapsed. Call it
    /// periodically.
    /// </summary>
    /// <exception cref="IOException">The device failed.</exception>
    public void PersistLeaderProtection()
    {
        TimeSpan before = TimeSpan.FromMilliseconds(Incarnation.ProtectedMs);
        TimeSpan binding = _sinceOpened.Elapsed < before && before > _protection ? before : _protection;
        if (binding == _persistedProtection) return;
        DirectoryIdentity.OnLogOpened(_disk, (uint)binding.TotalMilliseconds);
        _persistedProtection = binding;
    }

    /// <summary>
    /// Records the authentication rule that the node now knows. Returns true if it has changed, in which case
    /// <see cref="PersistAuthenticationRule"/> should be called.
    /// Call it only on the event loop.
    /// </summary>
    public bool OnAuthenticationRule(AuthRequirement requirement)
    {
        bool isNews = requirement != (_authRequirement?.Value ?? Incarnation.AuthRequirement);
        if (isNews) _authRequirement = new(requirement);
        return isNews;
    }

    /// <exception cref="IOException">The device failed.</exception>
    public void PersistAuthenticationRule()
    {
        if (_authRequirement is not { } requirement || requirement == _persistedAuthRequirement) return;
        DirectoryIdentity.Remember(_disk, requirement.Value);
        _persistedAuthRequirement = requirement;
    }

    /// <summary>
    /// Runs a full garbage collection, because building a large index leaves more garbage than the size of the index. This is the only time when a pause
    /// affects no one, since the node has no peers or callers yet.
    /// </summary>
    private static void CollectGarbage()
    {
        const long HeapBytesMin = 32 << 20;
        if (GC.GetTotalMemory(forceFullCollection: false) > HeapBytesMin)
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
    }

    /// <summary>
    /// Checks the directory's identity and begins a new incarnation, before anything in the directory is used (Z8). A directory of release 0.1.0-preview is
    /// migrated first.
    /// </summary>
    private static DirectoryLife BeginIncarnation(IDisk disk, DEngineOptions options, string directory, EngineServices services)
    {
        var owner = new DirectoryOwner(options.Cluster.ClusterId ?? EngineSettings.DefaultClusterId, new NodeId(options.Cluster.NodeId));
        try
        {
            if (disk is RealDisk real)
            {
                using var loggers = new SafeLoggerFactory(services.LoggerFactory ?? NullLoggerFactory.Instance);
                OldDirectory.Migrate(real, owner, EngineSettings.ToLog(options, services.MachineRun), loggers.CreateLogger(EngineLog.EngineCategory));
            }

            return DirectoryIdentity.Begin(disk, owner, HasLog(disk), SystemRandom.Next, (uint)SystemRandom.Next(), IsOnlyVoter(options.Cluster));
        }
        catch (WrongDirectoryException wrong)
        {
            string advice = wrong.Found.Cluster != owner.Cluster
                ? $"Set cluster.cluster_id back to \"{wrong.Found.Cluster}\", or use another {FieldPaths.DbRootDir}. To move this data to a cluster with a "
                    + "different name, use a backup: run 'dengine snapshot save', then 'dengine snapshot restore' into new directories"
                : $"Start node {owner.Node.Value} with its own data directory (check cluster.node_id and {FieldPaths.DbRootDir}). If that directory is lost "
                    + $"and the other members have a leader, keep a copy of this one, empty it ('dengine reset --data-dir {directory} --yes'), start the node, "
                    + $"and run 'dengine replace {owner.Node.Value}' against the cluster";
            throw new WrongDirectoryException(
                $"The data directory {directory} belongs to {wrong.Found}, but this is {owner}. Nothing has been changed. {advice}.",
                wrong.Found, owner, wrong);
        }
        catch (StorageDamagedException corruption)
        {
            throw new StorageDamagedException($"The data directory {directory} cannot be used. {corruption.Message}");
        }
    }

    /// <summary>
    /// Returns whether this node is the only voter according to the configuration. The stored membership is not used, because it may be in the part of the data
    /// that is missing.
    /// </summary>
    private static bool IsOnlyVoter(ClusterOptions cluster) =>
        cluster.InitialCluster.All(member => (member.Id == cluster.NodeId) == (member.Role == MemberRole.Voter));

    private static bool HasLog(IDisk disk) => WriteAheadLog.IsIn(disk) || FasterLogStorage.IsIn(disk) || CustomLogGuard.IsIn(disk);

    /// <summary>Returns the path of the data directory, which holds the log, the term and vote, and the snapshots.</summary>
    public static string DirectoryOf(DEngineOptions options) =>
        Path.Combine(Path.GetFullPath(options.Cluster.DbRootDir), options.Cluster.NodeId.ToString(CultureInfo.InvariantCulture));

    public void Dispose()
    {
        // Dispose from the inside out, and continue even if one of them throws, because the disk holds the directory's lock.
        using (_disk)
        using (StateMachine as IDisposable)
        using (Snapshots)
        using (Log)
            ClosePages();
    }

    private void ClosePages()
    {
        (_pages.Reads as IDisposable)?.Dispose();
        try
        {
            if (FindFault() is null) _pages.DeleteScratch();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The next startup deletes the scratch files.
        }
    }

    /// <summary>Creates in-memory storage. None of it outlives the process, but snapshots still keep the log from growing.</summary>
    private static EngineStorage InMemory(DEngineOptions options, string directory, EngineServices services, HostedMachines machines)
    {
        var disk = new MemoryDisk();
        return new EngineStorage(
            disk, BeginIncarnation(disk, options, directory, services), new MemoryLog(), Describe(options, "log in memory"), options, services, machines);
    }

    private static EngineStorage OnDisk(DEngineOptions options, string directory, EngineServices services, HostedMachines machines)
    {
        StartupChecks.CheckNearbyDirectories(directory);
        var disk = new RealDisk(directory);
        try
        {
            StartupChecks.CheckContent(disk, HasLog(disk));
            OfflineDirectory.DeleteLeftovers(disk);
            StartupSpaceReserve.Adjust(disk);
            if (services.LogStorage is not null) return WithOwnLog(disk, options, directory, services, machines);
            if (CustomLogGuard.IsIn(disk))
            {
                throw new IOException(
                    $"The log of {disk.DirectoryPath} is in a custom log storage. Nothing has been changed. Start the node with the EngineServices.LogStorage "
                    + "that it used before.");
            }

            bool isFaster = options.Storage.Log == LogStorageKind.Faster;
            if (isFaster && WriteAheadLog.IsIn(disk)) throw CreateWrongLogKindError(disk, "a write-ahead log", "wal", "faster");
            if (!isFaster && FasterLogStorage.IsIn(disk)) throw CreateWrongLogKindError(disk, "a log on FASTER", "faster", "wal");
            DirectoryLife incarnation = BeginIncarnation(disk, options, directory, services);
            ILogStorage log = isFaster
                ? new FasterLogStorage(
                    disk, new FasterLogOptions { Owner = incarnation.Directory, Incarnation = incarnation.Incarnation.Starts, LifeKnown = incarnation.InLog })
                : new WriteAheadLog(disk, EngineSettings.ToLog(options, services.MachineRun) with
                {
                    SegmentBytesOnLowDisk = machines.All.Any(static hosted => hosted.Machine is IDeferredWrites) ? 1 << 20 : 0,
                    Owner = incarnation.Directory,
                    Incarnation = incarnation.Incarnation.Starts,
                    LifeKnown = incarnation.InLog,
                    MachineNote = new SharedMemoryMarker(SharedMemoryMarker.Memory, incarnation.Directory),
                });
            string description = $"{(isFaster ? "log on FASTER" : "log")} in {disk.DirectoryPath}";
            return new EngineStorage(disk, incarnation, log, Describe(options, description), options, services, machines);
        }
        catch
        {
            disk.Dispose();
            throw;
        }
    }

    private static EngineStorage WithOwnLog(RealDisk disk, DEngineOptions options, string directory, EngineServices services, HostedMachines machines)
    {
        if (WriteAheadLog.IsIn(disk) || FasterLogStorage.IsIn(disk))
        {
            throw new IOException(
                $"{disk.DirectoryPath} already contains a log, but EngineServices.LogStorage specifies a custom log storage. Nothing has been changed. To keep "
                + $"using the existing log, do not set LogStorage. To switch, give the node an empty {FieldPaths.DbRootDir}, and let it rejoin as a new "
                + "member.");
        }

        DirectoryLife incarnation = BeginIncarnation(disk, options, directory, services);
        ILogStorage own = services.LogStorage!(new LogStorageContext { NodeId = options.Cluster.NodeId, DataDirectory = directory, Incarnation = incarnation })
            ?? throw new InvalidOperationException("EngineServices.LogStorage returned null.");
        string description = $"log in {own.GetType().Name}, snapshots in {disk.DirectoryPath}";
        return new EngineStorage(disk, incarnation, new CustomLogGuard(own, disk), Describe(options, description), options, services, machines);
    }

    /// <summary>
    /// Throws if the options do not suit a custom log storage. MemFirst is not allowed, because it needs a log that can tell after a crash whether it has lost
    /// unsynced entries.
    /// </summary>
    private static void ThrowUnlessFitForOwnLog(DEngineOptions options)
    {
        const string reason = "with EngineServices.LogStorage";
        List<ConfigurationMistake> errors = [];
        if (options.Storage.Log != LogStorageKind.Wal)
            errors.Add(new("start", null, FieldPaths.StorageLog, $"\"{options.Storage.Log}\"", $"the default {reason}"));
        if (options.Persistence.Strategy != PersistenceStrategy.DiskFirst)
            errors.Add(new("start", null, FieldPaths.Strategy, $"\"{options.Persistence.Strategy}\"", $"\"DiskFirst\" {reason}"));
        if (errors.Count > 0) throw new ConfigurationException(errors);
    }

    private static void ThrowUnlessFitForDurable(DEngineOptions options, EngineServices services, NamedStateMachine durable)
    {
        const string checkpoints = "only the checkpoints of a paged store can reference its files";
        List<ConfigurationMistake> errors = [];
        if (options.Persistence.Strategy != PersistenceStrategy.DiskFirst)
            Add(FieldPaths.Strategy, $"\"{options.Persistence.Strategy}\"", "\"DiskFirst\"", "a power loss could leave commands in its files but in no log");
        if (options.Storage.StateMachine != StateMachineKind.Paged)
            Add(FieldPaths.StorageStateMachine, $"\"{options.Storage.StateMachine}\"", "\"paged\"", checkpoints);
        if (!options.Snapshot.Enable) Add("raft.snapshot.enable", "false", "true", checkpoints);
        if (services.LogStorage is not null)
            Add("EngineServices.LogStorage", "custom log storage", "null", "recovery from a lost majority must read the log from the data directory");
        if (durable.Durable!.FirstVersion > durable.Version)
        {
            Add(nameof(IDurableStateMachine.FirstDurableVersion), $"{durable.Durable.FirstVersion}, and Version {durable.Version}", "1 to Version",
                "checkpoints would otherwise always copy its state");
        }

        if (errors.Count > 0) throw new ConfigurationException(errors);

        void Add(string field, string found, string allowed, string reason) =>
            errors.Add(new("start", null, field, found, $"{allowed} with the durable state machine \"{durable.Name}\", because {reason}"));
    }

    private static IStateMachine? MakeStore(DEngineOptions options, MemoryPlan memory, PageFiles pages)
    {
        string state = Path.Combine(DirectoryOf(options), StateDirectory);
        if (options.Storage.StateMachine == StateMachineKind.Faster)
        {
            OfflineDirectory.MakeForOwnerOfParent(state);
            return new FasterKeyValueStore(state, ToFaster(options.Storage, memory));
        }

        if (Directory.Exists(state)) FasterKeyValueStore.DeleteFiles(state);
        return options.Storage.StateMachine == StateMachineKind.None ? null : memory.HasPages ? new PagedStore(pages) : new KeyValueStore();
    }

    private static FasterKeyValueOptions ToFaster(StorageOptions options, MemoryPlan memory) => new()
    {
        MemoryBytes = memory.FasterMemoryBytes,
        IndexBytes = memory.FasterIndexBytes,
        GarbageBytes = options.FasterGarbageBytes,

        // Space is reclaimed only in whole files.
        SegmentBytes = (int)Math.Min(PowerOfTwoIn(options.FasterGarbageBytes), 1 << 30),
    };

    private static long PowerOfTwoIn(long bytes) => 1L << (int)long.Log2(bytes);

    private static string Describe(DEngineOptions options, string log) =>
        options.Storage.StateMachine == StateMachineKind.Faster ? $"{log}, state on FASTER" : log;

    /// <summary>
    /// Creates the error for a directory whose log is of another kind than the configured one. A node that started a new log next to the existing one would
    /// forget its votes.
    /// </summary>
    private static IOException CreateWrongLogKindError(RealDisk disk, string found, string foundName, string askedName) => new(
        $"{disk.DirectoryPath} contains {found}, but {FieldPaths.StorageLog} is \"{askedName}\". Nothing has been changed. To keep using the existing log, set "
        + $"{FieldPaths.StorageLog} = \"{foundName}\". To switch, stop this node, give it an empty {FieldPaths.DbRootDir}, and let it rejoin as a new member.");
}
