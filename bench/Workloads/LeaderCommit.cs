using DEngine.Core.Raft;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Bench.Workloads;

/// <summary>The leader of three nodes accepts one proposal, sends it, persists it, receives both followers' acknowledgements and commits it.</summary>
internal sealed class LeaderCommit : IWorkload
{
    private readonly RaftPass _pass = new();
    private readonly byte[] _payload = new byte[Sizes.Payload];

    public LeaderCommit() => _pass.BecomeLeader();

    public void Run()
    {
        RaftNode raft = _pass.Raft;
        bool taken = raft.Propose(EntryKind.Command, _payload, _pass.Now(), out LogPosition position);
        _pass.EndPass();
        _pass.Accept(RaftPass.Second, position.Index);
        raft.OnPersisted(raft.LastTicket, _pass.Now());
        _pass.Accept(RaftPass.Third, position.Index);
        _pass.EndPass();
        Invariant.Holds(taken && raft.CommitIndex == position.Index, "the proposed entry is committed");
    }
}
