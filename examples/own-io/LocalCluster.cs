using DEngine;
using DEngine.Storage.Disk;

namespace OwnIo;

/// <summary>The I/O of several nodes on one thread: a queue is the network, and a variable is the clock.</summary>
internal sealed class LocalCluster(Func<uint, IDisk> diskOf, Random random) : IDisposable
{
    private readonly SortedDictionary<uint, (RawNode Node, Counter Counter)> _running = [];
    private readonly Queue<RawMessage> _network = new();
    private TimeSpan _now;

    /// <summary>The share of messages that the network loses, and of those that it delivers again later.</summary>
    public double FaultRate { get; init; }

    public RawNode this[uint id] => _running[id].Node;

    /// <summary>The first start and a restart are the same call: the node reads what its disk holds.</summary>
    /// <param name="id">Nodes 1 to 3 form the cluster.</param>
    /// <param name="isJoining">The node is new to a cluster that runs, or has lost its disk.</param>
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

    /// <summary>Adds through a node, and returns the new sum; null: the outcome is unknown.</summary>
    public long? Add(uint id, long amount)
    {
        (RawNode node, Counter counter) = _running[id];
        RawRequest request = Await(() => node.Propose(counter.Encode(amount), _now));
        return request.Outcome == RawOutcome.Done ? counter.DecodeReply(request.Reply.Span, out _) : null;
    }

    /// <summary>The sum, read linearizably at a node.</summary>
    public long Read(uint id)
    {
        Await(this[id].Read);
        return _running[id].Counter.State;
    }

    /// <summary>Gives an order about the members to the leader, until it is done. Unlike a command, an order may be repeated after an unknown outcome.</summary>
    public void Order(Func<RawNode, TimeSpan, RawRequest> order)
    {
        for (int attempt = 0; attempt < 10; attempt++)
        {
            if (Await(() => order(Leader(), _now)).Outcome == RawOutcome.Done) return;
        }

        throw new TimeoutException("The order has not been carried out.");
    }

    public void Dispose()
    {
        foreach (uint id in _running.Keys.ToArray()) Stop(id);
    }

    /// <summary>Any node if none leads. That node then refuses the order, or carries it to the next leader.</summary>
    private RawNode Leader() => _running.OrderByDescending(running => running.Value.Node.LeaderId == running.Key).First().Value.Node;

    /// <summary>Runs the nodes until a request has its answer. A refused request has had no effect, so it is made again.</summary>
    private RawRequest Await(Func<RawRequest> ask)
    {
        RawRequest request = ask();
        for (TimeSpan deadline = _now + TimeSpan.FromMinutes(1); _now < deadline; RunOnce())
        {
            if (request.Outcome is RawOutcome.Done or RawOutcome.Unknown) return request;
            if (request.Outcome == RawOutcome.Refused) request = ask();
        }

        throw new TimeoutException("No majority of the nodes has answered.");
    }

    /// <summary>The whole contract: hand in what has arrived, step what is due, send what comes out.</summary>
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
