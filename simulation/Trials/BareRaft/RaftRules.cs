using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Trials.BareRaft;

/// <summary>The promises of one concern. They keep books of their own on what the node does not show, and take from it only what other rules judge.</summary>
internal abstract class RaftRules(RaftBench bench)
{
    protected RaftBench Bench { get; } = bench;

    protected RaftNode Raft { get; } = bench.Raft;

    protected RaftOptions Options { get; } = bench.Start.Options;

    protected Membership Members => Raft.Membership;

    protected TimeSpan Now => Bench.Now;

    protected NodeId From => Bench.From;

    protected object Input => Bench.Input;

    /// <summary>The entry at the commit index is of the present term.</summary>
    protected bool IsTermCommitted => Raft.Log.Contains(new LogPosition(Raft.Term, Raft.CommitIndex));

    /// <summary>Before the node gets the input: works out what is due.</summary>
    public abstract void Foresee();

    /// <summary>After the node has got it, and once after the start.</summary>
    public abstract void Judge();
}
