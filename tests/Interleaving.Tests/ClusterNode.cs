using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Reads;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Runtime.EventLoop;

namespace DEngine.Interleaving.Tests;

/// <summary>
/// A node whose loop pass has a scheduling point (a step) at each action that other threads can see: publishing the read permit, publishing the
/// state, and each send.
/// </summary>
internal sealed class ClusterNode : INetwork, IPersistence, ISnapshotPort, IReplySink, INodeObserver, IStateMachine, IPassPort, IKeyValueReader
{
    private readonly KeyValueStore _store = new();
    private readonly Queue<long> _tickets = new();
    private readonly NodePass _pass;

    public ClusterNode(NodeId id, NodeId[] members)
    {
        var start = new NodeStart(id, new Membership(members), new NodeOptions(), default, new RaftLog(), this);
        Node = new Node(start, new NodePorts(this, this, this, this, this, new SteppedPermit()), new DeterministicRandom(id.Value), default);
        _pass = new NodePass(Node, this);
    }

    public Node Node { get; }

    public Queue<(NodeId To, byte[] Frame)> Sent { get; } = new();

    /// <summary>Called after a frame is sent.</summary>
    public Action? OnSent { get; set; }

    public TimeSpan Now { get; set; } = TimeSpan.FromSeconds(1);

    public ulong StateDigest => _store.StateDigest;

    /// <summary>Puts a value under a key, without a log.</summary>
    public static void Apply(KeyValueStore store, long index, string key, string value) =>
        store.Apply(new(index), Command(key, value), new ArrayBufferWriter<byte>());

    public static string Value(KeyValueView view, string key) =>
        view.TryGet(Encoding.UTF8.GetBytes(key), out KeyValueRecord? record) ? Encoding.UTF8.GetString(record.Value.Span) : "";

    public void Put(string value)
    {
        byte[] command = Command("x", value);
        byte[] payload = new byte[SessionEnvelope.HeaderSize + command.Length];
        new SessionEnvelope(0, 0, 0, command).Write(payload);
        Node.SubmitCommand(1, EntryKind.Command, payload, Now);
    }

    public void Pass()
    {
        _pass.Run();
        if (_tickets.Count > 0) _pass.Run();
    }

    public void TakeArrivals()
    {
    }

    public void StepArrivals(TimeSpan now)
    {
        while (_tickets.TryDequeue(out long ticket)) Node.OnPersisted(ticket, now);
    }

    public void FlushLinks()
    {
    }

    public void WakeCallers()
    {
    }

    public void Send(NodeId target, ReadOnlySpan<byte> frame)
    {
        ThreadSet.Step("send");
        Sent.Enqueue((target, frame.ToArray()));
        OnSent?.Invoke();
    }

    public void Submit(PersistBatch batch) => _tickets.Enqueue(batch.Ticket);

    public void Submit(SnapshotRequest request)
    {
    }

    public void OnCommandResult(ulong token, CommandStatus status, NodeId leader, ReadOnlySpan<byte> reply)
    {
    }

    public void OnOperationResult(ulong token, OperationOutcome outcome, ReadOnlySpan<byte> reply)
    {
    }

    public void OnReadResult(ulong token, ReadStatus status, long appliedIndex)
    {
    }

    public void OnEvent(NodeEvent happened) => Assert.IsNotType<UndecodableFrame>(happened);

    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply) => _store.Apply(context, command, reply);

    public void Publish(long appliedIndex)
    {
        ThreadSet.Step("publish");
        _store.Publish(appliedIndex);
    }

    public IStateCapture Capture() => _store.Capture();

    public IStateRestore BeginRestore() => _store.BeginRestore();

    public void Restore(IStateRestore restore, long appliedIndex) => _store.Restore(restore, appliedIndex);

    public bool TryGet(ReadOnlySpan<byte> key, [NotNullWhen(true)] out KeyValueRecord? record)
    {
        ThreadSet.Step("value");
        return _store.TryGet(key, out record);
    }

    public KeyValueScan Scan(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> after, int limit, long bytesMax, IList<KeyValueRecord> output) =>
        _store.Scan(prefix, after, limit, bytesMax, output);

    private static byte[] Command(string key, string value)
    {
        KeyValueCommand command = KeyValueCommand.Put(Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value));
        byte[] bytes = new byte[command.Size];
        command.Write(bytes);
        return bytes;
    }

    /// <summary>The production read permit, with a scheduling point before each of its two operations.</summary>
    private sealed class SteppedPermit : IPublishedPermit
    {
        private readonly PublishedPermit _permit = new();

        public long Read()
        {
            ThreadSet.Step("permit?");
            return _permit.Read();
        }

        public void Publish(long value)
        {
            ThreadSet.Step("permit");
            _permit.Publish(value);
        }
    }
}
