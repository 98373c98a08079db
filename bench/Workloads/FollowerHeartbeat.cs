using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Bench.Workloads;

/// <summary>A complete node receives a heartbeat frame, and sends its response frame.</summary>
internal sealed class FollowerHeartbeat : IWorkload, INetwork, IPersistence, ISnapshotPort, IReplySink, INodeObserver
{
    private readonly FrameBuffer _frame = new();
    private readonly Node _node;
    private TimeSpan _now;
    private long _ticket;
    private long _responses;
    private long _round;

    public FollowerHeartbeat()
    {
        var start = new NodeStart(
            RaftPass.Self, new Membership(RaftPass.Self, RaftPass.Second, RaftPass.Third), new NodeOptions(), default, new RaftLog(), new KeyValueStore());
        _node = new Node(start, new NodePorts(this, this, this, this, this), DeterministicRandom.For(seed: 1, concern: 1), _now);
        Beat();
        _node.OnPersisted(_ticket, _now);
        _node.Pump(_now);
    }

    public void Run()
    {
        long before = _responses;
        Beat();
        Invariant.Holds(_responses == before + 1, "a heartbeat gets a response");
    }

    public void Send(NodeId target, ReadOnlySpan<byte> frame) => _responses++;

    public void Submit(PersistBatch batch) => _ticket = batch.Ticket;

    public void Submit(SnapshotRequest request) => Invariant.Broken("no snapshot is due");

    public void OnCommandResult(ulong token, CommandStatus status, NodeId leader, ReadOnlySpan<byte> reply) => Invariant.Broken("no request was submitted");

    public void OnOperationResult(ulong token, OperationOutcome outcome, ReadOnlySpan<byte> reply) => Invariant.Broken("no request was submitted");

    public void OnReadResult(ulong token, ReadStatus status, long appliedIndex) => Invariant.Broken("no request was submitted");

    public void OnEvent(NodeEvent happened) => Invariant.Holds(happened is not UndecodableFrame, "a heartbeat can be read");

    private void Beat()
    {
        _now += TimeSpan.FromMicroseconds(1);
        _frame.Reset();
        MessageEncoder.Write(_frame, new Heartbeat(Term: 1, CommitIndex: 0, ++_round));
        _node.Deliver(RaftPass.Second, default, _frame.WrittenSpan, _now);
        _node.Pump(_now);
    }
}
