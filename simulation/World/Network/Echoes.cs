using DEngine.Protocol.Wire;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.World.Network;

/// <summary>
/// Keeps the most recent frames that were sent to one node, whether or not they arrived, so that they can be redelivered after the cluster has moved on. It
/// also keeps some frames of each kind for longer, because the most important kinds are sent most rarely.
/// </summary>
internal sealed class Echoes
{
    public const int FramesKept = 128;

    /// <summary>The number of frames that are kept for each kind.</summary>
    public const int FramesKeptPerKind = 64;

    private readonly Queue<Sent> _sent = new(FramesKept);
    private readonly Queue<Sent>?[] _byKind = new Queue<Sent>?[(int)MessageKind.ClientCommand];

    public void Add(in FrameName name, SimulatedFrame frame)
    {
        var sent = new Sent(name, frame);
        Add(_sent, sent, FramesKept);
        if (name.Kind is not { } kind) return;
        Add(_byKind[(int)kind] ??= new Queue<Sent>(FramesKeptPerKind), sent, FramesKeptPerKind);
    }

    /// <summary>Returns the frames to redeliver, in the order in which they were sent.</summary>
    public IEnumerable<Sent> Of(EchoStep step)
    {
        Queue<Sent>? sent = step.Kind is { } kind ? _byKind[(int)kind] : _sent;
        return sent is null ? [] : sent.Skip(Math.Max(0, sent.Count - step.Back)).Take(step.Count);
    }

    private static void Add(Queue<Sent> queue, in Sent sent, int kept)
    {
        if (queue.Count == kept) queue.Dequeue();
        queue.Enqueue(sent);
    }

    internal readonly record struct Sent(FrameName Name, SimulatedFrame Frame);
}
