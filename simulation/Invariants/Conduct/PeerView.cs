using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;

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

    /// <summary>The life that its valid frames come from; none: none has come.</summary>
    public Incarnation Life { get; set; }

    /// <summary>It has started again, recovers, or a frame of it was not valid: the leader may disbelieve what it acknowledges.</summary>
    public bool IsDoubtful { get; set; }

    /// <summary>The highest index that it has acknowledged, of what the leader could compare.</summary>
    public long Acknowledged { get; set; }

    /// <summary>The latest round that it has confirmed.</summary>
    public long Confirmed { get; set; }

    /// <summary>Where the last append has ended, and when it left; null: none has.</summary>
    public (long Index, TimeSpan At)? Sent { get; set; }

    /// <summary>It has said something since for which the leader may go back.</summary>
    public bool MayRewind { get; set; } = true;

    /// <summary>An append has left for it in this pass.</summary>
    public bool IsSentInPass { get; set; }

    /// <summary>The leader was looking for where the logs agree when the last pass ended.</summary>
    public bool WasProbed { get; set; } = true;

    /// <summary>When the last heartbeat left that asks for an answer.</summary>
    public TimeSpan BeatAt { get; set; } = since;

    /// <summary>The highest commit index that it has been sent.</summary>
    public long CommitSent { get; set; }

    /// <summary>The snapshot that it is sent.</summary>
    public SnapshotId Snapshot { get; set; }

    /// <summary>Where the bytes of it end that were read for it last; -1: none were.</summary>
    public long SnapshotSent { get; set; } = -1;

    /// <summary>How much of it the peer has last said to have.</summary>
    public long SnapshotReported { get; set; }

    /// <summary>What it has said so far and the leader has not gone back to.</summary>
    public List<long> SnapshotReports { get; } = [];

    /// <summary>That snapshot cannot be read any more, or the peer has acknowledged something.</summary>
    public bool MayChangeSnapshot { get; set; }
}
