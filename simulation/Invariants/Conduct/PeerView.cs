using DEngine.Core.Replication;
using DEngine.Protocol.Identity;

namespace DEngine.Simulation.Invariants.Conduct;

/// <summary>What has really passed between a leader and one peer in one term.</summary>
/// <param name="progress">The leader's own account of it.</param>
/// <param name="since">When the leader was elected, or the peer was added.</param>
internal sealed class PeerView(PeerProgress progress, TimeSpan since)
{
    public PeerProgress Progress => progress;

    /// <summary>When its last valid answer came.</summary>
    public TimeSpan AnsweredAt { get; set; } = since;

    /// <summary>When anything last came in its name.</summary>
    public TimeSpan HeardAt { get; set; } = since;

    /// <summary>When the last heartbeat, append or part of a snapshot left for it; null before the first pass is over.</summary>
    public TimeSpan? SentAt { get; set; }

    /// <summary>The life that its valid frames come from; none: none has come.</summary>
    public Incarnation Life { get; set; }

    /// <summary>It has started again, recovers, or a frame of it was not valid: the leader may disbelieve what it acknowledges.</summary>
    public bool IsDoubtful { get; set; }

    /// <summary>The highest index that it has acknowledged, of what the leader could compare.</summary>
    public long Acknowledged { get; set; }
}
