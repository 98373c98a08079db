using DEngine.Core.Raft;
using DEngine.Protocol.Log;

namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>Checks that between two entries of one leader, the cluster time advances as that leader's clock does, to within a millisecond.</summary>
internal sealed class StampChecker(RaftNode raft)
{
    private (long Term, TimeSpan Offset) _first;

    /// <summary>Checks the timestamp of an entry that a leader has appended.</summary>
    public void OnAppended(TimeSpan stamp, TimeSpan now)
    {
        if (_first.Term != raft.Term) _first = (raft.Term, stamp - now);
        TimeSpan off = stamp - now - _first.Offset;
        if (off.Duration() >= TimeSpan.FromMilliseconds(1) && stamp < EntryStamp.TimeMax)
            throw new ViolationException($"TOLD {raft.Id} gives an entry a time that is {off.TotalMilliseconds} ms off its clock");
    }
}
