using DEngine.Core.Archive;
using DEngine.Core.DiskSpace;
using DEngine.Core.Divergence;
using DEngine.Core.Leaders;
using DEngine.Core.Members;
using DEngine.Core.Memory;
using DEngine.Core.Nodes.Machines;
using DEngine.Core.Orders;
using DEngine.Core.Output;
using DEngine.Core.Pacing;
using DEngine.Core.Quotas;
using DEngine.Core.Raft;
using DEngine.Core.Reads;
using DEngine.Core.Recovery;
using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Access;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Services;
using DEngine.Core.StateMachine.Times;
using DEngine.Core.Writes;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Core.Nodes;

/// <summary>
/// One node of the cluster: the body of its event loop, which is the same with real sockets as in the simulator. A pass consists of any number of inputs
/// (<see cref="Deliver"/>, <c>Submit…</c>, <see cref="OnPersisted"/>, <see cref="Tick"/>) and one <see cref="Pump"/>. All of them run on one thread, and are
/// given the monotonic time as an argument. The node never blocks: a disk write is tracked by a ticket, and a response goes to a port.
/// <para>
/// The node connects its components, routes each input to the component that it concerns, and runs the pass. The components hold the state.
/// </para>
/// <para>
/// Marks such as (D7) in comments refer to the rules in docs/internals/invariants.md.
/// </para>
/// </summary>
internal sealed partial class Node
{
    /// <summary>
    /// The maximum number of terms by which a message may be ahead of this node. It corresponds to one election per second for a century, so no member lags
    /// further. Without this limit, a single message could push a cluster to the highest possible term (M2).
    /// </summary>
    private const long TermLeapMax = 1L << 32;

    /// <summary>
    /// The highest term of a cluster that a new data directory can join. Such a directory has no term to compare with, and the cluster may have accepted a
    /// large jump earlier. As many terms again remain above this limit.
    /// </summary>
    private const long JoinedTermMax = BodyReader.NumberMax / 2;

    /// <summary>
    /// The maximum by which an entry's time may be ahead of the cluster time that this node knows. No cluster is that much older than a node that joins it
    /// (M2).
    /// </summary>
    private static readonly TimeSpan TimeLeapMax = TimeSpan.FromDays(36_500);

    private readonly NodeOptions _options;
    private readonly NodePorts _ports;
    private readonly RaftNode _raft;
    private readonly Applier _applier;
    private readonly ServingCondition _condition;
    private readonly DigestComparison _digests;
    private readonly GapFiller _gaps;
    private readonly Persister _persister;
    private readonly MessageSender _sender;
    private readonly MessageDecoder _decoder = new();
    private readonly Reader _reader;

    // The write path.
    private readonly OwnSession _ownSession;
    private readonly Forwarder _forwarder;
    private readonly Proposer _proposer;
    private readonly ProposedWrites _proposed;
    private readonly PendingWriteTracker _pendingWrites;
    private readonly WriteResponder _responder;
    private readonly RejectionCounter _rejections;
    private readonly CommandChecks _jsonChecks;
    private readonly DiskCheck _diskCheck;
    private readonly MemoryCheck _memoryCheck;
    private readonly QuorumCheck _quorum;
    private readonly QuotaCheck _quotas;

    // Membership.
    private readonly AddressBook _addresses;
    private readonly AdminRequestServer _adminServer;
    private readonly AdminRequestAuthorizer _adminAuthorizer;
    private readonly AdminRequestClient _adminClient;
    private readonly LearnerPromotion _promotion;
    private readonly EmptyMemberReplacer _emptyMembers;

    // The disk.
    private readonly SaveScheduler _saves;
    private readonly InstallScheduler? _installs;
    private readonly FreeSpace _freeSpace;
    private readonly FullDisks _fullDisks;

    // The key-value store and its pages, if the node has them.
    private readonly StoreMaintenance? _storeMaintenance;
    private readonly StoreMemoryTrimmer? _memoryTrimmer;
    private readonly ValueRepairSource? _repairSource;
    private readonly PageManager? _pages;
    private readonly OfferScheduler? _offers;

    // The application's state machines.
    private readonly MachineTimer _timer;
    private readonly IMachineSetHolder? _machineHolder;
    private readonly ServiceScheduler? _services;

    /// <summary>The time of the latest input.</summary>
    private TimeSpan _now;
    private Membership? _reportedMembers;

    /// <param name="start">What the node starts from.</param>
    /// <param name="ports">The node's interfaces to the outside world.</param>
    /// <param name="random">The node's random number generator. Nothing else may use it.</param>
    /// <param name="now">The monotonic time at startup.</param>
    public Node(in NodeStart start, in NodePorts ports, DeterministicRandom random, TimeSpan now)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(start.Options.DigestInterval, TimeSpan.Zero);
        (_options, _ports, _now) = (start.Options, ports, now);
        (ulong firstWriteId, ulong firstReadId, ulong firstAdminRequestId, ulong sessionSeed) =
            (random.NextUInt64(), random.NextUInt64(), random.NextUInt64(), random.NextUInt64());
        _timer = new MachineTimer(_options, ports.Clock, ports.CallWatcher);
        _machineHolder = start.StateMachine as IMachineSetHolder;
        _machineHolder?.Set.Node = start.Id;
        _machineHolder?.Set.Images = new(start.ImageFiles, _options.Limits);
        if (ports.Batches is { } batches) _machineHolder?.Set.UseThreads(batches, capturePatience: _timer.Slice);
        _applier = new Applier(start.StateMachine, start.Options.Sessions, start.Options.DigestSpacing);
        if (start.Restore is { } restore) _applier.Restore(restore, start.Snapshot.Last);
        SnapshotPolicy snapshots = _options.Memory?.Heap is null ? _options.Snapshots : _options.Snapshots with
        {
            ShrinkLog = bytes => Memory?.Shrink(bytes) ?? bytes,
        };
        _raft = new RaftNode(
            start.Id, start.Restore?.Membership ?? start.Membership, _options.Raft with { Limits = _options.Limits }, start.HardState, start.Log, random, now,
            start.Snapshot, snapshots, start.Recovery, start.Directory, start.Listed ?? start.Membership, start.Committed)
        {
            DateMsAt = ports.DateMsAt,
            BacklogFiles = (IStoreHolder.StoreIn(start.StateMachine) as IPagedStore)?.Backlog,
            RestoredBranch = start.Restore?.Sessions.Branch ?? 0,
        };
        _raft.OnStateOpened(isCheckpoint: start.Restore?.IsCheckpoint ?? false, _applier.LacksData);
        _raft.OnStateRestored(_applier.Applied, _applier.Time, _applier.Date, now);
        _addresses = new AddressBook(_raft, ports.Network, nonMemberRetention: _options.Raft.ElectionTimeoutMax * 10);
        _addresses.Refresh(now);
        _sender = new MessageSender(_raft, ports.Network, _addresses);
        _persister = new Persister(_raft, ports.Persistence, _sender);
        Gate = new ReadGate(ports.Permit ?? new PlainPermit());
        _digests = new DigestComparison(_raft, _applier, _sender, ports.Observer, Gate, _options);
        _condition = new ServingCondition(_raft, _applier, _digests);
        _gaps = new GapFiller(_raft, _sender, start, now);
        _reader = new Reader(_raft, _applier, _condition, _sender, ports.Replies, _options, firstReadId);
        _pendingWrites = new PendingWriteTracker(_options);

        LeaderServices = new LeaderServices(_raft, barredTime: _options.Raft.ElectionTimeoutMax);
        _promotion = new LearnerPromotion(_raft, _options.Raft);
        _emptyMembers = new EmptyMemberReplacer(_raft, _options.Raft, ports.Network);
        Lag = new LagTracker(_raft);

        if (_machineHolder is not null) Machines = new MachineManager(_machineHolder.Set, _raft, _sender, ports, _options, SubmitControl);
        if (Machines is not null) _services = new ServiceScheduler(Machines, _raft, _timer, _options.Limits);

        // Pinned slabs are freed only by a full collection, so a node that runs only the key-value store keeps its smaller heap.
        _raft.Log.Slabs.IsPinned = _decoder.Slabs.IsPinned = !_applier.HasStore || Machines is { Set.LocalMachines.Count: > 0 };
        Memory = new MemoryBudgetCheck(_raft, () => Store, _pendingWrites, _options, _sender);
        _fullDisks = new FullDisks(_raft, ports.Network, _sender, _options.Raft.ElectionTimeoutMin);
        _raft.HealthOfPeer = peer => new PeerHealth(!_ports.Network.IsConnected(peer), _fullDisks.IsFull(peer), Machines?.CountUnavailableOn(peer) ?? 0);

        Preference = new LeaderPreference(_raft, LeaderServices, _options) { Digests = _digests };
        _adminServer = new AdminRequestServer(_raft, _addresses, LeaderServices, _sender, firstAdminRequestId) { OnDone = Preference.OnAdminRequestDone };
        _adminAuthorizer = new AdminRequestAuthorizer(_raft, _applier, _adminServer);
        _adminClient = new AdminRequestClient(_raft, _options.Raft, _addresses, _adminAuthorizer.Serve, _sender, firstAdminRequestId)
        {
            JoinsByItself = _options.JoinsByItself,
        };

        if (IStoreHolder.StoreIn(start.StateMachine) is { } store) _storeMaintenance = new StoreMaintenance(store, _raft, _options.Store);
        _storeMaintenance?.OnRestored(start.Restore?.Ages ?? default, _applier.Time);
        if (_storeMaintenance is not null) _repairSource = new ValueRepairSource(_storeMaintenance.Store, ports.Snapshots, _sender);
        if (_storeMaintenance is not null) _memoryTrimmer = new StoreMemoryTrimmer(_storeMaintenance.Store, Memory);
        if (_storeMaintenance?.Store is IPagedStore paged) _pages = new PageManager(paged, _raft, _applier, ports, _sender, _options.Raft);
        _freeSpace = new FreeSpace(_raft, _applier, _options, _fullDisks, _storeMaintenance, _pages)
        {
            HasDeferredWrites = Machines?.HasDeferredWrites == true,
        };
        if (_pages is not null)
        {
            var offerSpace = new OfferSpace(_freeSpace, Machines, ports.Observer, _options.Snapshots.RetryInterval, _options.Limits);
            _offers = new OfferScheduler(_raft, _applier, _pages, offerSpace, _timer, _options.Snapshots.Patience);
        }

        _saves = new SaveScheduler(_raft, _applier, _options, _freeSpace, ports.Snapshots, _timer)
        {
            Store = _storeMaintenance,
            Pages = _pages,
            Machines = Machines,
        };
        if (_storeMaintenance is not null) _installs = new InstallScheduler(_raft, _applier, _storeMaintenance.Store, Memory, _saves, ports.Snapshots);
        if (ports.Archive is { } archive)
        {
            var writer = new ArchiveWriter(_raft, _applier, archive, _options.Archive)
            {
                Store = _storeMaintenance?.Store,
                Runs = new RunSchedule(_raft, _applier, _options.Archive, _options.DigestSpacing),
                Fulls = new FullBackupSchedule(_raft, _applier, Machines, _options.Archive),
                Capture = Capture,
            };
            Archive = new ArchiveManager(_raft, writer, _sender, _options.Archive, _options.Snapshots, now);
        }

        Authentication = new AuthenticationTracker(_raft, _applier);
        CredentialSharing = new CredentialSharing(_raft, _applier.Access, _sender, ports.Network);

        var copies = new ForwardedCopies();
        var backlog = new LeaderBacklog(_raft, _applier, _pendingWrites, _options);
        var values = new ValueCheck(_raft, _applier, _condition, _pendingWrites, _storeMaintenance, _pages);
        _rejections = new RejectionCounter(_pendingWrites, ports.Observer, _options.Raft.ElectionTimeoutMin);
        _ownSession = new OwnSession(_raft, _condition, Access, _timer, ports.Replies, _rejections, Submit, _machineHolder?.Set, _options, sessionSeed);
        _responder = new WriteResponder(_raft, ports.Replies, _sender, _ownSession, _rejections);
        _forwarder = new Forwarder(_raft, _condition, _pendingWrites, _responder, _sender, ports.Network, _options.ForwardTimeout, firstWriteId);
        _proposed = new ProposedWrites(_raft, _condition, Access, _pendingWrites, _responder, copies);
        _proposer = new Proposer(_raft, _condition, _pendingWrites, _responder, _proposed, copies, _options)
        {
            Checks =
            [
                values,
                new SessionCheck(Access),
                _diskCheck = new DiskCheck(_raft, _freeSpace, _fullDisks, _pendingWrites, hasStore: _storeMaintenance is not null, Machines),
                new MachineCheck(Id, _applier, _timer, backlog, Machines),
                _quorum = new QuorumCheck(_raft, ports.Network),
                _memoryCheck = new MemoryCheck(_applier, Memory, _saves, _freeSpace, _storeMaintenance),
                _quotas = new QuotaCheck(_raft, _applier, Memory, _storeMaintenance),
            ],
            Values = values,
            JsonChecks = _jsonChecks = new CommandChecks(_machineHolder, ports.SubmitCheck, patience: _options.Raft.HeartbeatInterval),
            Timer = _timer,
            Store = _storeMaintenance,
        };

        Machines?.OnStarting();

        // The node may have exposed these entries to readers before it restarted, so it applies them before it serves anything (R8).
        while (HasEntriesToApply)
        {
            start.OnApplying?.Invoke(AppliedIndex - start.Snapshot.Last.Index, _raft.CommitIndex - start.Snapshot.Last.Index);
            ApplyCommitted(isStarting: true);
        }

        Machines?.OnStartupApplied();
        Authentication.Tick(mayPropose: false, now);
        if (!_condition.MayShow) Gate.Hide();
    }

    public NodeId Id => _raft.Id;

    /// <summary>The Raft state, for inspection only. All inputs must go through the node.</summary>
    public RaftNode Raft => _raft;

    /// <summary>Tells callers' threads what they may read without asking the event loop.</summary>
    public ReadGate Gate { get; }

    /// <summary>The highest index that has been applied and published. Reads see at least this index.</summary>
    public long AppliedIndex => _applier.AppliedIndex;

    /// <summary>The component that manages the archive, or null if the node has no archive.</summary>
    internal ArchiveManager? Archive { get; }

    internal LagTracker Lag { get; }

    internal LeaderServices LeaderServices { get; }

    internal LeaderPreference Preference { get; }

    /// <summary>Measures commit latency. The event loop updates it, because only the loop knows when a pass begins and ends.</summary>
    internal CommitTimer Commits { get; } = new();

    /// <summary>The number of open client sessions, as of the applied index.</summary>
    public int Sessions => _applier.SessionCount;

    /// <summary>The applied index at the end of the last pass. Everything that it depends on has been submitted.</summary>
    public long SettledIndex { get; private set; }

    /// <summary>
    /// Computes a digest of everything that has been applied, including sessions. It is equal on all nodes that have applied up to the same index. It traverses
    /// the whole state.
    /// </summary>
    /// <remarks>This method is for tests and the simulator. Nodes compare <see cref="Digest"/> instead.</remarks>
    public ulong ComputeDigest() => _applier.ComputeDigest();

    /// <summary>
    /// Returns the cluster time at a monotonic instant, which is never earlier than the time of an applied entry, and the date that the applied entries have
    /// recorded.
    /// </summary>
    internal (TimeSpan Time, RecordedDate? Date) TimesAt(TimeSpan now) =>
        (new TimeSpan(Math.Max(_raft.ClusterTimeAt(now).Ticks, _applier.Time.Ticks)), _applier.Date);

    /// <summary>
    /// Whether the disk is full. The owner of the disk sets it. While it is set, a leader rejects new data (StorageFull), and everything else continues.
    /// </summary>
    public bool IsStorageFull
    {
        get => _freeSpace.IsLogFull;
        set
        {
            _freeSpace.IsLogFull = value;
            _raft.OnResources(_raft.Resources with { IsStorageFull = value }, _now);
        }
    }

    /// <summary>See <see cref="BeginStopping"/>.</summary>
    internal bool IsStopping => _condition.IsStopping;

    /// <summary>The number of proposed or forwarded commands that are pending. It never exceeds its limit (S3).</summary>
    public int PendingWrites => _pendingWrites.Count;

    /// <summary>The number of operations that have not been handed to the node's own session yet.</summary>
    internal int WaitingOperations => _ownSession.WaitingCount;

    /// <summary>The total size of the pending commands, in bytes. It exceeds its limit only if a single command is pending (S3).</summary>
    public long PendingWriteBytes => _pendingWrites.Bytes;

    /// <summary>The number of command attempts that this node has rejected since startup.</summary>
    public long RefusedWrites => _rejections.Total;

    /// <summary>Whether this node and the voters that it has a connection to are a majority.</summary>
    public bool IsConnectedToQuorum => _quorum.IsConnected;

    /// <summary>The number of pending reads. It never exceeds its limit (S3).</summary>
    public int PendingReads => _reader.Count;

    /// <summary>The running digest of everything that has been applied. See <see cref="Applier.Digest"/>.</summary>
    public ulong Digest => _applier.Digest;

    /// <summary>The highest index at which a majority of the voters is known to have this node's digest, or 0 if there is none yet.</summary>
    public long ConfirmedDigestIndex => _digests.ConfirmedIndex;

    /// <summary>
    /// The index of an unresolved digest mismatch, or 0 if there is none. At this index, this node is known to differ from another, and no majority has decided
    /// which is correct. While it is not 0, requests are rejected as if there were no leader.
    /// </summary>
    public long DoubtIndex => _digests.MismatchIndex;

    /// <summary>Whether the log has a gap that may be repaired from peers' copies.</summary>
    public bool IsFilling => _gaps.IsFilling;

    /// <summary>The index of the last readable entry after a gap in the log, or 0 if there is none.</summary>
    public long ReadableIndex => _gaps.ReadableIndex;

    /// <inheritdoc cref="Persister.HeldCount"/>
    internal int HeldPromises => _persister.HeldCount;

    internal AccessControl Access => _applier.Access;

    internal AuthenticationTracker Authentication { get; }

    internal CredentialSharing CredentialSharing { get; }

    internal MemoryBudgetCheck Memory { get; }

    internal TimelineRecorder Times => _applier.Times;

    /// <inheritdoc cref="Applier.Jumps"/>
    internal RevisionJumps Jumps => _applier.Jumps;

    /// <inheritdoc cref="MemoryCheck.IsBlockedByHistory"/>
    internal bool IsBlockedByHistory => _memoryCheck.IsBlockedByHistory;

    /// <summary>The manager of the application's state machines, or null if the node's state machine is not a <see cref="StateMachineSet"/>.</summary>
    internal MachineManager? Machines { get; }

    /// <summary>The store's engine, for its statistics, or null if the node has no key-value store.</summary>
    internal StoreEngine? Store => _storeMaintenance?.Engine;

    /// <summary>The paged store, for its statistics, or null if the store has no pages.</summary>
    internal IPagedStore? Pages => _pages?.Store;

    /// <summary>The budget for read views, or null if the node has no key-value store.</summary>
    internal ViewBudget? ViewBudget => _memoryTrimmer?.ViewBudget;

    /// <summary>Whether the next entry cannot be applied until values have been read from pages, or a released store has been replaced.</summary>
    internal bool WaitsForValues => _pages is { IsWaiting: true } || IsStoreReleased;

    /// <summary>
    /// Whether new keys are rejected because of a disk, the memory budget or the quota. The budget counts as exhausted from 99%, because data never uses all of
    /// it: the write that would cross the limit is rejected.
    /// </summary>
    internal bool RejectsKeys => DiskPressure != DiskPressure.None || Store is { IsAtQuota: true }
        || (Memory.RejectionThresholdBytes is > 0 and var limit && Memory.DataBytes >= limit - (limit / 100));

    /// <summary>Whether the store or one of the application's state machines rejects new data.</summary>
    internal bool RejectsGrowth => RejectsKeys || Machines is { RejectsGrowth: true };

    /// <summary>Whether the node has a key, an application's state, or an unapplied command that may create either.</summary>
    private bool HoldsData
    {
        get
        {
            bool hasOwnState = AppliedIndex > 0 && (Store is null || _machineHolder is { Set.LocalMachines.Count: > 0 });
            if (Store?.Keys.Live.Count > 0 || IsStoreReleased || hasOwnState) return true;
            for (long index = AppliedIndex + 1; index <= _raft.Log.LastIndex; index++)
            {
                if (_raft.Log[index].Kind == EntryKind.Command) return true;
            }

            return false;
        }
    }

    /// <summary>
    /// Submits one attempt at a command, from a client that has its own session. It gets exactly one response, through
    /// <see cref="IReplySink.OnCommandResult"/>, possibly before this method returns.
    /// </summary>
    /// <param name="token">A value that is passed back with the response.</param>
    /// <param name="kind"><see cref="EntryKind.Command"/> or <see cref="EntryKind.RegisterSession"/>.</param>
    /// <param name="payload">The payload of the entry. The node keeps it, so it must not be modified afterwards.</param>
    /// <param name="now">The time of arrival.</param>
    public void SubmitCommand(ulong token, EntryKind kind, ReadOnlyMemory<byte> payload, TimeSpan now)
    {
        Write write = Unwrap(ReplyTarget.Sink(token), kind, payload, _raft.Term, _now = now);
        if (_options.Requests?.RejectionOfTransaction(write.Command, Store?.Parser) is { } error) _responder.RejectWithoutCounting(write.Target, error, now);
        else Route(write, now);
    }

    /// <summary>
    /// Submits a command through the node's own session, which retries it across leader changes and applies it only once. It gets exactly one response, through
    /// <see cref="IReplySink.OnOperationResult"/>, no later than the deadline.
    /// </summary>
    /// <param name="token">A value that is passed back with the response.</param>
    /// <param name="command">The command for the state machine. The node takes ownership of it.</param>
    /// <param name="deadline">When to give up.</param>
    /// <param name="now">The time of arrival.</param>
    public void SubmitOperation(ulong token, CommandBuffer command, TimeSpan deadline, TimeSpan now) => SubmitFenced(token, command, deadline, fence: 0, now);

    /// <summary>
    /// Submits an operation with a fence. Unless the fence is 0, the command is proposed only while this node is the leader in that term, and is never
    /// forwarded.
    /// </summary>
    internal void SubmitFenced(ulong token, CommandBuffer command, TimeSpan deadline, long fence, TimeSpan now) =>
        _ownSession.Submit(token, command, deadline, fence, _now = now);

    /// <summary>
    /// Cancels a pending operation whose caller is no longer waiting. The operation gets its response in this pass, as if its deadline had expired.
    /// </summary>
    public void CancelOperation(ulong token) => _ownSession.Cancel(token);

    /// <summary>
    /// Asks when a read may be served. The request gets exactly one response, through <see cref="IReplySink.OnReadResult"/>, in the next <see cref="Pump"/> or
    /// later.
    /// </summary>
    public void SubmitRead(ulong token, ReadConsistency consistency) => _reader.Submit(token, consistency);

    /// <summary>Sends an admin request to the leader. The request has a result no later than one election timeout after its deadline.</summary>
    public PendingAdminRequest SubmitOrder(AdminRequest order, TimeSpan deadline) =>
        SubmitOrder(order, deadline, Access.Published.IsEnabled ? CallerMark.Trusted : default);

    /// <summary>Sends an admin request to the leader on behalf of a remote caller.</summary>
    internal PendingAdminRequest SubmitOrder(AdminRequest adminRequest, TimeSpan deadline, CallerMark caller) =>
        _adminClient.Add(new PendingAdminRequest(adminRequest, deadline) { Caller = caller });

    /// <summary>
    /// Hands leadership to any voter because this node's host is shutting down. Unlike an operator's transfer, it does not suspend the preference. The shutdown
    /// can take long, and leadership must not return meanwhile.
    /// </summary>
    internal PendingAdminRequest StepDownBeforeStop(TimeSpan deadline)
    {
        _digests.WithholdsReports = _options.PreferredLeaders.Contains(Id);
        PendingAdminRequest adminRequest = SubmitOrder(AdminRequest.StepDown(Id), deadline);
        adminRequest.IsLocal = true;
        return adminRequest;
    }

    /// <summary>Handles the completion of a job that was passed to <see cref="NodePorts.SubmitCheck"/>.</summary>
    internal void OnChecked(CheckJob job) => _jsonChecks.OnDone(job);

    /// <summary>Returns whether this node has already applied a command, either in its session or under its idempotency key.</summary>
    /// <param name="payload">The command, preceded by its session header. The header is zero if the command has no session yet.</param>
    /// <param name="user">The user who sends the command.</param>
    internal bool IsRetry(ReadOnlySpan<byte> payload, string user) =>
        SessionEnvelope.TryRead(payload, out SessionEnvelope envelope)
        && (_applier.HasApplied(envelope) || Machines?.Remembers(ClassifiedCommand.Of(envelope.Command), user) == true);

    /// <summary>Returns the time and date that state machines would see for an entry that is proposed at a given instant.</summary>
    internal ServiceTime ServiceTimeAt(TimeSpan now) => TimesAt(now) is var (time, date) ? new(time, date?.DateMsAt(time) ?? 0) : default;

    /// <summary>Returns whether memory and disk space allow history to keep a deletion, so that it can be reverted.</summary>
    internal bool HistoryCanHold(PlannedDeletion deletion) => Memory.HistoryCanHold(deletion) && !_freeSpace.LacksSpaceForHistory(deletion.HistoryBytes);

    /// <summary>
    /// Gets the digest that a voter last reported to this leader. Returns false if the voter has reported nothing in this term, or if this node is not the
    /// leader.
    /// </summary>
    public bool TryGetReportedDigest(NodeId peer, out long index, out ulong digest) => _digests.TryGetReported(peer, out index, out digest);

    /// <summary>Gets this node's digest at an index. Returns false if the digest has been forgotten, or the index has not been applied yet.</summary>
    internal bool TryGetDigest(long index, out ulong digest) => _applier.TryGetDigest(index, out digest);

    /// <summary>Handles a peer's handshake, or its response to this node's handshake. Either side may have rejected the other.</summary>
    /// <param name="from">The peer.</param>
    /// <param name="sender">What the peer reports about its data directory.</param>
    /// <param name="now">The time of arrival.</param>
    public void OnGreeting(NodeId from, in DirectoryStamp sender, TimeSpan now)
    {
        _raft.OnGreeting(from, sender, _now = now);
        Authentication.OnHandshake(sender);
        CredentialSharing.OnHandshake(from);
    }

    /// <inheritdoc cref="RaftNode.Suspect"/>
    internal void Suspect(NodeId peer, TimeSpan now) => _raft.Suspect(peer, _now = now);

    /// <summary>Handles a complete frame from a peer whose handshake was accepted.</summary>
    /// <param name="from">The peer.</param>
    /// <param name="sender">
    /// What the peer reported about its data directory when it sent the frame, or when it opened the connection that carried the frame.
    /// </param>
    /// <param name="frame">The frame, whose length and checksum have been verified. It is valid only during the call.</param>
    /// <param name="now">The time of arrival.</param>
    /// <param name="answering">
    /// The incarnation of the peer that currently responds at the peer's known address, regardless of where the frame came from, or none if nothing responds
    /// there.
    /// </param>
    public void Deliver(NodeId from, in DirectoryStamp sender, ReadOnlySpan<byte> frame, TimeSpan now, Incarnation answering = default)
    {
        _now = now;
        if (!_raft.Admits(from, sender, answering, FrameFormat.KindOf(frame), now))
        {
            if (FrameFormat.KindOf(frame) is MessageKind.HeartbeatResponse or MessageKind.StaleTerm)
                _emptyMembers.OnRejectedResponse(from, sender, answering, now);
            return;
        }

        bool mayJoin = sender.History.IsFormed && !_raft.History.IsFormed;
        _decoder.TimeMax = _raft.ClusterTime + TimeLeapMax;
        _decoder.TermMax = mayJoin ? JoinedTermMax : _raft.Term + TermLeapMax;
        var handler = new PeerHandler(this, from, now);
        DecodeError error = _decoder.DecodePeerMessage(frame, ref handler);
        if (error != DecodeError.None) _ports.Observer.OnEvent(new UndecodableFrame(from, error));
    }

    /// <summary>Reports that every disk write up to and including a ticket is durable.</summary>
    public void OnPersisted(long ticket, TimeSpan now) => _raft.OnPersisted(ticket, _now = now);

    /// <summary>
    /// Starts transferring leadership to <paramref name="target"/>, or to the best voter if no target is given. Returns false if that is not possible.
    /// </summary>
    public bool TransferLeadership(NodeId target, TimeSpan now) => _raft.TransferLeadership(target, now);

    /// <summary>Proposes a membership change. See <see cref="RaftNode.ChangeMembership"/>.</summary>
    public MembershipStatus ChangeMembership(ReadOnlySpan<MembershipChange> changes, TimeSpan now) => _raft.ChangeMembership(changes, now);

    /// <summary>Takes the next step of a member's replacement, if that is possible now. Call it repeatedly until the replacement is done or rejected.</summary>
    public ReplacementStep Advance(Replacement replacement, TimeSpan now)
    {
        ArgumentNullException.ThrowIfNull(replacement);
        return replacement.Advance(_raft, now);
    }

    /// <summary>
    /// Records that an operator accepts the possible loss of acknowledged writes. See <see cref="RaftNode.AcceptLoss(TimeSpan, ReadOnlySpan{NodeId})"/>.
    /// </summary>
    public LossDecision AcceptLoss(TimeSpan now, params ReadOnlySpan<NodeId> givenUp) => _gaps.AcceptLoss(givenUp, now);

    /// <summary>Returns what <see cref="AcceptLoss"/> would return now, and what would be lost.</summary>
    internal (LossDecision Answer, LossCost Cost) PreviewLoss(ReadOnlySpan<NodeId> givenUp) => _gaps.PreviewLoss(givenUp, HoldsData);

    /// <summary>
    /// Starts rejecting new work, and responds to pending requests. The protocol keeps running, so that a leadership transfer can finish. This cannot be
    /// undone.
    /// </summary>
    public void BeginStopping(TimeSpan now)
    {
        _condition.BeginStopping();
        _ownSession.Stop(_now = now);
    }

    private Write Unwrap(ReplyTarget target, EntryKind kind, ReadOnlyMemory<byte> payload, long term, TimeSpan now)
    {
        var command = new UnwrappedCommand(kind, payload);
        return new Write(target, command, _timer.CostOf(command.Classified), term, now);
    }

    private void Submit(ReplyTarget target, EntryKind kind, ReadOnlyMemory<byte> payload, TimeSpan now) =>
        Route(Unwrap(target, kind, payload, _raft.Term, now), now);

    private void Route(in Write write, TimeSpan now)
    {
        if (_raft.IsLeader) _proposer.Submit(write, now);
        else _forwarder.Forward(write, now);
    }

    /// <summary>Submits a control command. It needs no session, because applying a control command a second time changes nothing.</summary>
    private void SubmitControl(byte[] command)
    {
        if (_condition.Serves) Submit(ReplyTarget.Nobody, EntryKind.Command, CommandBuffer.Copy(command).Fill(0, 0, 0), _now);
    }
}
