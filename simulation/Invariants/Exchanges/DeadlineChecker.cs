using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants.Exchanges;

/// <summary>
/// A request is answered when its time is over, and the node asks to be woken for that; and at once when the leader that it waits for is no longer known. A
/// follower serves a read only by the word of the leader that it has asked.
/// </summary>
internal sealed class DeadlineChecker(Node node, NodeOptions options)
{
    private readonly RaftNode _raft = node.Raft;
    private readonly List<Open> _open = [];

    public void OnWrite(ulong token, int bytes, TimeSpan now) => _open.Add(new Open(token, null)
    {
        Due = _raft.IsLeader ? null : now + options.ForwardTimeout,
        WaitsFor = (_raft.Term, _raft.Leader),
        HasRoom = _raft.IsLeader && node.PendingWrites < options.PendingWritesMax
            && (node.PendingWrites == 0 || node.PendingWriteBytes + bytes <= options.PendingWriteBytesMax),
    });

    public void OnOperation(ulong token, TimeSpan deadline) => _open.Add(new Open(token, null) { Due = deadline });

    public void OnRead(ulong token, ReadConsistency consistency) =>
        _open.Add(new Open(token, consistency) { HasRoom = node.PendingReads < options.PendingReadsMax });

    /// <summary>A follower asks its leader for the reads that have gathered.</summary>
    public void OnSent(NodeId leader, in ReadIndexRequest request, TimeSpan now)
    {
        foreach (Open read in _open)
        {
            if (read.Due is null && read.Consistency == request.Consistency)
                (read.Due, read.Question, read.WaitsFor) = (now + options.ForwardTimeout, request.Id, (_raft.Term, leader));
        }
    }

    /// <summary>A confirmed read has as long again for its entries to come.</summary>
    public void OnResponse(NodeId from, in ReadIndexResponse response, bool isValid, TimeSpan now)
    {
        foreach (Open read in _open)
        {
            if (read.Question != response.Id || (read.WaitsFor?.Leader ?? from) != from || read.IsConfirmed) continue;
            (read.Due, read.WaitsFor, read.IsConfirmed) = (now + options.ForwardTimeout, null, isValid);
        }
    }

    public void OnAnswered(ulong token, bool isServed = false, bool isOverloaded = false)
    {
        int at = 0;
        while (at < _open.Count && _open[at].Token != token) at++;
        if (at == _open.Count) return;
        if (isServed && _open[at] is { Question: not null, WaitsFor: { } asked })
            throw new ViolationException($"FRESH {node.Id} serves a read, and {asked.Leader}, which it has asked, has not answered");
        if (isOverloaded && _open[at].HasRoom) throw Slow($"calls itself overloaded, and has room for request {token}");
        _open.RemoveAt(at);
    }

    /// <summary>After a pass: an order is repeated, or ends, within an election timeout.</summary>
    public void OnOrderWaits(TimeSpan now)
    {
        if (node.NextDeadline - now > options.Raft.ElectionTimeoutMin) throw Slow("would sleep through the next step of an order");
    }

    public void OnPass(TimeSpan now)
    {
        if (_open.Count == 0) return;
        TimeSpan wakesAt = node.NextDeadline;
        foreach (Open request in _open)
        {
            // A leader's read that is confirmed in this pass may wait for entries that are not applied yet.
            if (request is { Consistency: not null, Question: null } && (request.Due is null || node.AppliedIndex < _raft.CommitIndex))
                request.Due = now + options.ForwardTimeout;
            if (now >= request.Due) throw Slow($"does not answer request {request.Token}, whose time is over");
            if (wakesAt > request.Due) throw Slow($"would sleep through the deadline of request {request.Token}");

            // What comes up at the end of a pass is for the next one, which follows at once.
            if (request.WaitsFor is { } asked && asked != (_raft.Term, _raft.Leader) && _raft.Effects.Events.Count == 0)
                throw Slow($"lets request {request.Token} wait for {asked.Leader} in term {asked.Term}, which leads no more");
        }
    }

    private ViolationException Slow(string what) => new($"WAIT {node.Id} {what}");

    /// <param name="token">The client's.</param>
    /// <param name="consistency">Null: it is no read.</param>
    private sealed class Open(ulong token, ReadConsistency? consistency)
    {
        public ulong Token => token;

        public ReadConsistency? Consistency => consistency;

        public TimeSpan? Due { get; set; }

        /// <summary>The leader whose answer or commit it waits for, which may be this node.</summary>
        public (long Term, NodeId Leader)? WaitsFor { get; set; }

        /// <summary>The number under which the leader has been asked for a read.</summary>
        public ulong? Question { get; set; }

        /// <summary>No limit of this node or another stands against it.</summary>
        public bool HasRoom { get; init; }

        public bool IsConfirmed { get; set; }
    }
}
