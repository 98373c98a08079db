using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Frames;
using DEngine.Protocol.Wire.Greeting;

namespace DEngine.Storage.Raw;

/// <summary>Collects the output of the node inside a <see cref="RawNode"/>: messages, disk work and responses.</summary>
internal sealed class RawPorts(RawNodeOptions options, LogWork log, SnapshotWork snapshots) : INetwork, IPersistence, ISnapshotPort, IReplySink, INodeObserver
{
    private readonly Dictionary<ulong, RawRequest> _requests = [];
    private readonly byte[] _hello = new byte[Handshake.HelloBytesMax];
    private List<RawMessage> _messages = [];
    private DirectoryStamp _stamp;
    private ulong _lastToken;

    public IReadOnlyList<RawMessage> TakeMessages()
    {
        if (_messages.Count == 0) return [];
        List<RawMessage> taken = _messages;
        _messages = [];
        return taken;
    }

    /// <returns>The token that identifies the request in the node's response.</returns>
    public ulong Add(RawRequest request)
    {
        _requests.Add(++_lastToken, request);
        return _lastToken;
    }

    /// <summary>Sets the outcome of all pending requests to unknown, because no more responses will arrive.</summary>
    public void AbandonRequests()
    {
        foreach (RawRequest request in _requests.Values) request.Outcome = RawOutcome.Unknown;
        _requests.Clear();
    }

    /// <summary>Returns an address that is derived from the node's ID. The host routes by ID, but a leader adds only a node that has an address.</summary>
    public static string AddressOf(NodeId node) => $"node:{node.Value}";

    public string ConnectedAt(NodeId peer) => AddressOf(peer);

    public void SetDirectory(in DirectoryStamp stamp) => _stamp = stamp;

    /// <summary>
    /// Queues a frame for the host to send. There are no connections, so each frame is preceded by its own handshake, which identifies the sender and its data
    /// directory (Z6).
    /// </summary>
    public void Send(NodeId target, ReadOnlySpan<byte> frame)
    {
        int length = Handshake.Write(_hello, new ClientHello
        {
            VersionMin = Handshake.WireVersion,
            VersionMax = Handshake.WireVersion,
            Role = ConnectionRole.Peer,
            ClusterId = options.ClusterId,
            Sender = new NodeId(options.NodeId),
            Target = target,
            FrameBytesMax = FrameFormat.PeerFrameBytesMax,
            Directory = _stamp,
        });
        byte[] bytes = [.. _hello.AsSpan(0, length), .. frame];
        _messages.Add(new RawMessage(target.Value, bytes));
    }

    public void Submit(PersistBatch batch) => log.Add(batch);

    public void Submit(SnapshotRequest request) => snapshots.Add(request);

    public void OnCommandResult(ulong token, CommandStatus status, NodeId leader, ReadOnlySpan<byte> reply) =>
        Invariant.Broken("a raw node submits operations, not single attempts");

    public void OnOperationResult(ulong token, OperationOutcome outcome, ReadOnlySpan<byte> reply)
    {
        RawRequest request = Take(token);
        if (outcome == OperationOutcome.Applied) (request.Outcome, request.Reply) = (RawOutcome.Done, reply.ToArray());
        else if (outcome == OperationOutcome.Unknown) request.Outcome = RawOutcome.Unknown;
        else (request.Outcome, request.Reason) = (RawOutcome.Refused, outcome.ToString());
    }

    public void OnReadResult(ulong token, ReadStatus status, long appliedIndex)
    {
        RawRequest request = Take(token);
        (request.Outcome, request.Reason) = status == ReadStatus.Ready ? (RawOutcome.Done, null) : (RawOutcome.Refused, status.ToString());
    }

    public void OnEvent(NodeEvent happened) => options.OnEvent?.Invoke(happened.ToString());

    private RawRequest Take(ulong token)
    {
        bool isWaiting = _requests.Remove(token, out RawRequest? request);
        Invariant.Holds(isWaiting, "each request gets only one response");
        return request!;
    }
}
