using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Core.Tests.Nodes.Scripted;

/// <summary>Node 1 of a cluster, with all of its output decoded and recorded. The test plays the peers, one message at a time.</summary>
internal sealed partial class ScriptedNode : INetwork, IPersistence, ISnapshotPort, IReplySink, INodeObserver
{
    public static readonly TimeSpan Instant = TimeSpan.FromTicks(1);

    /// <summary>The forwarding timeout. It is shorter than the heartbeat interval, so that it is the next deadline of a leader too.</summary>
    public static readonly TimeSpan ForwardTimeout = TimeSpan.FromMilliseconds(30);

    public static readonly NodeOptions DefaultOptions = new() { ForwardTimeout = ForwardTimeout };

    private readonly List<SentMessage> _sent = [];
    private readonly Queue<long> _tickets = new();

    public ScriptedNode(NodeOptions? options = null, Membership? members = null, Func<NodeStart, NodeStart>? change = null)
    {
        var start = new NodeStart(new NodeId(1), members ?? Voters(3), options ?? DefaultOptions, default, new RaftLog(), Machine);
        Node = new Node(change?.Invoke(start) ?? start, new NodePorts(this, this, this, this, this), new DeterministicRandom(1), Now);
    }

    public Node Node { get; }

    public RaftNode Raft => Node.Raft;

    public EchoMachine Machine { get; } = new();

    public TimeSpan Now { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>Peers to which there is no connection.</summary>
    public HashSet<uint> Unlinked { get; } = [];

    public IReadOnlyList<PeerRoute>? Routes { get; private set; }

    /// <summary>The node's outputs in order, each with the index that was published at that time.</summary>
    public List<(string What, long Published)> Trace { get; } = [];

    public List<PersistBatch> Batches { get; } = [];

    public List<SnapshotRequest> Requests { get; } = [];

    public List<NodeEvent> Events { get; } = [];

    public List<(ulong Token, CommandStatus Status)> Commands { get; } = [];

    public List<(ulong Token, OperationOutcome Outcome)> Operations { get; } = [];

    public List<(ulong Token, ReadStatus Status)> Reads { get; } = [];

    /// <summary>The latest reply under each token, to a command or an operation.</summary>
    public Dictionary<ulong, byte[]> Replies { get; } = [];

    /// <summary>Takes the messages of one kind that have been sent.</summary>
    public List<(uint To, TMessage Message)> Take<TMessage>() => [.. TakeWithAttachments<TMessage>().Select(letter => (letter.To, (TMessage)letter.Message))];

    /// <summary>Takes the sent messages of one kind, with their attachments.</summary>
    public List<SentMessage> TakeWithAttachments<TMessage>()
    {
        List<SentMessage> taken = _sent.FindAll(letter => letter.Message is TMessage);
        _sent.RemoveAll(letter => letter.Message is TMessage);
        return taken;
    }

    public void Receive<TMessage>(uint from, TMessage message, Attachment attachment = default)
        where TMessage : struct, IPeerMessage<TMessage>
    {
        TryReceive(from, message, attachment);
        Assert.Empty(Events.OfType<UndecodableFrame>());
    }

    public void TryReceive<TMessage>(uint from, TMessage message, Attachment attachment = default)
        where TMessage : struct, IPeerMessage<TMessage>
    {
        var frame = new FrameBuffer();
        MessageEncoder.Write(frame, message, attachment);
        Node.Deliver(new NodeId(from), default, frame.WrittenSpan, Now);
    }

    public void Pump() => Node.Pump(Now);

    /// <summary>Completes all pending disk writes.</summary>
    public void Persist()
    {
        while (_tickets.TryDequeue(out long ticket)) Node.OnPersisted(ticket, Now);
    }

    /// <summary>Ends the pass, and runs the one in which the disk writes complete.</summary>
    public void PumpAndPersist()
    {
        Pump();
        Persist();
        Pump();
    }

    /// <summary>Advances the clock and runs a pass.</summary>
    public void Wait(TimeSpan time)
    {
        Now += time;
        Node.Tick(Now);
        Pump();
    }

    void INetwork.Send(NodeId target, ReadOnlySpan<byte> frame)
    {
        var reader = new Reader(this, target.Value);
        Assert.Equal(DecodeError.None, new MessageDecoder().DecodePeerMessage(frame, ref reader));
    }

    bool INetwork.IsConnected(NodeId peer) => peer.Value != 1 && !Unlinked.Contains(peer.Value);

    void INetwork.SetRoutes(IReadOnlyList<PeerRoute> routes) => Routes = routes;

    void IPersistence.Submit(PersistBatch batch)
    {
        AddToTrace("batch");
        Batches.Add(batch);
        _tickets.Enqueue(batch.Ticket);
    }

    void ISnapshotPort.Submit(SnapshotRequest request) => Requests.Add(request);

    void IReplySink.OnCommandResult(ulong token, CommandStatus status, NodeId leader, ReadOnlySpan<byte> reply)
    {
        Assert.Equal(Raft.Leader, leader);
        AddToTrace("answer");
        Commands.Add((token, status));
        Replies[token] = reply.ToArray();
    }

    void IReplySink.OnOperationResult(ulong token, OperationOutcome outcome, ReadOnlySpan<byte> reply)
    {
        Operations.Add((token, outcome));
        Replies[token] = reply.ToArray();
    }

    void IReplySink.OnReadResult(ulong token, ReadStatus status, long appliedIndex)
    {
        Assert.Equal(Machine.PublishedIndex, appliedIndex);
        Reads.Add((token, status));
    }

    void INodeObserver.OnEvent(NodeEvent happened) => Events.Add(happened);

    private void AddToTrace(string what) => Trace.Add((what, Machine.PublishedIndex));

    internal sealed record SentMessage(uint To, object Message, byte[] Bytes, Entry[] Entries);

    private readonly struct Reader(ScriptedNode node, uint to) : IPeerMessageHandler
    {
        public void OnMessage<TMessage>(in TMessage message, in Attachment attachment)
            where TMessage : struct, IPeerMessage<TMessage>
        {
            node.AddToTrace(typeof(TMessage).Name);
            node._sent.Add(new SentMessage(to, message, attachment.Bytes.ToArray(), attachment.Entries.ToArray()));
        }
    }
}
