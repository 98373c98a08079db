using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Protocol.Messages;

namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>
/// Checks that every request gets a response within a bound, and is rejected as overloaded only when a limit is reached. A write at a leader may wait for as
/// long as the node leads that term.
/// </summary>
internal sealed class DeadlineChecker(Node node, NodeOptions options, ReadIndexChecker reads)
{
    private readonly RaftNode _raft = node.Raft;
    private readonly List<Open> _open = [];

    /// <summary>The longest allowed wait, which is that of a forwarded write after others have timed out.</summary>
    private readonly TimeSpan _bound = (options.ForwardTimeout * 8) + Bounds.ForTimeout(options.Raft);

    /// <summary>Whether writers have outrun a save or a compaction, and must wait for it.</summary>
    private bool IsThrottlingWrites => node.IsOutgrown || node.Memory.IsBursting || node.IsBlockedByHistory;

    public void OnWrite(ulong token, int bytes, TimeSpan now) => _open.Add(new Open(token, now)
    {
        LedTerm = _raft.IsLeader ? _raft.Term : null,
        HasCapacity = _raft.IsLeader && !IsThrottlingWrites && node.PendingWrites < options.PendingWritesMax
            && (node.PendingWrites == 0 || node.PendingWriteBytes + bytes <= options.PendingWriteBytesMax),
    });

    public void OnOperation(ulong token, TimeSpan deadline) => _open.Add(new Open(token, deadline));

    public void OnRead(ulong token, ReadConsistency consistency)
    {
        _open.Add(new Open(token, TimeSpan.MinValue) { HasCapacity = consistency != ReadConsistency.Eventual && node.PendingReads < options.PendingReadsMax });
        if (consistency != ReadConsistency.Eventual) reads.OnRead(token, mayUseLease: consistency == ReadConsistency.Lease);
    }

    public void OnResponded(ulong token, bool isServed = false, bool isOverloaded = false)
    {
        reads.OnResponded(token, isServed);
        int at = 0;
        while (at < _open.Count && _open[at].Token != token) at++;
        if (at == _open.Count) return;

        // On a single node, a write may wait for its values, and memory can run short in the meantime.
        bool hasLostCapacity = _open[at].LedTerm is not null && IsThrottlingWrites;
        if (isOverloaded && _open[at].HasCapacity && !hasLostCapacity)
            throw new ViolationException($"WAIT {node.Id} reports that it is overloaded, but has capacity for request {token}");
        _open.RemoveAt(at);
    }

    public void OnPass(TimeSpan now)
    {
        if (node.PendingWrites == 0 && node.PendingWriteBytes != 0)
            throw new ViolationException($"TOLD {node.Id} counts {node.PendingWriteBytes} bytes of pending writes, but no write is pending");
        foreach (Open request in _open)
        {
            if (now < request.NotBefore || (_raft.IsLeader && request.LedTerm == _raft.Term)) continue;

            // A pause or a clock jump counts for at most one election timeout, because the node may begin a request's next wait only afterwards.
            TimeSpan step = now - (request.SeenAt ?? now);
            (request.SeenAt, request.Waited) = (now, request.Waited + (step < options.Raft.ElectionTimeoutMax ? step : options.Raft.ElectionTimeoutMax));
            if (request.Waited > _bound)
                throw new ViolationException($"WAIT {node.Id} does not respond to request {request.Token}, whose deadline has long passed");
        }
    }

    /// <param name="token">The client's token for the request.</param>
    /// <param name="notBefore">The time before which no response is required.</param>
    private sealed class Open(ulong token, TimeSpan notBefore)
    {
        public ulong Token => token;

        public TimeSpan NotBefore => notBefore;

        /// <summary>The term in which this node accepted the write as the leader, or null if it did not.</summary>
        public long? LedTerm { get; init; }

        /// <summary>Whether no limit, on this node or another, justifies rejecting the request.</summary>
        public bool HasCapacity { get; init; }

        public TimeSpan? SeenAt { get; set; }

        public TimeSpan Waited { get; set; }
    }
}
