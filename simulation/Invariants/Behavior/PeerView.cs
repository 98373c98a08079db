using DEngine.Core.Replication;
using DEngine.Protocol.Identity;

namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>Records what a leader and one peer have actually exchanged in one term.</summary>
/// <param name="progress">The leader's own record of the peer's progress.</param>
/// <param name="since">When the leader was elected, or the peer was added.</param>
internal sealed class PeerView(PeerProgress progress, TimeSpan since)
{
    public PeerProgress Progress => progress;

    /// <summary>When any frame last arrived in the peer's name.</summary>
    public TimeSpan LastContactAt { get; set; } = since;

    /// <summary>When the last heartbeat, append or snapshot chunk was sent to the peer, or null before the first pass has ended.</summary>
    public TimeSpan? SentAt { get; set; }

    /// <summary>The incarnation that the peer's valid frames come from, or none if no valid frame has arrived.</summary>
    public Incarnation Incarnation { get; set; }

    /// <summary>Whether the leader may distrust the peer's acknowledgments, because the peer has restarted, is recovering, or sent an invalid frame.</summary>
    public bool IsDoubtful { get; set; }

    /// <summary>The highest index that the peer has acknowledged, among the positions that the leader could match with its log.</summary>
    public long Acknowledged { get; set; }
}
