using System.Buffers;
using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Core.Tests.Nodes;

/// <summary>One node without any other: the test plays the peers, the disk and the clients.</summary>
internal sealed class LoneNode : INetwork, IPersistence, ISnapshotPort, IReplySink, INodeObserver
{
    private readonly Queue<long> _tickets = new();

    public List<byte[]> Sent { get; } = [];

    public List<(ulong Token, ReadStatus Status)> Reads { get; } = [];

    public List<(ulong Token, CommandStatus Status)> Commands { get; } = [];

    public Node Start(uint voters) => Start(voters, start => start);

    /// <summary>Starts the node with an initial state that the caller modifies.</summary>
    public Node Start(uint voters, Func<NodeStart, NodeStart> change)
    {
        NodeId[] ids = [.. Enumerable.Range(1, (int)voters).Select(id => new NodeId((uint)id))];
        var start = new NodeStart(ids[0], new Membership(ids), new NodeOptions(), default, new RaftLog(), new KeyValueStore());
        return new Node(change(start), new NodePorts(this, this, this, this, this), new DeterministicRandom(1), default);
    }

    /// <summary>Returns the initial state of a node whose snapshot holds this many entries of term 1, and whose log begins after it.</summary>
    public static NodeStart AfterSnapshot(in NodeStart start, long entries)
    {
        var applier = new Applier(new KeyValueStore(), start.Options.Sessions);
        for (long index = 1; index <= entries; index++) applier.Apply(new Entry(new LogPosition(1, index), EntryKind.Noop, default), out _);
        applier.Publish();
        var restore = new SnapshotRestore(new SessionTable(start.Options.Sessions), start.StateMachine.BeginRestore());
        using SnapshotCapture capture = applier.Capture(start.Membership);
        var piece = new ArrayBufferWriter<byte>();
        for (; capture.WriteNext(piece, out SnapshotSection section); piece.ResetWrittenCount()) restore.Read(section, piece.WrittenSpan);
        return start with
        {
            HardState = new HardState(capture.Last.Term, NodeId.None),
            Log = new RaftLog(start: capture.Last),
            Snapshot = new SnapshotId(capture.Last, Bytes: 1, Checksum: 0),
            Restore = restore,
        };
    }

    public static byte[] Frame(Action<FrameBuffer> write)
    {
        var buffer = new FrameBuffer();
        write(buffer);
        return buffer.WrittenSpan.ToArray();
    }

    /// <summary>Returns the id of the only request that was sent, which is the first field of its body.</summary>
    public ulong ReadIndexRequested() => BitConverter.ToUInt64(Assert.Single(Sent), FrameFormat.OverheadBytes);

    public void Persist(Node node, TimeSpan now)
    {
        while (_tickets.TryDequeue(out long ticket)) node.OnPersisted(ticket, now);
    }

    /// <summary>Handles snapshot requests. By default, any request fails the test.</summary>
    public Action<SnapshotRequest> OnSnapshotRequest { get; init; } = request => Assert.Fail($"{request} should not be asked for");

    public void Submit(SnapshotRequest request) => OnSnapshotRequest(request);

    /// <summary>The node's directory stamp at the time it sent each frame.</summary>
    public List<DirectoryStamp> SentAs { get; } = [];

    private DirectoryStamp _directory;

    public void SetDirectory(in DirectoryStamp stamp) => _directory = stamp;

    public void Send(NodeId target, ReadOnlySpan<byte> frame)
    {
        Sent.Add(frame.ToArray());
        SentAs.Add(_directory);
    }

    public void Submit(PersistBatch batch) => _tickets.Enqueue(batch.Ticket);

    public void OnCommandResult(ulong token, CommandStatus status, NodeId leader, ReadOnlySpan<byte> reply) => Commands.Add((token, status));

    public void OnOperationResult(ulong token, OperationOutcome outcome, ReadOnlySpan<byte> reply) => Assert.Fail("no operation was submitted");

    public void OnReadResult(ulong token, ReadStatus status, long appliedIndex) => Reads.Add((token, status));

    /// <summary>The errors of rejected frames. If it is null, a rejected frame fails the test.</summary>
    public List<DecodeError>? Rejected { get; init; }

    public void OnEvent(NodeEvent happened)
    {
        if (happened is not UndecodableFrame { Reason: var reason }) return;
        if (Rejected is null) Assert.Fail($"undecodable: {reason}");
        Rejected.Add(reason);
    }
}
