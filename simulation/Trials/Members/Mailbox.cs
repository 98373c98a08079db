using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Simulation.Trials.Members;

/// <summary>The network of a node whose peers are played by a trial: it keeps what is sent.</summary>
internal sealed class Mailbox : INetwork
{
    private readonly MessageDecoder _decoder = new();
    private readonly List<(NodeId To, object Message)> _sent = [];

    public Dictionary<NodeId, string?> Connections { get; } = [];

    public IReadOnlyList<PeerRoute> Routes { get; private set; } = [];

    public int RouteChanges { get; private set; }

    /// <summary>What has been sent of one kind since that was last taken.</summary>
    public List<(NodeId To, TMessage Message)> Take<TMessage>()
    {
        List<(NodeId, TMessage)> taken = [];
        foreach ((NodeId to, object message) in _sent)
        {
            if (message is TMessage sought) taken.Add((to, sought));
        }

        _sent.RemoveAll(sent => sent.Message is TMessage);
        return taken;
    }

    public void Clear() => _sent.Clear();

    public void Send(NodeId target, ReadOnlySpan<byte> frame)
    {
        var handler = new Handler(_sent, target);
        Invariant.Holds(_decoder.DecodePeerMessage(frame, ref handler) == DecodeError.None, "what a node sends can be read");
    }

    public void SetRoutes(IReadOnlyList<PeerRoute> routes) => (Routes, RouteChanges) = (routes, RouteChanges + 1);

    public string? ConnectedAt(NodeId peer) => Connections.GetValueOrDefault(peer);

    private readonly struct Handler(List<(NodeId To, object Message)> sent, NodeId target) : IPeerMessageHandler
    {
        public void OnMessage<TMessage>(in TMessage message, in Attachment attachment)
            where TMessage : struct, IPeerMessage<TMessage> => sent.Add((target, message));
    }
}
