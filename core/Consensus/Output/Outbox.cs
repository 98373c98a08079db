using System.Runtime.InteropServices;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Output;

/// <summary>
/// An ordered queue of outgoing messages. Each kind of message has its own typed list, called a lane, so that no message is boxed. Lanes keep their memory
/// between passes.
/// </summary>
internal sealed class Outbox
{
    private readonly List<Envelope> _order = [];
    private readonly Lane?[] _lanes = new Lane?[(int)MessageKind.ClientCommand];

    public int Count => _order.Count;

    public bool IsEmpty => _order.Count == 0;

    /// <summary>Adds a message. The entries of an append are read from the log when it leaves.</summary>
    public void Send<TMessage>(NodeId to, in TMessage message)
        where TMessage : struct, IPeerMessage<TMessage>
    {
        Lane<TMessage> lane = LaneOf<TMessage>();
        _order.Add(new Envelope(to, lane, lane.Messages.Count));
        lane.Messages.Add(message);
    }

    public void Clear()
    {
        foreach (ref readonly Envelope envelope in CollectionsMarshal.AsSpan(_order)) envelope.Lane.Clear();
        _order.Clear();
    }

    /// <summary>Hands every message to the sender, in order. The outbox is unchanged.</summary>
    internal void SendAll(MessageSender sender)
    {
        foreach (ref readonly Envelope envelope in CollectionsMarshal.AsSpan(_order)) envelope.Lane.Send(envelope, sender);
    }

    /// <summary>
    /// Adds later messages that wait for the same write. Each replaces an earlier message of the same kind to the same peer, so the number of waiting messages
    /// does not grow with the time that the disk takes (S3). No response is lost, because the newer message conveys at least as much, or belongs to a newer
    /// term.
    /// </summary>
    internal void AddPromises(Outbox later)
    {
        foreach (ref readonly Envelope envelope in CollectionsMarshal.AsSpan(later._order)) envelope.Lane.Renew(envelope, this);
    }

    private void Renew<TMessage>(NodeId to, in TMessage later)
        where TMessage : struct, IPeerMessage<TMessage>
    {
        Lane<TMessage> lane = LaneOf<TMessage>();
        foreach (ref readonly Envelope held in CollectionsMarshal.AsSpan(_order))
        {
            if (held.To != to || held.Lane != lane) continue;
            lane.Messages[held.Slot] = TMessage.Renew(lane.Messages[held.Slot], later);
            return;
        }

        Send(to, later);
    }

    private Lane<TMessage> LaneOf<TMessage>()
        where TMessage : struct, IPeerMessage<TMessage> => (Lane<TMessage>)(_lanes[(int)TMessage.Kind] ??= new Lane<TMessage>());

    private readonly record struct Envelope(NodeId To, Lane Lane, int Slot);

    private abstract class Lane
    {
        public abstract void Send(in Envelope envelope, MessageSender sender);

        public abstract void Renew(in Envelope envelope, Outbox held);

        public abstract void Clear();
    }

    private sealed class Lane<TMessage> : Lane
        where TMessage : struct, IPeerMessage<TMessage>
    {
        public List<TMessage> Messages { get; } = [];

        public override void Send(in Envelope envelope, MessageSender sender) => sender.Send(envelope.To, Messages[envelope.Slot]);

        public override void Renew(in Envelope envelope, Outbox held) => held.Renew(envelope.To, Messages[envelope.Slot]);

        public override void Clear() => Messages.Clear();
    }
}
