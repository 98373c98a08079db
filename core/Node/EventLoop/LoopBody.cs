using System.Buffers;
using System.Buffers.Binary;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Pacing;
using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Core.Stopping;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Core.EventLoop;

/// <summary>
/// The body of a node's event loop thread. A pass takes everything that has arrived (up to a limit), steps the node with it, pumps once, writes once to each
/// peer, and waits for the next arrival or deadline. The <c>Post…</c> methods access only the inbox, and are thread-safe.
/// </summary>
internal sealed class LoopBody : IPassPort, IStopView
{
    private const int ManyCallers = 8;

    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(1);

    private readonly Node _node;
    private readonly ReplyTable _replies;
    private readonly ILoopHost _host;
    private readonly IInbox _inbox;
    private readonly INodeNetwork _network;
    private readonly INodeObserver _observer;
    private readonly ArrayPool<byte> _pool;
    private readonly InboxItem[] _items;
    private readonly NodePass _pass;
    private bool _hasManyCallers;
    private int _arrivals;
    private int _stepped;

    /// <param name="node">The node to run.</param>
    /// <param name="replies">The table to which the node delivers its responses.</param>
    /// <param name="ports">The loop's interfaces to the outside world.</param>
    /// <param name="passItemsMax">The maximum number of items that one pass handles.</param>
    public LoopBody(Node node, ReplyTable replies, in LoopPorts ports, int passItemsMax)
    {
        _node = node;
        _replies = replies;
        (_host, _inbox, _network, _observer, _pool) = ports;
        _items = new InboxItem[passItemsMax];
        _pass = new NodePass(node, this);
        Directory = node.Raft.Stamp;
    }

    /// <summary>The node's directory stamp as it was last published.</summary>
    public DirectoryStamp Directory { get; private set; }

    /// <summary>When the last pass began, or should have begun if its thread woke late.</summary>
    public TimeSpan PassDueAt { get; private set; }

    /// <summary>When the last pass began.</summary>
    public TimeSpan PassBeganAt { get; private set; }

    TimeSpan IPassPort.Now => _host.Now;

    bool IStopView.IsIdle => _replies.Count == 0;

    bool IStopView.IsConnected(NodeId peer) => _network.IsConnected(peer);

    /// <summary>Waits for input or a deadline, and runs one pass. After an exception, only <see cref="End"/> may be called.</summary>
    public void RunPass()
    {
        _pass.Run();
        if (_node.Commits.OnPass(PassBeganAt, _node.Raft.Log.LastIndex, _node.AppliedIndex)) _node.Commits.Stop(_host.Now);
        PublishDirectory();
    }

    /// <summary>Ends the loop. Every request that was accepted gets the response that is appropriate for a node that has stopped. No pass may follow.</summary>
    public void End()
    {
        _node.Gate.Close();
        _host.OnEnding();
        _inbox.Close();
        _replies.FailAll();
        for (; _stepped < _arrivals; _stepped++) FailArrival(_items[_stepped]);
        FailArrivals();
        _host.WakeCallers();
    }

    /// <inheritdoc cref="ReplyTable.PeekReceivers"/>
    public IEnumerable<object?> PeekReceivers() => _replies.PeekReceivers().Concat(_items.Select(static item => item.Reference));

    /// <summary>Cancels an accepted operation, so that it gets its response in the next pass, unless it already has one.</summary>
    public void PostCancel(IOperationReceiver receiver) => _inbox.Post(InboxItem.Action((node, _) =>
    {
        if (node is not null && _replies.IsWaiting(receiver)) node.CancelOperation(receiver.Token);
    }));

    /// <summary>Posts a peer's handshake. It is dropped if the inbox is full, because peers send their handshakes again.</summary>
    public void PostHandshake(NodeId from, DirectoryStamp sender) => _inbox.TryPost(InboxItem.Action((node, now) => node?.OnGreeting(from, sender, now)));

    /// <summary>
    /// Posts a suspicion that a peer has failed. It is dropped if the inbox is full, because the election timeout has the same effect a little later.
    /// </summary>
    public void PostSuspicion(NodeId peer) => _inbox.TryPost(InboxItem.Action((node, now) => node?.Suspect(peer, now)));

    public void PostDurable(long ticket) => _inbox.Post(InboxItem.Persisted(ticket));

    public void PostSnapshot(SnapshotResult result) => _inbox.Post(InboxItem.Snapshot(result));

    /// <summary>Posts the result of scrubbing a part of the log, if that has found corruption.</summary>
    public void PostScrubbed(ScrubStep step)
    {
        if (step.DropThrough > 0) _inbox.Post(InboxItem.Action((node, now) => node?.OnLogDamaged(step.DropThrough, now)));
    }

    public void PostChecked(CheckJob job) => _inbox.Post(InboxItem.Action((node, _) => node?.OnChecked(job)));

    /// <summary>Wakes the loop, because a database's thread has finished a batch. Every pass looks for that.</summary>
    public void PostBatchDone() => _inbox.Post(InboxItem.Action(static (_, _) => { }));

    public void PostFreeSpace(long freeBytes) => _inbox.Post(InboxItem.Action((node, _) => node?.OnRoom(freeBytes)));

    public void PostDiskFull(bool isFull) => _inbox.Post(InboxItem.Action((node, _) =>
    {
        if (node is null) return;
        node.IsStorageFull = isFull;
        _observer.OnEvent(new LogSpaceChange(isFull));
    }));

    void IPassPort.TakeArrivals()
    {
        // With few processors, let many callers run first. Otherwise the first of their next requests would wake the loop for a pass of its own. A single
        // caller gains nothing from this, and would wait for a whole time slice of another program.
        if (_hasManyCallers && _inbox.IsEmpty) _host.Yield();
        TimeSpan now = _host.Now;
        TimeSpan wait = Waits.Round(_node.NextDeadline - now, WaitMax);

        // Callers wait for held writes, so this deadline is not rounded up to a whole millisecond like the others.
        if (_node.Raft.HeldWritesDeadline - now is { } held && held > TimeSpan.Zero && held < wait) wait = held;
        PassDueAt = now + wait;
        _inbox.WakesForDisk = _node.HeldPromises > 0 || _node.Raft.AwaitsDisk;
        _arrivals = _inbox.Take(_items, wait);
    }

    void IPassPort.StepArrivals(TimeSpan now)
    {
        PassBeganAt = now;
        if (now < PassDueAt) PassDueAt = now;

        // An item is counted before it is handled. If handling it throws, the node may already have taken that item, but not the ones after it.
        for (_stepped = 0; _stepped < _arrivals;) Handle(_items[_stepped++], now);
        Array.Clear(_items, 0, _arrivals);
        _hasManyCallers = _replies.Count >= ManyCallers;

        // A caller must learn of a new lineage before this pass lets it read that lineage's keys, because its fencing tokens depend on the lineage (Y8).
        PublishDirectory();
    }

    void IPassPort.FlushLinks() => _network.Flush();

    void IPassPort.WakeCallers() => _host.WakeCallers();

    /// <summary>Publishes the directory stamp if it has changed, so that handshakes report the lineage that the log now belongs to.</summary>
    private void PublishDirectory()
    {
        DirectoryStamp current = _node.Raft.Stamp;
        if (current == Directory) return;
        Directory = current;
        _host.OnDirectory(current);
    }

    private void Handle(in InboxItem item, TimeSpan now)
    {
        switch (item.Kind)
        {
            case InboxKind.PeerFrames:
                Deliver(item.From, item.Sender, (byte[])item.Reference!, item.Length, now);
                break;
            case InboxKind.Command:
                _host.OnProposal();
                _node.SubmitCommand(_replies.Add(item.Kind, item.Reference!, item.Id), item.EntryKind, item.Payload, now);
                break;
            case InboxKind.Operation:
                _host.OnProposal();
                ulong token = ((IOperationReceiver)item.Reference!).Token = _replies.Add(item.Kind, item.Reference!, item.Id);
                _node.SubmitFenced(token, new CommandBuffer(item.Payload), item.Deadline, fence: (long)item.Id, now);
                break;
            case InboxKind.Read:
                _node.SubmitRead(_replies.Add(item.Kind, item.Reference!, item.Id), item.Consistency);
                break;
            case InboxKind.Persisted:
                _node.OnPersisted((long)item.Id, now);
                break;
            case InboxKind.Action:
                ((Action<Node?, TimeSpan>)item.Reference!)(_node, now);
                break;
            case InboxKind.Snapshot:
                var result = (SnapshotResult)item.Reference!;
                _node.OnSnapshot(result, now);
                _observer.OnEvent(result);
                break;
            default:
                Invariant.Broken($"unknown arrival {item.Kind}");
                break;
        }
    }

    private void Deliver(NodeId from, in DirectoryStamp sender, byte[] frames, int length, TimeSpan now)
    {
        Incarnation responding = _network.AnsweringAt(from);
        for (int at = 0; at < length;)
        {
            int totalBytes = FrameFormat.HeaderBytes + (int)BinaryPrimitives.ReadUInt32LittleEndian(frames.AsSpan(at));
            _node.Deliver(from, sender, frames.AsSpan(at, totalBytes), now, responding);
            at += totalBytes;
        }

        _pool.Return(frames);
    }

    private void FailArrivals()
    {
        for (int count = _inbox.Take(_items, TimeSpan.Zero); count > 0; count = _inbox.Take(_items, TimeSpan.Zero))
        {
            for (int i = 0; i < count; i++) FailArrival(_items[i]);
        }
    }

    private static void FailArrival(in InboxItem item)
    {
        switch (item.Kind)
        {
            case InboxKind.PeerFrames:
            case InboxKind.Persisted:
            case InboxKind.Snapshot:
                break;
            case InboxKind.Action:
                ((Action<Node?, TimeSpan>)item.Reference!)(null, default);
                break;
            case InboxKind.Command:
            case InboxKind.Operation:
            case InboxKind.Read:
                ReplyTable.Fail(item.Kind, item.Reference!, item.Id, submitted: false);
                break;
            default:
                Invariant.Broken($"cannot fail an arrival of kind {item.Kind}");
                break;
        }
    }
}

/// <summary>The thread that hosts a <see cref="LoopBody"/>. Its members are called on that thread.</summary>
internal interface ILoopHost
{
    /// <summary>The node's monotonic clock.</summary>
    TimeSpan Now { get; }

    /// <summary>Lets other threads run first.</summary>
    void Yield();

    /// <summary>Called when a client's command or operation is passed to the node.</summary>
    void OnProposal();

    /// <summary>Called when the node's directory stamp has changed.</summary>
    void OnDirectory(in DirectoryStamp stamp);

    /// <inheritdoc cref="IPassPort.WakeCallers"/>
    void WakeCallers();

    /// <summary>Called when the loop is ending, before its final responses.</summary>
    void OnEnding();
}

/// <summary>A <see cref="LoopBody"/>'s interfaces to the outside world.</summary>
/// <param name="Host">The thread that hosts the loop.</param>
/// <param name="Inbox">The inbox in which all inputs arrive.</param>
/// <param name="Network">The node's network.</param>
/// <param name="Observer">The node's observer.</param>
/// <param name="Pool">The pool to which the arrays of peers' frames are returned.</param>
internal readonly record struct LoopPorts(ILoopHost Host, IInbox Inbox, INodeNetwork Network, INodeObserver Observer, ArrayPool<byte> Pool);
