using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Orders;
using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Core.Tests.AdminRequests;

/// <summary>
/// A cluster of complete nodes for membership tests. Each node has a directory id, an address, and a member list from its configuration file
/// (its "file"). Frames arrive immediately if the sender has a route to the target's address. n1 leads first.
/// </summary>
internal sealed class AddressedCluster
{
    public static readonly RaftOptions Options = new() { StaleLearnerTimeout = TimeSpan.FromSeconds(10) };

    private readonly SortedDictionary<NodeId, Host> _hosts = [];
    private readonly Queue<(Host From, DirectoryStamp Stamp, Host To, byte[] Frame)> _frames = new();
    private readonly Member[] _founders;
    private readonly Func<NodeId, NodeOptions, NodeOptions> _configure;
    private ulong _directories;

    /// <param name="voters">n1 to n{voters} form the cluster.</param>
    /// <param name="edits">The members that the nodes' files list differently from the log.</param>
    public AddressedCluster(int voters, params Member[] edits)
        : this(voters, Options, edits)
    {
    }

    /// <summary>Creates a cluster in which n1 has different options.</summary>
    public AddressedCluster(int voters, RaftOptions ofFirst, params Member[] edits)
        : this(voters, ofFirst, edits, static (_, options) => options)
    {
    }

    private AddressedCluster(int voters, RaftOptions ofFirst, Member[] edits, Func<NodeId, NodeOptions, NodeOptions> configure)
    {
        _configure = configure;
        _founders = [.. Enumerable.Range(1, voters).Select(id => MemberWithAddress((uint)id, MembershipRole.Voter))];
        Member[] file = [.. edits.UnionBy(_founders, member => member.Id)];
        foreach (Member founder in _founders) Start(founder.Id, _founders, file, founder.Id.Value == 1 ? ofFirst : Options);
        Run(seconds: 3);
        Assert.True(this[1].Raft.IsLeader);
    }

    public TimeSpan Now { get; private set; }

    public Host this[uint id] => _hosts[new NodeId(id)];

    public static AddressedCluster With(int voters, Func<NodeId, NodeOptions, NodeOptions> configure) => new(voters, Options, [], configure);

    public static Member MemberWithAddress(uint id, MembershipRole role, MemberAttributes attributes = default) =>
        new(new NodeId(id), role, Attributes: attributes, Address: $"n{id}:1");

    /// <summary>Starts a node on a new directory. Its file lists the founders, and the node itself as a learner.</summary>
    public Host StartLearner(uint id, MemberAttributes attributes = default)
    {
        Member[] file = [.. _founders, MemberWithAddress(id, MembershipRole.Learner, attributes)];
        return Start(new NodeId(id), file, file, Options);
    }

    /// <summary>Restarts a founder on a new directory.</summary>
    public Host Wipe(uint id, RaftOptions? options = null) => Start(new NodeId(id), _founders, _founders, options ?? Options);

    /// <summary>Restarts a founder on a new directory at another address.</summary>
    public Host WipeAndMove(uint id, string address)
    {
        Member[] file = [.. _founders.Select(member => member.Id.Value == id ? member with { Address = address } : member)];
        return Start(new NodeId(id), file, file, Options);
    }

    /// <summary>Runs a node again that another one had replaced.</summary>
    public void PutBack(Host host) => _hosts[host.Node.Id] = host;

    public AdminResult SubmitAdminRequest(uint at, AdminRequest request)
    {
        PendingAdminRequest pending = this[at].Node.SubmitOrder(request, Now + TimeSpan.FromSeconds(5));
        for (int i = 0; i < 70 && pending.Result is null; i++) Run(seconds: 0.1);
        return Assert.NotNull(pending.Result);
    }

    public void Run(double seconds)
    {
        for (TimeSpan end = Now + TimeSpan.FromSeconds(seconds); Now < end;)
        {
            Now += TimeSpan.FromMilliseconds(10);
            foreach (Host host in _hosts.Values) host.Node.Tick(Now);
            for (int round = 0; round < 4; round++)
            {
                foreach (Host host in _hosts.Values) host.Pump();
                while (_frames.TryDequeue(out (Host From, DirectoryStamp Stamp, Host To, byte[] Frame) sent))
                    sent.To.Node.Deliver(sent.From.Node.Id, sent.Stamp, sent.Frame, Now, sent.Stamp.Incarnation);
            }
        }
    }

    /// <summary>Delivers a message, which its sender need not have sent.</summary>
    public void Deliver<TMessage>(uint from, uint to, TMessage message)
        where TMessage : struct, IPeerMessage<TMessage>
    {
        var frame = new FrameBuffer();
        MessageEncoder.Write(frame, message);
        this[to].Node.Deliver(new NodeId(from), this[from].Raft.Stamp, frame.WrittenSpan, Now, this[from].Raft.Incarnation);
    }

    private Host Start(NodeId id, Member[] initial, Member[] file, RaftOptions options)
    {
        var directory = new DirectoryStamp(new NodeIdentity(++_directories), new Incarnation(1, (uint)_directories, options.KnownLevel), HistoryId.None);
        var start = new NodeStart(
            id, new Membership(initial, isInitial: true), _configure(id, new NodeOptions { Raft = options }), default, new RaftLog(), new KeyValueStore(),
            Directory: directory, Listed: new Membership(file, isInitial: true));
        return _hosts[id] = new Host(this, start);
    }

    internal sealed class Host : INetwork, IPersistence, ISnapshotPort, IReplySink, INodeObserver
    {
        private readonly AddressedCluster _cluster;
        private readonly Queue<long> _tickets = new();
        private readonly string?[] _listensAt;
        private IReadOnlyList<PeerRoute> _routes = [];
        private DirectoryStamp _stamp;

        public Host(AddressedCluster cluster, in NodeStart start)
        {
            _cluster = cluster;
            _listensAt = [start.Membership.Find(start.Id)?.Address, start.Listed?.Find(start.Id)?.Address];
            Node = new Node(start, new NodePorts(this, this, this, this, this), new DeterministicRandom(cluster._directories), cluster.Now);
        }

        public Node Node { get; }

        public RaftNode Raft => Node.Raft;

        public bool IsCutOff { get; set; }

        public bool DiskHangs { get; set; }

        public List<NodeEvent> Events { get; } = [];

        /// <summary>The messages that the node has sent, whether or not they arrived.</summary>
        public List<(NodeId To, MessageKind Kind)> Sent { get; } = [];

        public List<CommandStatus> Commands { get; } = [];

        public List<OperationOutcome> Operations { get; } = [];

        public void Pump()
        {
            Node.Pump(_cluster.Now);
            while (!DiskHangs && _tickets.TryDequeue(out long ticket)) Node.OnPersisted(ticket, _cluster.Now);
        }

        public void Send(NodeId target, ReadOnlySpan<byte> frame)
        {
            Sent.Add((target, FrameFormat.KindOf(frame)));
            if (IsConnected(target) && _cluster._hosts[target].CanRead(frame))
                _cluster._frames.Enqueue((this, _stamp, _cluster._hosts[target], frame.ToArray()));
        }

        public bool IsConnected(NodeId peer) => ConnectedAt(peer) is not null;

        public string? ConnectedAt(NodeId peer)
        {
            if (IsCutOff || !_cluster._hosts.TryGetValue(peer, out Host? host) || host.IsCutOff) return null;
            return _routes.FirstOrDefault(route => route.Peer == peer)?.Addresses.FirstOrDefault(address => Array.IndexOf(host._listensAt, address) >= 0);
        }

        public void SetDirectory(in DirectoryStamp stamp) => _stamp = stamp;

        public void SetRoutes(IReadOnlyList<PeerRoute> routes) => _routes = routes;

        public void Submit(PersistBatch batch) => _tickets.Enqueue(batch.Ticket);

        public void Submit(SnapshotRequest request) => Assert.Fail($"{request} should not be asked for");

        public void OnCommandResult(ulong token, CommandStatus status, NodeId leader, ReadOnlySpan<byte> reply) => Commands.Add(status);

        public void OnOperationResult(ulong token, OperationOutcome outcome, ReadOnlySpan<byte> reply) => Operations.Add(outcome);

        public void OnReadResult(ulong token, ReadStatus status, long appliedIndex) => Assert.Fail("no read was submitted");

        public void OnEvent(NodeEvent happened)
        {
            Assert.IsNotType<UndecodableFrame>(happened);
            Events.Add(happened);
        }

        /// <summary>The releases before 0.4 drop a heartbeat that is longer than theirs.</summary>
        private bool CanRead(ReadOnlySpan<byte> frame)
        {
            if (Raft.Incarnation.Level >= FeatureLevel.Fourth || FrameFormat.KindOf(frame) != MessageKind.Heartbeat) return true;
            var plain = new FrameBuffer();
            MessageEncoder.Write(plain, new Heartbeat(Term: 1, CommitIndex: 0, Round: 0));
            return frame.Length == plain.WrittenSpan.Length;
        }
    }
}
