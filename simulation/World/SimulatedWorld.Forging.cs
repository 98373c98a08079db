using DEngine.Core.Output;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World.Network;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.World;

/// <summary>Makes a faulty node send messages that no correct node would send (M2).</summary>
internal sealed partial class SimulatedWorld
{
    private readonly HashSet<NodeId> _forgers = [];
    private readonly HashSet<(NodeId Hearer, MessageKind Kind)> _forged = [];
    private readonly HashSet<NodeId> _copied = [];

    /// <summary>Whether a frame of a kind has been forged for a node.</summary>
    public bool HasForged(NodeId receiver, MessageKind kind) => _forged.Contains((receiver, kind));

    /// <summary>Returns whether a copy of a node's data directory has sent a message, with a later incarnation than the node's.</summary>
    public bool WasCopied(NodeId node) => _copied.Contains(node);

    /// <summary>Returns whether the step would have an effect: both nodes are running, and the receiver can detect the forgery.</summary>
    public bool CanForge(ForgeStep step) => WriteForged(step) is not null;

    /// <summary>Returns whether a node has sent a forged message.</summary>
    public bool IsForger(NodeId node) => _forgers.Contains(node);

    /// <summary>
    /// Checks that a node rejects a message as impossible only if its sender has forged something. The exception is a receiver that is not on its own data
    /// directory: it has forgotten what it sent itself, and does not know that yet.
    /// </summary>
    public void OnRejected(SimulatedNode receiver, RejectedMessage rejected)
    {
        bool isRight = _forgers.Contains(rejected.From) || !receiver.HasOwnDirectory;
        if (!isRight) throw new ViolationException($"WORD {receiver.Id} rejects a message from a correct node: {rejected}");
        receiver.Rejected++;
    }

    private void Forge(SimulatedNode receiver, ForgeStep step)
    {
        if (WriteForged(step) is not { } frame) return;
        SimulatedNode forgingNode = _nodes[step.From];
        DirectoryStamp stamp = forgingNode.Node!.Raft.Stamp;
        if (step.What == Forgery.CopyOfDirectory)
        {
            _copied.Add(forgingNode.Id);
            var copy = new SenderDirectory(NextIncarnation(stamp, (uint)step.By), Incarnation: null);
            Network.Forge(forgingNode.Position, receiver.Position, new SimulatedFrame(frame, copy, IsForged: true));
            return;
        }

        SendAs(forgingNode, receiver, frame);
    }

    private void Send(SimulatedNode receiver, SendStep step)
    {
        SimulatedNode forgingNode = _nodes[step.From];
        if (forgingNode.Node is not null) SendAs(forgingNode, receiver, new HandMadeFrame(step, forgingNode, receiver, this).Encode());
    }

    private void SendAs(SimulatedNode forgingNode, SimulatedNode receiver, byte[] frame)
    {
        _forged.Add((receiver.Id, FrameFormat.KindOf(frame)));
        _forgers.Add(forgingNode.Id);
        var sender = new SenderDirectory(forgingNode.Node!.Raft.Stamp, forgingNode.Truth.Past);
        Network.Forge(forgingNode.Position, receiver.Position, new SimulatedFrame(frame, sender, IsForged: true));
    }

    private static DirectoryStamp NextIncarnation(in DirectoryStamp stamp, uint nonce) => stamp with
    {
        Incarnation = new Incarnation(stamp.Incarnation.Starts + 1, nonce, stamp.Incarnation.Level),
        Past = stamp.Past.After(stamp.Incarnation),
    };

    private byte[]? WriteForged(ForgeStep step)
    {
        SimulatedNode forgingNode = _nodes[step.From];
        SimulatedNode receiver = _nodes[step.Node];
        if (forgingNode == receiver || forgingNode.Node is null || receiver.Node is null) return null;

        // A frame that is delayed in transit may have become legitimate by the time that it arrives.
        if (receiver.PausedUntil > Queue.Now || receiver.BusyUntil > Queue.Now || !Network.IsOpen(forgingNode.Position, receiver.Position)) return null;

        // If nothing responds at a node's address, a copy of its data directory is accepted as the node.
        if (step.What == Forgery.CopyOfDirectory && Dials.IncarnationAt(receiver, forgingNode.Position) != forgingNode.Node.Raft.Incarnation) return null;
        return new Forger(forgingNode, receiver, Network).Write(step.What, step.By);
    }
}
