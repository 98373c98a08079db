using System.Text;
using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Core.Tests.Nodes;

/// <summary>
/// A cluster for tests of digest comparison. It runs complete nodes in one process, with disks that are never slow. Frames arrive immediately,
/// unless a node is cut off.
/// </summary>
internal sealed class ComparedCluster
{
    private readonly Member[] _members;
    private readonly Queue<(NodeId From, NodeId To, byte[] Frame)> _frames = new();
    private readonly HashSet<NodeId> _cutOff = [];
    private TimeSpan _now;

    /// <param name="nodes">The number of nodes, all of which are voters.</param>
    /// <param name="entriesInSnapshot">The number of entries in the snapshot that each node starts with, or 0 for none. The log is empty.</param>
    public ComparedCluster(int nodes, long entriesInSnapshot = 0)
    {
        NodeId[] ids = [.. Enumerable.Range(1, nodes).Select(id => new NodeId((uint)id))];
        _members = [.. ids.Select(id => new Member(this, id, ids, entriesInSnapshot))];
        RunUntil(() => Leader is { Node: var leader } && leader.AppliedIndex > entriesInSnapshot);
    }

    public Member Leader => _members.FirstOrDefault(member => member.Node.Raft.IsLeader && !member.HasStopped)!;

    public Member[] Followers => [.. _members.Where(member => member != Leader && !member.HasStopped)];

    /// <summary>The nodes that have stopped, and why.</summary>
    public List<(NodeId Node, StateDivergedException Reason)> Stopped { get; } = [];

    /// <summary>Decides whether a frame is lost in transit. If it is null, no frame is lost.</summary>
    public Func<NodeId, NodeId, bool>? Loses { get; set; }

    public void CutOff(Member member) => _cutOff.Add(member.Node.Id);

    public void Heal() => _cutOff.Clear();

    public void Put(string key, string value)
    {
        KeyValueCommand command = KeyValueCommand.Put(Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value));
        byte[] payload = new byte[SessionEnvelope.HeaderSize + command.Size];
        byte[] bytes = new byte[command.Size];
        command.Write(bytes);
        new SessionEnvelope(0, 0, 0, bytes).Write(payload);
        Leader.Node.SubmitCommand(1, EntryKind.Command, payload, _now);
        Run(TimeSpan.FromMilliseconds(20));
    }

    public void Run(TimeSpan time)
    {
        TimeSpan end = _now + time;
        RunUntil(() => _now >= end);
    }

    public void RunUntil(Func<bool> isDone)
    {
        for (int i = 0; i < 20_000; i++)
        {
            if (isDone()) return;
            _now += TimeSpan.FromMilliseconds(5);
            foreach (Member member in _members) member.Do(node => node.Tick(_now));
            for (int round = 0; round < 6; round++)
            {
                foreach (Member member in _members) member.Pump(_now);
                while (_frames.TryDequeue(out (NodeId From, NodeId To, byte[] Frame) sent)) Deliver(sent.From, sent.To, sent.Frame);
            }
        }

        Assert.Fail("It has not come to that.");
    }

    /// <summary>Delivers a notice from one node to another. The sender need not have sent it.</summary>
    public void Send(Member from, Member to, in DigestNotice notice)
    {
        var frame = new FrameBuffer();
        MessageEncoder.Write(frame, notice);
        Deliver(from.Node.Id, to.Node.Id, frame.WrittenSpan.ToArray());
    }

    private void Deliver(NodeId from, NodeId to, byte[] frame)
    {
        if (_cutOff.Contains(from) || _cutOff.Contains(to) || Loses?.Invoke(from, to) == true) return;
        _members[to.Value - 1].Do(node => node.Deliver(from, default, frame, _now));
    }

    internal sealed class Member : INetwork, IPersistence, ISnapshotPort, IReplySink, INodeObserver
    {
        private readonly ComparedCluster _cluster;
        private readonly KeyValueStore _store = new();
        private readonly Queue<long> _tickets = new();

        public Member(ComparedCluster cluster, NodeId id, NodeId[] voters, long entriesInSnapshot)
        {
            _cluster = cluster;
            var options = new NodeOptions { DigestInterval = TimeSpan.FromMilliseconds(200) };
            var start = new NodeStart(id, new Membership(voters), options, default, new RaftLog(), _store);
            if (entriesInSnapshot > 0) start = LoneNode.AfterSnapshot(start, entriesInSnapshot);
            Node = new Node(start, new NodePorts(this, this, this, this, this), new DeterministicRandom(id.Value), default);
        }

        public Node Node { get; }

        public bool HasStopped { get; private set; }

        public List<CommandStatus> Commands { get; } = [];

        public List<ReadStatus> Reads { get; } = [];

        public int Mismatches { get; private set; }

        public int Confirmations { get; private set; }

        /// <summary>Flips a bit of a value in this node's memory.</summary>
        public void FlipBitInValue(string key) => StoreMemory.FlipBit(_store, Encoding.UTF8.GetBytes(key));

        public void Do(Action<Node> act)
        {
            if (HasStopped) return;
            try
            {
                act(Node);
            }
            catch (StateDivergedException diverged)
            {
                HasStopped = true;
                _cluster.Stopped.Add((Node.Id, diverged));
            }
        }

        public void Pump(TimeSpan now) => Do(node =>
        {
            node.Pump(now);
            while (_tickets.TryDequeue(out long ticket)) node.OnPersisted(ticket, now);
        });

        public void Send(NodeId target, ReadOnlySpan<byte> frame) => _cluster._frames.Enqueue((Node.Id, target, frame.ToArray()));

        public void Submit(PersistBatch batch) => _tickets.Enqueue(batch.Ticket);

        public void Submit(SnapshotRequest request) => Assert.Fail($"{request} should not be asked for");

        public void OnCommandResult(ulong token, CommandStatus status, NodeId leader, ReadOnlySpan<byte> reply) => Commands.Add(status);

        public void OnOperationResult(ulong token, OperationOutcome outcome, ReadOnlySpan<byte> reply) => Assert.Fail("no operation was submitted");

        public void OnReadResult(ulong token, ReadStatus status, long appliedIndex) => Reads.Add(status);

        public void OnEvent(NodeEvent happened)
        {
            Assert.IsNotType<UndecodableFrame>(happened);
            if (happened is StateDiffers) Mismatches++;
            if (happened is StateConfirmed) Confirmations++;
        }
    }
}
