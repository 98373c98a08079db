using System.Buffers;
using DEngine.Core.Archive;
using DEngine.Core.EventLoop;
using DEngine.Core.Nodes;
using DEngine.Core.Pacing;
using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Access;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Times;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Runtime.Disk;
using DEngine.Runtime.Machines;
using DEngine.Runtime.Polling;
using DEngine.Runtime.Snapshots;
using DEngine.Runtime.Threads;
using DEngine.Threads;

namespace DEngine.Runtime.EventLoop;

/// <summary>
/// Runs one <see cref="Node"/> on a dedicated thread, with a second thread for its log and a third for its snapshots. <see cref="LoopBody"/> defines what the
/// first thread does.
/// </summary>
internal sealed partial class NodeLoop : ILoopHost, IMachineCallWatcher
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long the thread pool may be blocked before that is reported. The loop keeps running without the pool, so nothing else would identify a blocked pool
    /// as the cause of delayed watches and connections.
    /// </summary>
    private static readonly TimeSpan PoolStallThreshold = TimeSpan.FromSeconds(3);

    private readonly NodeLoopOptions _options;
    private readonly MonotonicClock _clock;
    private readonly Poller? _poller;
    private readonly Inbox<RealThreads> _inbox;
    private readonly DiskWorker<RealThreads> _disk;
    private readonly SnapshotWorker _snapshots;
    private readonly DatabaseThreads _databases;
    private readonly Action<Exception> _onFatal;
    private readonly Action<ScrubStep>? _onScrubbed;
    private readonly Thread _thread;
    private readonly List<IFlushable> _dirty = [];
    private readonly Node _node;
    private readonly LoopBody _body;
    private readonly StallWatcher _stalls;
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Action<DirectoryStamp>? _onDirectory;
    private volatile bool _rejecting;
    private volatile bool _endRequested;
    private int _failed;

    /// <param name="start">The node's initial state, including the log as it was recovered from storage.</param>
    /// <param name="ports">The node's connections to the network, the storage and its host.</param>
    /// <param name="options">The loop's limits.</param>
    /// <param name="seed">The seed of the node's random number generator.</param>
    public NodeLoop(in NodeStart start, in NodeLoopPorts ports, NodeLoopOptions options, ulong seed)
    {
        ArgumentNullException.ThrowIfNull(options);
        _options = options;
        _clock = ports.Clock;
        _onFatal = ports.OnFatal;
        _onDirectory = ports.OnDirectory;
        _poller = options.PollsSockets ? Poller.TryCreate() : null;
        _inbox = new Inbox<RealThreads>(options.InboxItemsMax, options.InboxBytesMax, _poller);
        _onScrubbed = ports.OnScrubbed;
        OnSynced = ports.OnDiskSync is { } report ? new SyncReports(report).Add : null;
        _disk = new DiskWorker<RealThreads>(
            ports.Storage, new LogWorkOptions { Flush = options.Flush, Scrub = options.Scrub }, $"dengine-disk-{start.Id.Value}",
            ticket => _body!.PostDurable(ticket), isFull => _body!.PostDiskFull(isFull), Fail, took => OnSynced?.Invoke(took), OnLogScrubbed,
            freeBytes => _body!.PostFreeSpace(freeBytes), options.SyncsInBackground ? $"dengine-sync-{start.Id.Value}" : null);
        ISnapshotStorage snapshots = ports.Snapshots;
        _snapshots = new SnapshotWorker(
            now => new SnapshotWork(snapshots, options.SnapshotsRetained, () => Counters.Lag.TrackProgress(_node!.BeginRestore()), options.Scrub, now),
            $"dengine-snapshots-{start.Id.Value}", result => _body!.PostSnapshot(result), Fail, ports.OnScrubbed)
        {
            ReadAppliedIndex = () => Counters[NodeNumber.AppliedIndex],
        };
        var replies = new ReplyTable();

        // A batch can end while the node is being constructed. The first pass finds it.
        _databases = new DatabaseThreads(start.Id.Value, () => _body?.PostBatchDone());
        _stalls = new StallWatcher(start.Options.Raft.ElectionTimeoutMin / 2, GC.GetTotalPauseDuration, stall => OnStall?.Invoke(stall));
        var node = new NodePorts(ports.Network, _disk, _snapshots, replies, ports.Observer, new PublishedPermit())
        {
            Clock = () => _clock.Now,

            // The pass may have begun long ago, if the process was paused since.
            DateMsAt = now => (DateTimeOffset.UtcNow - (_clock.Now - now)).ToUnixTimeMilliseconds(),
            CallWatcher = this,
            SubmitCheck = job => ThreadPool.UnsafeQueueUserWorkItem(RunCheck, job, preferLocal: false),
            Archive = ports.Archive,
            Batches = _databases,
        };
        _node = new Node(start, node, new DeterministicRandom(seed), ports.Clock.Now);
        Heap = _node.Memory.Configured?.Heap is { } plan ? new HeapAccount(plan) : null;
        _body = new LoopBody(_node, replies, new LoopPorts(this, _inbox, ports.Network, ports.Observer, ArrayPool<byte>.Shared), options.PassItemsMax);
        _thread = NodeThread.Create($"dengine-loop-{start.Id.Value}", Run);
        Counters.Update(_node);
        ClusterClock = new PublishedClock(_clock);
        ClusterClock.Update(_node, _clock.Now);
    }

    /// <summary>The node's published counters, which any thread may read.</summary>
    public LoopCounters Counters { get; } = new();

    /// <summary>The node's heap accounting, or null if the node has no memory budget.</summary>
    internal HeapAccount? Heap { get; }

    internal DatabaseThreads Databases => _databases;

    /// <summary>The cluster's time and date, which any thread may read.</summary>
    internal PublishedClock ClusterClock { get; }

    /// <summary>
    /// Called with the cause of a stall: the event loop has been delayed for half the minimum election timeout, or the thread pool has been blocked for
    /// <see cref="PoolStallThreshold"/>. It runs on the event loop or on the timer thread, so it must not block. Set it before <see cref="Start"/>.
    /// </summary>
    internal Action<LoopStall>? OnStall { get; set; }

    /// <inheritdoc cref="StallWatcher.Hanging"/>
    internal MachineCall? HangingCall => _stalls.Hanging;

    /// <summary>Whether the loop has permanently stopped accepting requests. Thread-safe.</summary>
    internal bool IsClosed => _rejecting;

    /// <summary>
    /// Raised on the disk thread with the duration of a sync, before the sync is acknowledged. Handlers must not run application code. Subscribe before
    /// <see cref="Start"/>.
    /// </summary>
    internal event Action<TimeSpan>? OnSynced;

    /// <summary>
    /// Raised on the event loop at the end of a pass, and before it runs application code, which may wait for a caller. Subscribe before <see cref="Start"/>.
    /// </summary>
    internal event Action? OnFlushResponses;

    /// <summary>The node's access control. Other threads may read the state that it has published.</summary>
    internal AccessControl Access => _node.Access;

    /// <summary>The node's timeline of revisions and times. Any thread may query it.</summary>
    internal TimelineRecorder Times => _node.Times;

    /// <summary>The lineages of the entries that the node has applied. Any thread may read them.</summary>
    internal RevisionJumps Jumps => _node.Jumps;

    /// <summary>The node's authentication proofs. Any thread may read them.</summary>
    internal CredentialCache CredentialCache => _node.CredentialSharing.Proofs;

    /// <summary>How much is queued for the event loop, and how long it waits. Thread-safe.</summary>
    public InboxLoad InboxLoad => _inbox.Load;

    /// <summary>The number of log syncs so far.</summary>
    public long DiskSyncs => _disk.Syncs;

    /// <summary>Entries acknowledged by this node and not synced yet; 0 unless persistence is memory-first.</summary>
    public int BufferedEntries => _disk.BufferedEntries;

    /// <summary>
    /// Returns whether a read may be served from the published state right now, without going through the event loop. Call it before reading the published
    /// state, not after. Thread-safe.
    /// </summary>
    public bool Admits(ReadConsistency consistency) => _node.Gate.Admits(consistency, NowFor(consistency));

    /// <summary>Reads a value from the published state. Returns false if the read has to go through the event loop instead. Thread-safe.</summary>
    public bool TryGet(IKeyValueReader store, ReadConsistency consistency, ReadOnlySpan<byte> key, out KeyValueRecord? record) =>
        _node.Gate.TryGet(store, consistency, NowFor(consistency), key, out record);

    TimeSpan ILoopHost.Now => _clock.Now;

    /// <summary>
    /// The stamp with which the node describes its data directory at startup. Read it only before <see cref="Start"/>. Later changes are reported through a
    /// callback.
    /// </summary>
    public DirectoryStamp Directory => _body.Directory;

    /// <summary>Starts the threads. Call it only once.</summary>
    public void Start()
    {
        _disk.Start();
        _snapshots.Start();
        _thread.Start();
    }

    /// <summary>Submits a command through the node's own session, which applies it exactly once and responds no later than the deadline. Thread-safe.</summary>
    /// <param name="receiver">Receives exactly one response if the command is accepted, and none otherwise.</param>
    /// <param name="command">The command. If it is accepted, the loop takes ownership of it.</param>
    /// <param name="deadline">The deadline, on the loop's clock.</param>
    public PostResult TrySubmitOperation(IOperationReceiver receiver, CommandBuffer command, TimeSpan deadline) =>
        TrySubmitFenced(receiver, command, deadline, fence: 0);

    /// <summary>
    /// Submits a command through the node's own session, with a fence. Unless the fence is 0, the command is proposed only while this node is the leader in
    /// that term.
    /// </summary>
    internal PostResult TrySubmitFenced(IOperationReceiver receiver, CommandBuffer command, TimeSpan deadline, long fence) =>
        _rejecting ? PostResult.Closed : _inbox.TryPost(InboxItem.Operation(receiver, command, deadline, fence));

    /// <summary>
    /// Cancels an accepted operation, so that it gets its response in the next pass unless it already has one. Its receiver must not be reused. Thread-safe.
    /// </summary>
    public void Cancel(IOperationReceiver receiver) => _body.PostCancel(receiver);

    /// <summary>Submits one attempt of a command that belongs to a client's own session. Thread-safe.</summary>
    /// <param name="receiver">Receives exactly one response if the command is accepted, and none otherwise.</param>
    /// <param name="id">An ID that is returned with the response.</param>
    /// <param name="kind">The kind of log entry that the command becomes.</param>
    /// <param name="payload">The payload. The loop keeps a reference to it, so it must not change afterwards.</param>
    public PostResult TrySubmitCommand(ICommandReceiver receiver, ulong id, EntryKind kind, ReadOnlyMemory<byte> payload) =>
        _rejecting ? PostResult.Closed : _inbox.TryPost(InboxItem.Command(receiver, id, kind, payload));

    /// <summary>Asks to be notified when a read may be served from the published state. Thread-safe.</summary>
    /// <param name="receiver">Receives exactly one response if the read is accepted, and none otherwise.</param>
    /// <param name="consistency">How recent the state has to be.</param>
    public PostResult TrySubmitRead(IReadReceiver receiver, ReadConsistency consistency) =>
        _rejecting ? PostResult.Closed : _inbox.TryPost(InboxItem.Read(receiver, consistency));

    /// <summary>Posts frames that were received from a peer. The array is returned to the pool after delivery. Thread-safe.</summary>
    internal PostResult TryPostFrames(NodeId from, in DirectoryStamp sender, byte[] frames, int length) =>
        _inbox.TryPost(InboxItem.PeerFrames(from, sender, frames, length));

    /// <summary>
    /// Posts the directory stamp that a peer sent in its handshake. It is dropped if the inbox is full, because peers repeat their handshakes. Thread-safe.
    /// </summary>
    public void PostGreeting(NodeId from, DirectoryStamp sender) => _body.PostHandshake(from, sender);

    /// <inheritdoc cref="Poller.Adopt"/>
    internal Stream Adopt(Stream stream, bool isPeer) => _poller?.Adopt(stream, isPeer) ?? stream;

    /// <summary>Completes when the inbox has capacity again.</summary>
    internal Task WaitForCapacityAsync() => _inbox.WaitForCapacityAsync();

    /// <summary>Schedules a receiver to be flushed once at the end of this pass. Call it only on the event loop, from within a response callback.</summary>
    internal void FlushAfterPass(IFlushable receiver) => _dirty.Add(receiver);

    /// <summary>
    /// Reads the clock only for a lease read. No other read depends on the time, and reading the clock is a large part of the cost of a local read.
    /// </summary>
    private TimeSpan NowFor(ReadConsistency consistency) => consistency == ReadConsistency.Lease ? _clock.Now : TimeSpan.MaxValue;

    private void Run()
    {
        Poller.IsOnLoop = true;
        try
        {
            using ITimer lookingAtCalls = TimerThread.Shared.CreateTimer(_ => _stalls.CheckForHang(_clock.Now), null, CheckInterval, CheckInterval);
            using PoolProbe pool = PoolProbe.ForStalls(PoolStallThreshold, waited => OnStall?.Invoke(new LoopStall(StallCause.BlockedPool, waited)));
            using SharedHeap? heap = _options.SharesHeap && _node.Memory.Configured is { } budget ? new SharedHeap(_node.Memory, budget) : null;
            HeapMonitor? watch = _node.Machines is { Set.LocalMachines.Count: > 0 } machines ? new HeapMonitor(machines) : null;
            _stalls.Reset();
            while (!_endRequested)
            {
                _body.RunPass();
                heap?.OnPass(_body.PassBeganAt);
                Heap?.OnPass(_node, _body.PassBeganAt);
                watch?.OnPass(_body.PassBeganAt);
                Counters.Update(_node);
                TimeSpan endedAt = _clock.Now;
                ClusterClock.Update(_node, endedAt);
                _stalls.OnPass(_body.PassDueAt, _body.PassBeganAt, endedAt);
            }
        }
#pragma warning disable CA1031 // After any exception, the node must stop and complete its callers' requests.
        catch (Exception error)
#pragma warning restore CA1031
        {
            Fail(error is InvariantViolationException ? new InvariantViolationException($"{error.Message} ({_node.Raft})", error) : error);
        }

        _databases.Stop();
        _body.End();
        _ended.SetResult();
        _poller?.Drain();
    }

    void ILoopHost.Yield() => Thread.Yield();

    void ILoopHost.OnProposal() => Counters.CountProposal();

    void ILoopHost.OnDirectory(in DirectoryStamp stamp)
    {
        // An embedded client reads the lineage from the counters.
        Counters.Update(_node);
        _onDirectory?.Invoke(stamp);
    }

    void ILoopHost.WakeCallers()
    {
        foreach (IFlushable receiver in _dirty) receiver.Flush();
        _dirty.Clear();
        OnFlushResponses?.Invoke();
    }

    void IMachineCallWatcher.OnCall(in MachineCall call)
    {
        OnFlushResponses?.Invoke();
        _stalls.OnCall(call);
    }

    private void RunCheck(CheckJob job)
    {
        job.Run();
        _body.PostChecked(job);
    }

    void IMachineCallWatcher.OnReturn(TimeSpan took) => _stalls.OnReturn(took);

    void ILoopHost.OnEnding()
    {
        Counters.Close();
        _rejecting = true;
    }

    private void OnLogScrubbed(ScrubStep step)
    {
        _onScrubbed?.Invoke(step);
        _body.PostScrubbed(step);
    }

    /// <summary>
    /// Ends the loop after a fatal error, and reports only the first such error. Called on the event loop, the disk thread or the snapshot thread.
    /// </summary>
    private void Fail(Exception error)
    {
        _endRequested = true;
        _inbox.Close();
        if (Interlocked.Exchange(ref _failed, 1) == 0) _onFatal(error);
    }
}

/// <summary>The external dependencies of a <see cref="NodeLoop"/>.</summary>
/// <param name="Network">The network that connects the node to its peers.</param>
/// <param name="Storage">The log storage, already open. Only the disk thread uses it until the loop has stopped. Its creator disposes of it.</param>
/// <param name="Snapshots">The snapshot storage, already open. Only the snapshot thread uses it until the loop has stopped. Its creator disposes of it.</param>
/// <param name="Observer">The observer, which is notified on the event loop.</param>
/// <param name="Clock">The node's clock.</param>
/// <param name="OnFatal">
/// Called once if the node cannot continue, because an invariant was violated or a disk failed. It runs on the event loop, the disk thread or the snapshot
/// thread.
/// </param>
/// <param name="OnDiskSync">Called on the thread pool with the duration of each group commit, after a short delay. It must not throw.</param>
/// <param name="OnScrubbed">Called for each piece of the log or of a snapshot that has been scrubbed, on the disk thread or the snapshot thread.</param>
/// <param name="OnDirectory">Called on the event loop whenever the stamp that describes the node's data directory changes.</param>
internal readonly record struct NodeLoopPorts(
    INodeNetwork Network, ILogStorage Storage, ISnapshotStorage Snapshots, INodeObserver Observer, MonotonicClock Clock, Action<Exception> OnFatal,
    Action<TimeSpan>? OnDiskSync = null, Action<ScrubStep>? OnScrubbed = null, Action<DirectoryStamp>? OnDirectory = null)
{
    /// <inheritdoc cref="NodePorts.Archive"/>
    internal IArchivePort? Archive { get; init; }
}
