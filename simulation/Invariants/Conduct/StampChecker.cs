using DEngine.Core.Raft;
using DEngine.Protocol.Log;

namespace DEngine.Simulation.Invariants.Conduct;

/// <summary>Between two entries of a leader the cluster's time goes on as that leader's clock does, to a millisecond.</summary>
internal sealed class StampChecker(RaftNode raft)
{
    private (long Term, TimeSpan Offset) _first;

    /// <summary>A leader has appended an entry.</summary>
    public void OnAppended(TimeSpan stamp, TimeSpan now)
    {
        if (_first.Term != raft.Term) _first = (raft.Term, stamp - now);
        TimeSpan off = stamp - now - _first.Offset;
        if (off.Duration() >= TimeSpan.FromMilliseconds(1) && stamp < EntryStamp.TimeMax)
            throw new ViolationException($"TOLD {raft.Id} gives an entry a time that is {off.TotalMilliseconds} ms off its clock");
    }
}
