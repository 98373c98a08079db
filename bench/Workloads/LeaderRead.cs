using DEngine.Core.Raft;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Bench.Workloads;

/// <summary>The leader of three nodes accepts one linearizable read, starts a round for it, and releases it when a follower has confirmed the round.</summary>
internal sealed class LeaderRead : IWorkload
{
    private readonly RaftPass _pass = new();
    private long _round;

    public LeaderRead() => _pass.BecomeLeader();

    public void Run()
    {
        RaftNode raft = _pass.Raft;
        bool taken = raft.RequestRead(default, deadline: TimeSpan.MaxValue, _pass.Now());
        _pass.EndPass();
        _round++;
        raft.OnHeartbeatResponse(RaftPass.Second, new HeartbeatResponse(raft.Term, _round), _pass.Now());
        raft.OnHeartbeatResponse(RaftPass.Third, new HeartbeatResponse(raft.Term, _round), _pass.Now());
        Invariant.Holds(taken && raft.TryTakeRead(out _, out _), "a confirmed read is released");
        _pass.EndPass();
    }
}
