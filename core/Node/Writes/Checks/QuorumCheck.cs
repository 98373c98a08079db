using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Writes;

/// <summary>A write that cannot reach a majority stays out of the log, where its outcome would become unknown. So does one that comes during a hand-over.</summary>
internal sealed class QuorumCheck(RaftNode raft, INetwork network) : IWriteCheck
{
    /// <summary>This node and the voters that it has a connection to are a majority.</summary>
    public bool IsConnected => raft.Membership.ReachedByQuorum((raft.Id, network), static (own, voter) => voter == own.Id || own.network.IsConnected(voter) ? 1 : 0) > 0;

    public Verdict Judge(in Write write, TimeSpan now) => raft.TakesProposals && IsConnected ? null : Refusal.NoLeader;
}
