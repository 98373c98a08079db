namespace DEngine.Core.Nodes;

/// <summary>
/// Defines the order of a pass, which is the same with real threads as in the simulator. The node first processes the inputs that have arrived, and then
/// advances its clock. It then decides, sends, applies and publishes (<see cref="Node.Pump"/>). Only then are callers woken, once each.
/// </summary>
internal sealed class NodePass(Node node, IPassPort port)
{
    /// <summary>The number of passes so far.</summary>
    public long Count { get; private set; }

    /// <summary>Runs one pass.</summary>
    public void Run()
    {
        port.TakeArrivals();

        // The clock is read after the arrivals are taken, so that none of them gets a timestamp from before it was sent. A follower protects a leader, and
        // therefore the leader's lease, starting from that timestamp.
        TimeSpan now = port.Now;
        port.StepArrivals(now);
        node.Tick(now);
        node.Send(now);

        // Peers need not wait while this node applies.
        if (node.AppliedIndex < node.Raft.CommitIndex) port.FlushLinks();
        node.Apply(now);
        port.FlushLinks();
        port.WakeCallers();
        Count++;
    }
}

/// <summary>The environment in which a pass runs. Its members are called on the event loop.</summary>
internal interface IPassPort
{
    /// <summary>The node's monotonic clock.</summary>
    TimeSpan Now { get; }

    /// <summary>
    /// Waits until an input has arrived, or until the node's deadline (<see cref="Node.NextDeadline"/>), and takes the inputs that have arrived.
    /// </summary>
    void TakeArrivals();

    /// <summary>Passes the inputs that were taken to the node, in order.</summary>
    void StepArrivals(TimeSpan now);

    /// <summary>Flushes the messages that have not gone out yet. A link's sender may already have picked up a message as soon as it was queued.</summary>
    void FlushLinks();

    /// <summary>Wakes the callers that have responses waiting.</summary>
    void WakeCallers();
}
