using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Writes;

/// <summary>
/// Keeps a write that cannot reach a majority out of the log, where its outcome would become unknown. It also rejects a write that arrives during a leadership
/// transfer.
/// </summary>
internal sealed class QuorumCheck(RaftNode raft, INetwork network) : IWriteCheck
{
    /// <summary>Whether this node and the voters that it is connected to form a majority.</summary>
    public bool IsConnected =>
        raft.Membership.ReachedByQuorum((raft.Id, network), static (own, voter) => voter == own.Id || own.network.IsConnected(voter) ? 1 : 0) > 0;

    public WriteCheckResult Check(in Write write, TimeSpan now) => raft.TakesProposals && IsConnected ? null : Rejection.NoLeader;
}
