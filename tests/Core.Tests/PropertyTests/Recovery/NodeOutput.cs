using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Tests.PropertyTests.Recovery;

/// <summary>The messages and events that a node produced in one pass.</summary>
internal sealed class NodeOutput : INetwork, INodeObserver
{
    private readonly MessageDecoder _decoder = new();
    private readonly List<(NodeId To, object Message, Entry[] Entries)> _sent = [];

    public List<NodeEvent> Events { get; } = [];

    public IEnumerable<(NodeId To, T Message, Entry[] Entries)> Sent<T>() =>
        _sent.Where(sent => sent.Message is T).Select(sent => (sent.To, (T)sent.Message, sent.Entries));

    public void Clear()
    {
        _sent.Clear();
        Events.Clear();
    }

    public void Send(NodeId target, ReadOnlySpan<byte> frame)
    {
        var reader = new Reader(this, target);
        RecoveryAssert.Same("what the decoder says of a node's frame", DecodeError.None, _decoder.DecodePeerMessage(frame, ref reader));
    }

    public void OnEvent(NodeEvent happened)
    {
        Events.Add(happened);
    }

    private void Add(NodeId to, object message, Entry[] entries)
    {
        _sent.Add((to, message, entries));
    }

    private readonly struct Reader(NodeOutput output, NodeId to) : IPeerMessageHandler
    {
        public void OnMessage<TMessage>(in TMessage message, in Attachment attachment)
            where TMessage : struct, IPeerMessage<TMessage> => output.Add(to, message, attachment.Entries.ToArray());
    }
}
