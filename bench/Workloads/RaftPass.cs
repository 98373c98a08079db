using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Bench.Workloads;

/// <summary>
/// Drives a <see cref="RaftNode"/> through passes (iterations of the event loop) for the workloads, in an environment that has no latency and stores
/// nothing.
/// </summary>
internal sealed class RaftPass
{
    public static readonly NodeId Self = new(1), Second = new(2), Third = new(3);

    /// <summary>The log's initial capacity in entries. The log is never compacted here, and its growth is not what is being measured.</summary>
    public const int EntriesMax = 1 << 17;

    private readonly RaftOptions _options = new();
    private TimeSpan _now;

    public RaftPass()
    {
        Raft = new RaftNode(
            Self, new Membership(Self, Second, Third), _options, default, new RaftLog(EntriesMax), DeterministicRandom.For(seed: 1, concern: 1), _now);
    }

    public RaftNode Raft { get; }

    /// <summary>Advances the time by a microsecond, and returns it.</summary>
    public TimeSpan Now() => _now += TimeSpan.FromMicroseconds(1);

    /// <summary>Wins an election and commits the first entry of the term.</summary>
    public void BecomeLeader()
    {
        _now += _options.ElectionTimeoutMax;
        Raft.Tick(_now);
        Raft.OnPreVoteResponse(Second, new PreVoteResponse(Raft.Term + 1, Granted: true), Now());
        EndPass();
        Raft.OnPersisted(Raft.LastTicket, Now());
        Raft.OnVoteResponse(Second, new VoteResponse(Raft.Term, Granted: true), Now());
        Invariant.Holds(Raft.IsLeader, "the only candidate is elected");
        EndPass();
        Raft.OnPersisted(Raft.LastTicket, Now());
        Accept(Second, Raft.Log.LastIndex);
        Accept(Third, Raft.Log.LastIndex);
        EndPass();
    }

    public void Accept(NodeId from, long index) => Raft.OnAppendAccepted(from, new AppendAccepted(Raft.Term, Raft.Log[index].Position, Round: 0), Now());

    /// <summary>Ends a pass as the node's event loop does. Outgoing messages are dropped, and pending writes get their ticket.</summary>
    public void EndPass()
    {
        Raft.FinishPass(Now());
        Effects effects = Raft.Effects;
        if (!effects.Persist.IsEmpty)
        {
            Raft.SealPersist();
            effects.Persist.Reset();
        }

        effects.Outbox.Clear();
        effects.AfterPersist.Clear();
        effects.Events.Clear();
    }
}
