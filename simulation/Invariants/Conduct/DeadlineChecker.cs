using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Protocol.Messages;

namespace DEngine.Simulation.Invariants.Conduct;

/// <summary>
/// Every request is answered within a bound, and is called overloaded only at a limit. A write at a leader may wait for as long as that term is led.
/// </summary>
internal sealed class DeadlineChecker(Node node, NodeOptions options, ReadIndexChecker reads)
{
    private readonly RaftNode _raft = node.Raft;
    private readonly List<Open> _open = [];

    /// <summary>A read waits for its index and then for its entries, each under the timeout.</summary>
    private readonly TimeSpan _bound = (options.ForwardTimeout * 4) + Bounds.ForTimeout(options.Raft);

    /// <summary>Writers have outrun a save or a compaction, and wait for it.</summary>
    private bool HoldsPutsBack => node.IsOutgrown || node.Memory.IsBursting || node.IsHistoryInTheWay;

    public void OnWrite(ulong token, int bytes, TimeSpan now) => _open.Add(new Open(token, now)
    {
        LedTerm = _raft.IsLeader ? _raft.Term : null,
        HasRoom = _raft.IsLeader && !HoldsPutsBack && node.PendingWrites < options.PendingWritesMax
            && (node.PendingWrites == 0 || node.PendingWriteBytes + bytes <= options.PendingWriteBytesMax),
    });

    public void OnOperation(ulong token, TimeSpan deadline) => _open.Add(new Open(token, deadline));

    public void OnRead(ulong token, ReadConsistency consistency) =>
        _open.Add(new Open(token, TimeSpan.MinValue) { HasRoom = consistency != ReadConsistency.Eventual && node.PendingReads < options.PendingReadsMax });

    public void OnAnswered(ulong token, bool isServed = false, bool isOverloaded = false)
    {
        reads.OnAnswered(token, isServed);
        int at = 0;
        while (at < _open.Count && _open[at].Token != token) at++;
        if (at == _open.Count) return;

        // On a lone node a write may wait for its values, and memory can run short meanwhile.
        bool hasLostRoom = _open[at].LedTerm is not null && HoldsPutsBack;
        if (isOverloaded && _open[at].HasRoom && !hasLostRoom) throw new ViolationException($"WAIT {node.Id} calls itself overloaded, and has room for request {token}");
        _open.RemoveAt(at);
    }

    public void OnPass(TimeSpan now)
    {
        foreach (Open request in _open)
        {
            if (now < request.NotBefore || (_raft.IsLeader && request.LedTerm == _raft.Term)) continue;

            // A pause or a jump of the clock counts for little: the node may begin the next wait of a request only after it.
            TimeSpan step = now - (request.SeenAt ?? now);
            (request.SeenAt, request.Waited) = (now, request.Waited + (step < options.Raft.ElectionTimeoutMax ? step : options.Raft.ElectionTimeoutMax));
            if (request.Waited > _bound) throw new ViolationException($"WAIT {node.Id} does not answer request {request.Token}, whose time is long over");
        }
    }

    /// <param name="token">The client's.</param>
    /// <param name="notBefore">No answer is owed before this time.</param>
    private sealed class Open(ulong token, TimeSpan notBefore)
    {
        public ulong Token => token;

        public TimeSpan NotBefore => notBefore;

        /// <summary>The term in which this node took the write as leader.</summary>
        public long? LedTerm { get; init; }

        /// <summary>No limit of this node or another stands against it.</summary>
        public bool HasRoom { get; init; }

        public TimeSpan? SeenAt { get; set; }

        public TimeSpan Waited { get; set; }
    }
}
