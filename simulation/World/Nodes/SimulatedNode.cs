using System.Text;
using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Administration;
using DEngine.Simulation.Invariants.Behavior;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Machines.Durable;
using DEngine.Simulation.Oracle;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World.Disks;
using DEngine.Simulation.World.Network;
using DEngine.Storage.Identity;
using DEngine.Storage.Pages;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Nodes;

/// <summary>
/// One simulated node: the real <see cref="Core.Nodes.Node"/> on the real write-ahead log, with a simulated clock, disk and event loop. Its ports connect to
/// the world, and its process can crash at any of them.
/// </summary>
internal sealed partial class SimulatedNode
{
    /// <summary>The time from an input to the end of the pass. Other inputs that arrive in this time join the same pass, as in a busy event loop.</summary>
    private static readonly TimeSpan PassTime = TimeSpan.FromMicroseconds(20);

    /// <summary>The token of commands that no client waits for.</summary>
    private const ulong NoClientToken = 1UL << 62;

    private readonly SimulatedWorld _world;
    private readonly RunPlan _plan;
    private readonly RandomStreams _streams;
    private readonly SimulatedDiskWorker _worker;
    private readonly SimulatedSnapshotWorker _snapshots;
    private OnceOnlyStore? _store;
    private NodeBehaviorChecker? _behavior;
    private LatenessChecker? _lateness;
    private ResumeChecker? _resume;
    private AdministrationChecker? _administration;
    private bool _pumpScheduled;
    private bool _isDropDue;
    private SenderDirectory? _sendsFrom;
    private long _dropTicket;
    private TimeSpan _wakeAt = TimeSpan.MaxValue;
    private long _effectsUntilCrash = long.MaxValue;
    private TimeSpan _downAfterEffect;
    private int _slowness = 1;
    private TimeSpan _slowUntil;
    private List<SimulationEvent> _deferred = [];
    private long _proposed;
    private long _machineRuns = 1;
    private bool _hasBeenLowOnSpace;
    private bool _hasLostPower;
    private bool _mayLackUnsynced;
    private bool _mayBeTorn;
    private bool _mayHaveDropped;
    private readonly MachineNote _machineNote = new();
    private readonly HashSet<long> _corruptedPages = [];

    public SimulatedNode(SimulatedWorld world, RunPlan plan, int position)
    {
        _world = world;
        _plan = plan;
        _streams = new RandomStreams(plan.Seed);
        Position = position;
        Id = new NodeId((uint)position + 1);
        Release = Installed = plan.FirstReleaseOf(position);
        double off = (2 * _streams.Of(Concern.ClockRate, position).NextDouble()) - 1;
        Clock = new SimulatedClock(1 + (plan.Clocks.Drift * (plan.Clocks.IsAtBounds ? Math.Sign(off) : off)));
        Faults = new DiskFaults();
        Disk = Faults.Disk = new SimulatedDisk(Faults) { CapacityBytes = plan.Disk.CapacityBytes };
        _truth = new DirectoryTruth { Owner = position, Identity = world.IdentityOf(position, 0), Home = world };
        _worker = new SimulatedDiskWorker(world, plan, this, Faults);
        _snapshots = new SimulatedSnapshotWorker(world, plan, this);
        Durability = plan.Application.HasDurableMachine ? new DurableHost(world, plan, this) : null;
    }

    public int Position { get; }

    public NodeId Id { get; }

    public SimulatedClock Clock { get; }

    public SimulatedDisk Disk { get; }

    public DiskFaults Faults { get; }

    public SimulatedDiskWorker DiskWorker => _worker;

    public SimulatedSnapshotWorker SnapshotWorker => _snapshots;

    /// <summary>The paged store of the current or last incarnation, or null if that store has no pages.</summary>
    public SimulatedPages? Pages { get; private set; }

    private bool IsOnlyNode => _plan.NodeCount == 1;

    private PageOptions PageOptions => _plan.Pages.ToOptions(_plan.Disk, _plan.TreeFill);

    public TurningPoints Turns { get; } = new();

    /// <summary>The true time at which the node was last elected.</summary>
    public TimeSpan ElectedAt { get; set; }

    /// <summary>The term of the last reported role change. The events that follow belong to it, even if the node has left it in the same pass.</summary>
    private long ReportedTerm { get; set; }

    /// <summary>How many forged messages the node has rejected.</summary>
    public int Rejected { get; set; }

    /// <summary>The time at which no part of the disk hangs anymore.</summary>
    public TimeSpan DiskHangsUntil => _worker.HangsUntil > _snapshots.HangsUntil ? _worker.HangsUntil : _snapshots.HangsUntil;

    /// <summary>Whether a leader is sending the node a snapshot beyond its commit index.</summary>
    public bool IsReceiving => Node is { } running && _snapshots.Incoming.Last.Index > running.Raft.CommitIndex;

    /// <summary>Whether a snapshot is durable, but the log entries that it covers have not been dropped from the disk yet.</summary>
    public bool IsDropping => Node is { Raft: var raft }
        && (_snapshots.HasUnreportedSnapshot || _isDropDue || raft.Effects.Persist.DropBefore is not null || _dropTicket > raft.DurableTicket);

    /// <summary>The running node; null while the process is down.</summary>
    public Node? Node { get; private set; }

    /// <summary>The incarnation number of the process. Events for an earlier incarnation do not reach the current one.</summary>
    public int IncarnationNumber { get; private set; }

    /// <summary>The time until which the process is paused. It keeps its in-memory state meanwhile.</summary>
    public TimeSpan PausedUntil { get; set; }

    /// <summary>Returns whether the process is running, and will not be paused at the given time.</summary>
    public bool IsResponsiveAt(TimeSpan at) => Node is not null && PausedUntil <= at;

    /// <summary>Whether the node may be missing acknowledged data, whether or not it has found out yet.</summary>
    public bool IsIncomplete => _hasLostPower || Durable.IsIncomplete || Durable.IsMarkedRecovering;

    /// <summary>The state in which the node is left when the safety phase ends.</summary>
    public FinalState FinalState { get; set; }

    /// <summary>What the node's disk must contain, according to the node's own reports.</summary>
    public DurableShadow Durable => Home.Checker.DiskOf(Position);

    /// <summary>Whether the node's configuration file makes it a witness.</summary>
    public bool IsWitness => _plan.AttributesOf(Position) != default;

    /// <summary>Whether the node is a witness, and is running as one.</summary>
    public bool LacksData => IsWitness && Node is { Raft.IsWitness: true };

    public bool IsLeader => Node is { Raft.IsLeader: true };

    public TimeSpan Now => Clock.ToLocal(_world.Queue.Now);

    private Node Running => Node ?? throw IsDown();

    public ulong StateDigest => _store?.StateDigest ?? 0;

    /// <summary>The branch of the committed log that the node's state comes from.</summary>
    public CommittedStates Branch => Home.Branches.Of(Running.Raft);

    public PublishedRoot Root => _store!.Inner.Root;

    /// <summary>The node's own store. Unlike <see cref="Root"/>, its views read the real pages.</summary>
    public IStore Store => _store!.Inner.Store;

    /// <summary>Whether the node's state must equal the model's.</summary>
    public bool MustMatchModel => !IsWitness && !HasForeignDirectory && !HasDiverged;

    public ulong ComputeStoreDigest() => _store!.ComputeDigest();

    public KeyValueView View() => _store!.Inner.View();

    /// <summary>Whether the node's state has diverged, because a command had a different effect on it than on the other nodes.</summary>
    public bool HasDiverged => Node is not null && _store!.HasDiverged;

    /// <summary>
    /// Returns whether the node is currently serving lease reads, on the event loop or on callers' threads. The node may be in the middle of a pass.
    /// </summary>
    public bool HoldsLease() => Node is { } running && (running.Raft.HoldsLeaseAt(Now) || running.Gate.Admits(ReadConsistency.Lease, Now));

    /// <summary>Starts the process, which recovers the contents of its disk and joins the cluster.</summary>
    /// <exception cref="IOException">The log cannot be opened.</exception>
    /// <exception cref="InvalidDataException">The data is too new for the release.</exception>
    /// <exception cref="SimulatedCrashException">The process crashed during startup.</exception>
    public void Start(Membership membership)
    {
        IncarnationNumber++;
        (Release, NeedsNewerRelease) = (Installed, false);
        PausedUntil = TimeSpan.Zero;
        BeginApplication();
        _deferred.Clear();
        _handshakes.Clear();
        _pumpScheduled = false;
        _isDropDue = _isMajorityLost = _reportsMissingMembers = false;
        _sendsFrom = null;
        _dropTicket = 0;
        _wakeAt = TimeSpan.MaxValue;
        _effectsUntilCrash = long.MaxValue;
        _passes.AsSpan().Clear();
        (_wasLogCorrupted, _readsReported, Faults.FailedReads) = (false, 0, 0);
        bool hasPages = _plan.Pages.PageBytes > 0
            && !_streams.Of(Concern.Pages, Position, IncarnationNumber).Chance(_plan.Pages.InMemory);
        _corruptedPages.IntersectWith(PageCopies.In(Disk).Concat(new NamedPages(Disk).All));

        // Use pages if any are corrupted. A store without pages reads every value at startup, and the oracle models only what a store with pages reads.
        hasPages |= _corruptedPages.Count > 0;
        Pages = hasPages ? new SimulatedPages(Id, Disk, PageOptions, _corruptedPages) { Sectors = Faults.Sectors } : null;
        _store = new OnceOnlyStore(Id, _plan.TreeFill, Pages);
        _behavior = null;
        Faults.Syncs = new SyncChecker(Id, _plan.Disk.PortionBytes);
        (Faults.Files, Faults.PowerCuts, Faults.FallbackChecker, _retainedLog) = (null, null, null, null);
        _resume = new ResumeChecker(Id, Disk);
        bool wasAsStopped = IsLogUnchangedSinceCleanStop;
        DirectoryLife incarnation = BeginOwnIncarnation();
        StartupChecker? startupChecker = IsCorrupted || _mayLackUnsynced || _mayBeTorn || Durable.IsMarkedRecovering ? CreateStartupChecker() : null;
        _truth = _truth with { Corruption = startupChecker?.Corruption ?? default };
        _truth = _truth with { Identity = incarnation.Directory };
        var log = new WriteAheadLog(Disk, LogOptions() with { Incarnation = incarnation.Incarnation.Starts, LifeKnown = incarnation.InLog });
        var snapshots = new SnapshotFiles(Disk) { ReserveBytes = _plan.Disk.ReserveBytes, PortionBytes = _plan.Disk.PortionBytes };
        var files = new PagedSnapshots(snapshots, Pages?.Files ?? new PageFiles(Disk, new DiskPageReads(Disk), PageOptions), Pages?.Store)
        {
            PrefersPages = _plan.Pages.PrefersPages,
        };
        IStateMachine machine = MachineOver(_store, Durability);
        string? part = Disk.Shown().Where(name => name.EndsWith(".part", StringComparison.Ordinal)).Max(StringComparer.Ordinal);
        long operations = Disk.OperationCount;
        NodeRecovery recovery = ReadDirectory(() => NodeRecovery.Read(log, files, machine, _plan.Node.Sessions, IsOnlyNode));
        _world.Contents.RecordMax(Quantity.StartOperations, Disk.OperationCount - operations);
        if (part is not null && !Disk.Exists(part)) throw new ViolationException($"SNAP {Id} throws {part} away, so its transfer has to start over");
        DirectoryIdentity.OnLogOpened(Disk);
        OnOpened(log, files);
        Home.Recoveries.OnStarted(Position, Id, recovery, _mayLackUnsynced,
            startupChecker?.MayClaimCorruption(Durable.StableEntries) ?? false, _truth.Corruption);
        startupChecker?.OnStarted(recovery, Durable.StableEntries, ReadTruth(Disk));
        CheckStartup(recovery, wasAsStopped);
        _truth = _truth with { Corruption = default };
        _world.Contents.Add(Quantity.Starts);
        Home.Checker.OnRecovered(Position, Id, recovery);
        _truth = _truth with { Past = _world.Directories.OnStarted(Position, _truth, incarnation.Incarnation, Durable.Losses) };
        _hasLostPower = _mayLackUnsynced = _mayBeTorn = _mayHaveDropped = false;
        WatchedLog watched = Watch(log, recovery, incarnation);
        Home.Reads.OnStarted(Position, mayForget: Faults.TakeWriteRejection() || !wasAsStopped || recovery.Storage.Recovery != RecoveryReason.None);
        _world.Passes.OnStarted(Position);
        _world.Dials.OnStarted(Position);
        _world.Levels.OnStarted(Id, incarnation.Incarnation, Release.Level);
        NodeStart start = recovery.Begin(Id, membership, OptionsOfRelease(), machine,
            incarnation.Stamp with { AuthenticationRule = _world.Administrators.RememberedBy(incarnation.Directory) }) with
        { Listed = _world.FileOf(this) };

        // The log of a cluster that was formed before the run lacks the entry from which the state machines would learn the members.
        if (start.Restore is null && !membership.IsInitial && membership.Level > FeatureLevel.First) (machine as IMachineSetHolder)?.Set.OnMembers(membership);
        _worker.Start(watched);
        var ports = new NodePorts(this, this, this, this, this)
        {
            DateMsAt = now => _world.WallClocks.DateMsAt(Position, _world.Queue.Now - ((Now - now) / Clock.NominalRate)),
            SubmitCheck = SubmitCheck,
            Batches = DatabaseThread,
            Clock = _applicationClock is { } clock ? clock.Read : null,
            CallWatcher = _applicationClock,
            Archive = !HasForeignDirectory ? _world.Archive?.Connect(this, Resources) : null,
        };
        Node = new Node(start, ports, _streams.Of(Concern.Node, Position, IncarnationNumber), Now);

        // The replay at startup is part of the node's downtime. Charged to the first pass, it could block the node until long after the faults have ended.
        _applicationClock?.TakeSlowTime();
        Pages?.HasStarted = true;
        WatchSaves(hasLostSnapshot: startupChecker?.Corruption.HasFlag(PastCorruption.Snapshot) == true
            && recovery.Storage is { Recovery: RecoveryReason.Damaged, MayBeFilled: false });
        if (Node.Archive is not null) _world.Archive!.Checker.OnStarted(this);
        var reads = new ReadIndexChecker(Node, () => Home.States.Last, IsStillCommitted);
        _behavior = new NodeBehaviorChecker(
            Node, start.Options, this, reads, last => _world.HasForged(Id, MessageKind.SnapshotChunk) || _world.CorruptedSnapshots.WasCorrupted(last), Now);
        _lateness = new LatenessChecker(Node, start.Options.Raft);
        _administration = new AdministrationChecker(
            Node, _plan.OptionsOf(Position).Raft, _world.Addresses.RoutesOf(Position), Now, () => _tenure is { HasStopped: false });
        _operations = new HostOperations(Node, () => Now);
        BeginPasses();
        _world.Transactions?.Start(this);
        _hasRun = true;
        _snapshots.Start(new SnapshotWork(files, _plan.Disk.SnapshotsRetained, Node.BeginRestore, _plan.Disk.Scrub, _world.Queue.Now));
        Home.Checker.Check(Position, Node);
        if (Node.AppliedIndex > 0 && !HasDiverged && !LacksData) CheckRestored();
        ScheduleWake();
    }

    /// <summary>
    /// Terminates the process now. A disk job that was in progress may have been performed to any extent. If the power fails too, unsynced data may be lost.
    /// </summary>
    public void Crash(Unsynced unsynced)
    {
        Pages?.FinishBackups();
        DiskFaultStep? failure = Faults.TakeFailure();
        Faults.Misdirected = null;
        _mayBeTorn |= unsynced == Unsynced.Shuffled || Durable.IsWriting;
        if (Node is not null) _worker.Crash(IncarnationNumber);
        _snapshots.Crash();
        Durability?.Crash(unsynced);

        // An embedded node can fail while its application keeps running.
        if (unsynced == Unsynced.Stays && _plan.Application.HostCallPercent > 0) _operations?.OnLoopEnded();
        _operations = null;
        if (Node is not null) _world.Wires.OnProcessEnded(this, unsynced == Unsynced.Stays);
        if (Node is not null && unsynced == Unsynced.Stays && _plan.Network.ResetsPeers) ResetPeerConnections();
        Node = null;
        _stop = null;
        HasLeftLoop = false;
        IncarnationNumber++;
        if (unsynced == Unsynced.Stays)
        {
            Disk.ProcessCrash();
            if (failure is null) return;
            if (failure.IsDropped) Disk.DropUnwritten();
            _mayHaveDropped |= _plan.Disk.Flush is not null;

            // The node cannot know whether the operating system has discarded anything.
            _hasLostPower |= _plan.Disk.Flush is not null;
            _mayLackUnsynced |= _plan.Disk.Flush is not null;
            return;
        }

        _machineRuns++;
        _world.Contents.Add(Quantity.PowerLosses);
        _machineNote.Remove();
        _hasLostPower = _plan.Disk.Flush is not null;
        DeterministicRandom random = _streams.Of(Concern.DiskAtCrash, Position, -IncarnationNumber);
        Disk.PowerLoss(ref random, unsynced switch
        {
            Unsynced.Lost => PowerLossPolicy.LoseEverything,
            Unsynced.Kept => PowerLossPolicy.KeepEverything,
            _ => PowerLossPolicy.Shuffle,
        });
        _mayLackUnsynced |= _hasLostPower && !IsLogUnchangedSinceCleanStop;
        _mayHaveDropped |= _mayLackUnsynced && unsynced != Unsynced.Kept;
    }

    /// <summary>
    /// Schedules a crash in the middle of a pass, after which the process stays down for <paramref name="down"/>. The crash happens at the given count of
    /// effects from now. An effect is one output of the node: a sent frame, a disk request or a response.
    /// </summary>
    public void CrashAtEffect(long count, TimeSpan down) => (_effectsUntilCrash, _downAfterEffect) = (count, down);

    /// <summary>Cancels all pending faults of the process.</summary>
    public void Disarm()
    {
        _effectsUntilCrash = long.MaxValue;
        _slowness = 1;
        Faults.Disarm();
        Durability?.Disarm();
        DatabaseThread?.HangsUntil = TimeSpan.Zero;
        Pages?.FinishBackups();
        Hang(DiskPart.Whole, TimeSpan.Zero);
        PausedUntil = BusyUntil = TimeSpan.Zero;
    }

    /// <summary>Makes the disk, or a part of it, hang until the given time.</summary>
    public void Hang(DiskPart part, TimeSpan until)
    {
        if (part != DiskPart.Snapshots) _worker.HangsUntil = until;
        if (part != DiskPart.Log) _snapshots.HangsUntil = until;
    }

    /// <summary>Returns how long the process stays down after a scheduled fault has just terminated it.</summary>
    public TimeSpan DownTime() => Faults.TakeFired()?.Down ?? _downAfterEffect;

    public void SlowDown(int factor, TimeSpan until) => (_slowness, _slowUntil) = (factor, until);

    /// <summary>Defers an event until the process or its disk resumes, at a time that is not known yet.</summary>
    public void Defer(in SimulationEvent happened) => _deferred.Add(happened);

    public List<SimulationEvent> TakeDeferred()
    {
        List<SimulationEvent> taken = _deferred;
        _deferred = [];
        return taken;
    }

    /// <summary>Appends commands that no client waits for to the log, if the node is the leader.</summary>
    public void Propose(int count)
    {
        _behavior!.Begin(Now);
        for (int i = 0; i < count; i++)
        {
            byte[] payload = Encoding.UTF8.GetBytes($"proposal {++_proposed} of {Id}");
            Running.SubmitCommand(NoClientToken, EntryKind.Command, payload, Now);
        }

        OnInput();
    }

    /// <summary>Writes a log and a hard state to the disk of a node that has never run.</summary>
    public void Preset(IReadOnlyList<long> terms, HardState hardState)
    {
        BeginIncarnation(Disk);
        using var log = new WriteAheadLog(Disk, LogOptions() with { AcknowledgesUnsynced = false });
        log.Open(_ => { });
        var batch = new PersistBatch { Ticket = 1, HardState = hardState };
        for (int i = 0; i < terms.Count; i++) batch.Add(new Entry(new LogPosition(terms[i], i + 1), EntryKind.Noop, default));
        log.Write(batch);
        log.Sync();
    }

    public void LimitFreeSpace(long freeSpace)
    {
        _hasBeenLowOnSpace = true;
        Disk.CapacityBytes = Math.Min(_plan.Disk.CapacityBytes, Disk.UsedBytes + freeSpace);
    }

    public void Diverge() => _store!.Diverge();

    public void OnFreeSpace(long freeBytes) => Running.OnRoom(freeBytes);

    public void SetStorageFull(bool isFull)
    {
        if (isFull && !Running.IsStorageFull) _world.Contents.Add(Quantity.FullDisks);
        _hasBeenLowOnSpace |= isFull;
        if (isFull) _behavior!.OnStorageFull();
        Running.IsStorageFull = isFull;
    }

    /// <summary>Reschedules the node's wake-up after its clock has jumped or changed its rate.</summary>
    public void OnClockChanged()
    {
        _wakeAt = TimeSpan.MaxValue;
        if (Node is not null) ScheduleWake();
    }

    private void CheckRestored()
    {
        ReadConsistencyChecker.OnRestored(Branch, Id, View());
        new QueryChecker(Branch, $"{Id}, after a snapshot,").CheckFullState(Root);
    }

    /// <summary>
    /// Returns whether an entry is still in the committed log. What this node has just committed may begin a new branch, so the checker is updated first.
    /// </summary>
    private bool IsStillCommitted(LogPosition entry)
    {
        Home.Checker.Check(Position, Running);
        return Home.States.Contains(entry);
    }

    private WriteAheadLogOptions LogOptions() => new()
    {
        SegmentBytes = _plan.Disk.SegmentBytes,
        SegmentBytesOnLowDisk = Durability is { DefersWrites: true } ? _plan.Disk.SegmentBytes / 4 : 0,
        ZeroAheadBytes = 4096,
        BlockBytes = 1024,
        RecycledSegmentsMax = _plan.Disk.RecycledSegmentsMax,
        ReadAheadBytes = _plan.Disk.ReadAheadBytes,
        KeptBytesMax = _plan.Disk.KeptBytesMax,
        MaxRepairBytes = _plan.Disk.MendBytesMax,
        AcknowledgesUnsynced = _plan.Disk.Flush is not null,
        BootId = _machineRuns,
        Owner = _truth.Identity,
        MachineNote = _machineNote,
    };

    private void SchedulePump()
    {
        if (_pumpScheduled) return;
        _pumpScheduled = true;
        if (IsSlow) SlowPasses++;
        TimeSpan time = IsSlow ? PassTime * _slowness : PassTime;
        _world.Queue.After(time, new SimulationEvent(EventKind.Pump, Position, IncarnationNumber));
    }

    private void ScheduleWake()
    {
        TimeSpan deadline = Running.NextDeadline;
        if (deadline <= Now)
        {
            SchedulePump();
            return;
        }

        TimeSpan at = Clock.ToTrue(deadline);
        if (at >= _wakeAt) return;
        _wakeAt = at;
        _world.Queue.At(at, new SimulationEvent(EventKind.Wake, Position, IncarnationNumber));
    }

    private InvalidOperationException IsDown() => new($"{Id} is down");

    private sealed class MachineNote : IMachineNote
    {
        public bool IsThere { get; private set; }

        public void Write() => IsThere = true;

        public void Remove() => IsThere = false;
    }
}
