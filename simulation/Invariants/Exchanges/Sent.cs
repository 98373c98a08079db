using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Simulation.Invariants.Conduct;

namespace DEngine.Simulation.Invariants.Exchanges;

/// <summary>A frame that has left a node.</summary>
internal readonly record struct Sent(NodeId To, byte[] Frame)
{
    public MessageKind Kind => FrameFormat.KindOf(Frame);

    /// <summary>The messages of one kind among some frames, in order.</summary>
    public static List<(NodeId To, TMessage Message)> All<TMessage>(List<Sent> frames)
        where TMessage : struct, IPeerMessage<TMessage>
    {
        List<(NodeId, TMessage)> found = [];
        foreach (Sent sent in frames)
        {
            if (sent.Kind == TMessage.Kind) found.Add((sent.To, Heard.Read<TMessage>(sent.Frame)));
        }

        return found;
    }
}
