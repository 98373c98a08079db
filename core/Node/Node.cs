using System.ComponentModel;
using DEngine.Core.Archive;
using DEngine.Core.DiskSpace;
using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Memory;
using DEngine.Core.Nodes.Machines;
using DEngine.Core.Orders;
using DEngine.Core.Output;
using DEngine.Core.Pacing;
using DEngine.Core.Persistence;
using DEngine.Core.Quotas;
using DEngine.Core.Raft;
using DEngine.Core.Reads;
using DEngine.Core.Recovery;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Core.Nodes;

/// <summary>
/// One node of the cluster: the body of its event loop, the same under sockets and under the simulator. A pass is any number of inputs
/// (<see cref="Deliver"/>, <c>Submit…</c>, <see cref="OnPersisted"/>, <see cref="Tick"/>) and one <see cref="Pump"/>, all on one thread, all with the
/// monotonic instant handed in. Never waits: a disk write is a ticket, an answer is a call of a port.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class Node
{
    /// <summary>
    /// No member is further behind than so many terms: that is an election a second for a century. One word could else take a cluster to where terms end (M2).
    /// </summary>
    private const long TermLeapMax = 1L << 32;

    /// <summary>
    /// How late a cluster may be for a new directory to join it: that one has no term to compare with, and the cluster may have believed a leap before. As many
    /// terms are left behind it.
    /// </summary>
    private const long JoinedTermMax = BodyReader.NumberMax / 2;

    /// <summary>No cluster is that much older than a node that joins it; nor is any entry that much later than what is known here (M2).</summary>
    private static readonly TimeSpan TimeLeapMax = TimeSpan.FromDays(36_500);

    private readonly NodeOptions _options;
    private readonly RaftNode _raft;
    private readonly Applier _applier;
    private readonly NodePorts _ports;
    private readonly MessageSender _sender;
    private readonly MessageDecoder _decoder = new();
    private readonly SessionClient _ownSession;
    private readonly AddressBook _addresses;
    private readonly OrderServer _orderServer;
    private readonly OrderClient _orderClient;
    private readonly LearnerPromotion _promotion;
    private readonly EmptyMembers _emptyMembers;

    /// <summary>What the node may have shown before its start. A damaged page can keep the start from getting there.</summary>
    private readonly long _shownIndex;
    private bool _stopping;
    private TimeSpan _now;

    /// <param name="start">What the node starts from.</param>
    /// <param name="ports">The world outside.</param>
    /// <param name="random">The node's stream; nothing else may draw from it.</param>
    /// <param name="now">The monotonic instant of the start.</param>
    public Node(in NodeStart start, in NodePorts ports, DeterministicRandom random, TimeSpan now)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(start.Options.DigestInterval, TimeSpan.Zero);
        _options = start.Options;
        _ports = ports;
        _waitingForLeader = new WaitingTable<Forwarded>(random.NextUInt64());
        _remoteReads = new WaitingTable<ReadBatch>(random.NextUInt64());
        ulong firstOrderId = random.NextUInt64();
        _ownSession = new SessionClient(start.Options.OwnSession, new OwnSessionPort(this), random.NextUInt64()) { IsFenceOpen = LeadsIn };
        _timer = new MachineTimer(_options, ports.Clock, ports.CallWatcher);
        _machineHolder = start.StateMachine as IMachineSetHolder;
        _machineHolder?.Set.Node = start.Id;
        _checks = new CommandChecks(_machineHolder, ports.SubmitCheck, patience: _options.Raft.HeartbeatInterval);
        _applier = new Applier(start.StateMachine, start.Options.Sessions, start.Options.DigestSpacing);
        if (start.Restore is { } restore) _applier.Restore(restore, start.Snapshot.Last);
        _raft = new RaftNode(
            start.Id, start.Restore?.Membership ?? start.Membership, _options.Raft with { Limits = _options.Limits }, start.HardState, start.Log, random, now,
            start.Snapshot, start.Options.Snapshots, start.Recovery, start.Directory, start.Listed ?? start.Membership, start.Committed)
        { DateMsAt = ports.DateMsAt };
        _backlog = new OperationBacklog(_raft, _ownSession, _options, _timer.Slice, RefuseOperation);
        _raft.LacksData |= _applier.LacksData;
        _raft.OnStateRestored(_applier.Applied, _applier.Time, _applier.Date, now);
        _addresses = new AddressBook(_raft, ports.Network, guestTime: _options.Raft.ElectionTimeoutMax * 10);
        _addresses.Refresh(now);
        _sender = new MessageSender(_raft, ports.Network, _addresses);
        _orderServer = new OrderServer(_raft, _addresses, _sender, firstOrderId);
        _orderClient = new OrderClient(_raft, _options.Raft, _addresses, ServeOrder, _sender, firstOrderId);
        _promotion = new LearnerPromotion(_raft, _options.Raft);
        _emptyMembers = new EmptyMembers(_raft, _options.Raft, ports.Network);
        Lag = new LagTracker(_raft);
        if (_machineHolder is not null) Machines = new MachineKeeper(_machineHolder.Set, _raft, _sender, ports, _options, SubmitControl);
        if (Machines is not null) _services = new ServiceKeeper(Machines, _raft, _timer, _options.Limits);
        Memory = new MemoryKeeper(_raft, () => Store, _options, _sender);
        _quotas = new QuotaKeeper(_raft, _applier, Memory);
        _fullDisks = new FullDisks(_raft, ports.Network, _sender, _options.Raft.ElectionTimeoutMin);
        if (IStoreHolder.StoreIn(start.StateMachine) is { } store) _storeKeeper = new StoreKeeper(store, _raft, _options.Store);
        _storeKeeper?.OnRestored(start.Restore?.Ages ?? default, _applier.Time);
        if (_storeKeeper is not null) _donor = new ValueDonor(_storeKeeper.Store, ports.Snapshots, _sender);
        if (_storeKeeper is not null) _upkeep = new StoreUpkeep(_storeKeeper.Store, _options.Memory);
        if (_storeKeeper?.Store is IPagedStore paged)
        {
            _pages = new PageKeeper(paged, _raft, _applier, ports, _sender, _options.Raft);
            _offers = new OfferScheduler(_raft, _applier, _pages, _timer, _options.Snapshots.Patience);
            _raft.Backlog.Files = paged.Backlog;
        }

        _raft.HasCheckpoint = start.Restore?.IsCheckpoint ?? false;
        _freeSpace = new FreeSpace(_raft, _applier, _options, _fullDisks, _storeKeeper?.Store, _pages);
        _saves = new SaveScheduler(_raft, _applier, _options, _freeSpace, ports.Snapshots, _timer)
        {
            Store = _storeKeeper,
            Pages = _pages,
            Machines = Machines,
        };
        if (ports.Archive is { } archive)
        {
            var writer = new ArchiveWriter(_raft, _applier, archive, _options.Archive)
            {
                Store = _storeKeeper?.Store,
                Runs = new RunSchedule(_raft, _applier, _options.Archive, _options.DigestSpacing),
                Fulls = new FullSchedule(_raft, _applier, Machines, _options.Archive),
                Capture = Capture,
            };
            Archive = new ArchiveKeeper(_raft, writer, _sender, _options.Archive, _options.Snapshots, now);
        }

        Logins = new LoginKeeper(_raft, _applier);
        SharedLogins = new LoginSharing(_raft, _applier.Access, _sender, ports.Network);
        Gate = new ReadGate(ports.Permit ?? new PlainPermit());
        if (_raft.IsRecovering) _pieces = [.. (start.Pieces ?? []).Select(piece => new LogPiece(piece))];
        _mayBeFilled = start.MayBeFilled;
        _now = now;
        BeginFilling();
        _nextFillAt = now;

        // Before anything is served: the node had shown it (R8).
        _shownIndex = _raft.CommitIndex;
        while (HasEntriesToApply)
        {
            start.OnApplying?.Invoke(AppliedIndex - start.Snapshot.Last.Index, _raft.CommitIndex - start.Snapshot.Last.Index);
            ApplyCommitted(isStarting: true);
        }

        Logins.Tick(mayPropose: false, now);
        if (!MayShow) Gate.Hide();
    }

    public NodeId Id => _raft.Id;

    /// <summary>The protocol's state, to look at; inputs go through the node.</summary>
    public RaftNode Raft => _raft;

    /// <summary>What callers' threads may read without asking the loop.</summary>
    public ReadGate Gate { get; }

    /// <summary>Highest index that has been applied and published; reads see at least this.</summary>
    public long AppliedIndex => _applier.AppliedIndex;

    /// <summary>Null: the node has no archive.</summary>
    internal ArchiveKeeper? Archive { get; }

    internal LagTracker Lag { get; }

    /// <summary>Kept by the loop, which knows when a pass begins and ends.</summary>
    internal CommitTimer Commits { get; } = new();

    /// <summary>Open sessions of clients, as far as the log is applied.</summary>
    public int Sessions => _applier.SessionCount;

    /// <summary>What had been applied at the end of the last pass: everything that it rests on has been submitted.</summary>
    public long SettledIndex { get; private set; }

    /// <summary>What has been applied, sessions included, as one number; equal on every node that has applied as far. Walks everything.</summary>
    /// <remarks>For tests and the simulator; <see cref="Digest"/> is what nodes compare.</remarks>
    public ulong ComputeDigest() => _applier.ComputeDigest();

    /// <summary>The cluster's time at an instant, never before that of an applied entry, and what those entries have recorded of the date.</summary>
    internal (TimeSpan Time, Replication.RecordedDate? Date) TimesAt(TimeSpan now) =>
        (new TimeSpan(Math.Max(_raft.ClusterTimeAt(now).Ticks, _applier.Time.Ticks)), _applier.Date);

    /// <summary>
    /// Set by the owner of the disk: there is no room for more. While set, a leader refuses new data (StorageFull) and everything else goes on.
    /// </summary>
    public bool IsStorageFull
    {
        get => _raft.IsStorageFull;
        set => _raft.IsStorageFull = value;
    }

    /// <summary>See <see cref="BeginStopping"/>.</summary>
    internal bool IsStopping => _stopping;

    /// <summary>When <see cref="Tick"/> and <see cref="Pump"/> next have something to do. May be now.</summary>
    public TimeSpan NextDeadline
    {
        get
        {
            // What came up while clients were answered (their next commands) is for the pass that follows at once.
            if (HasEntriesToApply || !_raft.Effects.IsEmpty || HasCommandToCheck || _checks.IsGathering) return TimeSpan.Zero;
            TimeSpan next = _raft.NextDeadline;
            next = Earlier(next, _waitingForLeader.NextDeadline);
            next = Earlier(next, _remoteReads.NextDeadline);
            next = Earlier(next, _raft.NextReadDeadline);
            if (_raft.IsLeader) next = Earlier(next, _nextDigestAt);
            next = Earlier(next, _orderClient.NextDeadline);
            next = Earlier(next, _backlog.NextDeadline);
            next = Earlier(next, AwaitedCheck?.DueAt);
            next = Earlier(next, Machines?.NextDeadline);
            next = Earlier(next, _services?.NextDeadline);
            next = Earlier(next, _storeKeeper?.NextDeadline);
            if (IsFilling) next = Earlier(next, _nextFillAt);
            if (_waitingForApply.TryPeek(out AppliedRead read)) next = Earlier(next, read.Deadline);
            return Earlier(next, _ownSession.NextDeadline);
        }
    }

    /// <summary>Only the application's state machines depend on elapsed time across a restart. Without one, an idle cluster writes nothing.</summary>
    private bool RunsOwnStateMachine => !_applier.HasStore || Machines is { Set.Replicas.IsEmpty: false };

    private bool HasEntriesToApply => AppliedIndex < _raft.CommitIndex && !WaitsForValues;

    /// <summary>A peer has greeted this node, or answered its greeting, and may have been refused, or have refused this node.</summary>
    /// <param name="from">The peer.</param>
    /// <param name="sender">What it says of its directory.</param>
    /// <param name="now">The instant of arrival.</param>
    public void OnGreeting(NodeId from, in DirectoryStamp sender, TimeSpan now)
    {
        _raft.OnGreeting(from, sender, _now = now);
        Logins.OnGreeting(sender);
        SharedLogins.OnGreeting(from);
    }

    /// <inheritdoc cref="RaftNode.Suspect"/>
    internal void Suspect(NodeId peer, TimeSpan now) => _raft.Suspect(peer, _now = now);

    /// <summary>A whole frame has come from a peer whose handshake was accepted.</summary>
    /// <param name="from">The peer.</param>
    /// <param name="sender">What the peer said of its directory when it sent this, or when it opened the connection that this came over.</param>
    /// <param name="frame">Checked for length and checksum; valid during the call only.</param>
    /// <param name="now">The instant of arrival.</param>
    /// <param name="answering">
    /// The life of its directory in which the peer answers now at the address that it is known by, wherever the frame comes from; none: nothing answers there.
    /// </param>
    public void Deliver(NodeId from, in DirectoryStamp sender, ReadOnlySpan<byte> frame, TimeSpan now, Incarnation answering = default)
    {
        _now = now;
        if (!_raft.Admits(from, sender, answering, FrameFormat.KindOf(frame), now))
        {
            if (FrameFormat.KindOf(frame) is MessageKind.HeartbeatResponse or MessageKind.StaleTerm)
                _emptyMembers.OnRefusedAnswer(from, sender, answering, now);
            return;
        }

        bool mayJoin = sender.History.IsFormed && !_raft.History.IsFormed;
        _decoder.TimeMax = _raft.ClusterTime + TimeLeapMax;
        _decoder.TermMax = mayJoin ? JoinedTermMax : _raft.Term + TermLeapMax;
        var handler = new PeerHandler(this, from, now);
        DecodeError error = _decoder.DecodePeerMessage(frame, ref handler);
        if (error != DecodeError.None) _ports.Observer.OnEvent(new UndecodableFrame(from, error));
    }

    /// <summary>Everything up to this ticket is durable.</summary>
    public void OnPersisted(long ticket, TimeSpan now) => _raft.OnPersisted(ticket, _now = now);

    /// <summary>Lets time pass.</summary>
    public void Tick(TimeSpan now)
    {
        _now = now;
        _raft.SetSaving(_saves.IsSaving, now);
        _raft.Tick(now);
        Times.SetClock(_raft.ClusterTime, now);
        bool mayPropose = _raft.IsLeader && !_stopping && !IsInDoubt && !_freeSpace.IsUnwritable(now);
        if (mayPropose) _raft.RecordTimes(whenIdle: RunsOwnStateMachine && !_freeSpace.BlocksGrowth(0), now);
        CheckWaiting(now);
        _ownSession.Tick(now);

        // Waiting here will never help, and another node may serve.
        if (_raft.IsAbandoned) StopOperations(now);
        _backlog.Tick(now);
        _checks.Submit();
        ExpireForwarded(now);
        ExpireReads(now);
        _orderClient.Tick(now);
        _promotion.Tick(now);
        _emptyMembers.Tick(mayBegin: mayPropose, now);
        Machines?.HandOverIfHalted(now);
        _pages?.HandOverIfDamaged(now);
    }

    /// <summary>Starts handing leadership to <paramref name="target"/>, or to the best voter when none is named. False when that can't be.</summary>
    public bool TransferLeadership(NodeId target, TimeSpan now) => _raft.TransferLeadership(target, now);

    /// <summary>Proposes a change of the members: see <see cref="RaftNode.ChangeMembership"/>.</summary>
    public MembershipStatus ChangeMembership(ReadOnlySpan<MembershipChange> changes, TimeSpan now) => _raft.ChangeMembership(changes, now);

    /// <summary>Takes the next step of a replacement, if it can be taken now. Call it again until it is done or refused.</summary>
    public ReplacementStep Advance(Replacement replacement, TimeSpan now)
    {
        ArgumentNullException.ThrowIfNull(replacement);
        return replacement.Advance(_raft, now);
    }

    /// <summary>An operator accepts that acknowledged writes may be lost: see <see cref="RaftNode.AcceptLoss(TimeSpan, ReadOnlySpan{NodeId})"/>.</summary>
    public LossAnswer AcceptLoss(TimeSpan now, params ReadOnlySpan<NodeId> givenUp)
    {
        StopFillingIfReplaced(_raft.Effects.Persist);
        if (_joined is { } joined && _raft.WouldAcceptLoss(givenUp)) _raft.TryExtend(joined, now);
        return _raft.AcceptLoss(now, givenUp);
    }

    /// <summary>
    /// Refuses new work and answers what waits; the protocol goes on, so that a transfer can finish. Not undone.
    /// </summary>
    public void BeginStopping(TimeSpan now)
    {
        _now = now;
        _stopping = true;
        StopOperations(now);
    }

    private void StopOperations(TimeSpan now)
    {
        _backlog.Stop();
        _ownSession.Stop(now);
    }

    private static TimeSpan Earlier(TimeSpan left, TimeSpan? right) => right is { } other && other < left ? other : left;
}

/// <summary>What a node starts from.</summary>
/// <param name="Id">The node's number.</param>
/// <param name="Membership">The members, as a new directory is told; those in the log or the snapshot go before these.</param>
/// <param name="Options">Limits and times.</param>
/// <param name="HardState">As recovered from storage.</param>
/// <param name="Log">As recovered from storage; owned by the node from here on.</param>
/// <param name="StateMachine">Empty; the node restores the snapshot into it and applies the log.</param>
/// <param name="Snapshot">The newest durable one; none: there is none.</param>
/// <param name="Restore">What that snapshot holds; null without one.</param>
/// <param name="Recovery">Why what was recovered may lack what this node has acknowledged.</param>
/// <param name="Pieces">What else of the log can be read (<see cref="LogRecovery.Pieces"/>); null: nothing.</param>
/// <param name="MayBeFilled">Peers may fill the gaps before the last of them.</param>
/// <param name="Directory">
/// The directory that all this was recovered from, in which life; and the history that it is said to belong to where its log does not say so yet.
/// </param>
/// <param name="Committed">Up to where the log is known to be committed; 0: what the snapshot covers, and no more is known.</param>
/// <param name="Listed">What the configuration file lists; null: <paramref name="Membership"/>.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct NodeStart(
    NodeId Id, Membership Membership, NodeOptions Options, HardState HardState, RaftLog Log, IStateMachine StateMachine,
    SnapshotId Snapshot = default, SnapshotRestore? Restore = null, RecoveryReason Recovery = RecoveryReason.None,
    IReadOnlyList<IReadOnlyList<Entry>>? Pieces = null, bool MayBeFilled = false, DirectoryStamp Directory = default, long Committed = 0,
    Membership? Listed = null)
{
    /// <summary>Told how many of the committed entries after the snapshot the start has applied, and how many there are.</summary>
    internal Action<long, long>? OnApplying { get; init; }
}

/// <summary>The world outside a node.</summary>
/// <param name="Network">How frames leave.</param>
/// <param name="Persistence">Where what must become durable is submitted.</param>
/// <param name="Snapshots">Where work on snapshots is submitted.</param>
/// <param name="Replies">Where answers are left.</param>
/// <param name="Observer">Told what people want to know.</param>
/// <param name="Permit">Where the gate of reads publishes; null: there is one thread only.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct NodePorts(
    INetwork Network, IPersistence Persistence, ISnapshotPort Snapshots, IReplySink Replies, INodeObserver Observer, IPublishedPermit? Permit = null)
{
    /// <summary>
    /// A monotonic clock that goes on within a pass; only differences are used. With it the node times the application's state machines, ends a run of slow
    /// commands in time for heartbeats, and refuses a backlog. Null: applying counts as free.
    /// </summary>
    public Func<TimeSpan>? Clock { get; init; }

    /// <summary>What the wall clock showed at the monotonic instant of the present pass, in milliseconds since 1970. Null: the node has no wall clock.</summary>
    internal Func<TimeSpan, long>? DateMsAt { get; init; }

    /// <summary>Null: the node has no archive.</summary>
    internal IArchivePort? Archive { get; init; }

    /// <summary>Runs a job on another thread, and then gives it to <see cref="Node.OnChecked"/>. Null: the loop checks all commands itself.</summary>
    internal Action<CheckJob>? SubmitCheck { get; init; }

    /// <summary>Needs a <see cref="Clock"/>.</summary>
    internal IMachineCallWatcher? CallWatcher { get; init; }
}
