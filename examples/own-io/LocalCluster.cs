using DEngine;
using DEngine.Storage.Disk;

namespace OwnIo;

/// <summary>Performs the I/O for several nodes on one thread, with a queue as the network and a variable as the clock.</summary>
internal sealed class LocalCluster(Func<uint, IDisk> diskOf, Random random) : IDisposable
{
    private readonly SortedDictionary<uint, (RawNode Node, Counter Counter)> _running = [];
    private readonly Queue<RawMessage> _network = new();
    private TimeSpan _now;

    /// <summary>Gets the fraction of messages that the network drops. The same fraction is duplicated and delivered again later.</summary>
    public double FaultRate { get; init; }

    public RawNode this[uint id] => _running[id].Node;

    /// <summary>Starts or restarts a node. In both cases, the node loads whatever is on its disk.</summary>
    /// <param name="id">The node ID. Nodes 1 to 3 bootstrap the cluster.</param>
    /// <param name="isJoining">True if the node is joining a running cluster, or has lost its disk.</param>
    public void Start(uint id, bool isJoining = false)
    {
        RawNodeOptions options = new() { NodeId = id, Voters = [1, 2, 3], IsJoining = isJoining || id > 3, EntriesPerSnapshot = 20 };
        Counter counter = new();
        _running.Add(id, (new RawNode(options, diskOf(id), counter, (ulong)random.NextInt64(), _now), counter));
    }

    public void Stop(uint id)
    {
        if (_running.Remove(id, out (RawNode Node, Counter) stopped)) stopped.Node.Dispose();
    }

    /// <summary>Proposes an addition on the given node. Returns the new sum, or null if the outcome is unknown.</summary>
    public long? Add(uint id, long amount)
    {
        (RawNode node, Counter counter) = _running[id];
        RawRequest request = Await(() => node.Propose(counter.Encode(amount), _now));
        return request.Outcome == RawOutcome.Done ? counter.DecodeReply(request.Reply.Span, out _) : null;
    }

    /// <summary>Returns the sum, using a linearizable read on the given node.</summary>
    public long Read(uint id)
    {
        Await(this[id].Read);
        return _running[id].Counter.State;
    }

    /// <summary>
    /// Sends a membership change or leadership transfer to the leader, and retries until it succeeds. Unlike a command, such a request is safe to retry after
    /// an unknown outcome.
    /// </summary>
    public void Order(Func<RawNode, TimeSpan, RawRequest> order)
    {
        for (int attempt = 0; attempt < 10; attempt++)
        {
            if (Await(() => order(Leader(), _now)).Outcome == RawOutcome.Done) return;
        }

        throw new TimeoutException("The membership change or leadership transfer did not succeed after 10 attempts.");
    }

    public void Dispose()
    {
        foreach (uint id in _running.Keys.ToArray()) Stop(id);
    }

    /// <summary>Returns the leader, or any node if there is no leader. That node then rejects the request, or forwards it to the next leader.</summary>
    private RawNode Leader() => _running.OrderByDescending(running => running.Value.Node.LeaderId == running.Key).First().Value.Node;

    /// <summary>Runs the nodes until a request completes. A rejected request had no effect, so it is retried.</summary>
    private RawRequest Await(Func<RawRequest> ask)
    {
        RawRequest request = ask();
        for (TimeSpan deadline = _now + TimeSpan.FromMinutes(1); _now < deadline; RunOnce())
        {
            if (request.Outcome is RawOutcome.Done or RawOutcome.Unknown) return request;
            if (request.Outcome == RawOutcome.Refused) request = ask();
        }

        throw new TimeoutException("The request timed out, because a majority of the nodes did not respond.");
    }

    /// <summary>Does everything that a RawNode needs: delivers incoming messages, steps the nodes that are due, and sends their outgoing messages.</summary>
    private void RunOnce()
    {
        _now += TimeSpan.FromMilliseconds(5);
        for (int waiting = _network.Count; waiting > 0; waiting--)
        {
            RawMessage message = _network.Dequeue();
            if (random.NextDouble() < FaultRate) _network.Enqueue(message);
            if (_running.ContainsKey(message.To) && random.NextDouble() >= FaultRate) this[message.To].Receive(message.Bytes.Span, _now);
        }

        foreach ((RawNode node, _) in _running.Values)
        {
            if (node.NextStepAt > _now) continue;
            foreach (RawMessage message in node.Step(_now)) _network.Enqueue(message);
        }
    }
}
