namespace DEngine.Core.Replication;

/// <summary>
/// How far a leader has come with one follower. The stage decides what the leader sends next, and <see cref="PeerStages"/> lists the transitions.
/// <code>
/// Probing ⇄ Replicating
///    ↓          ↓            the next entry has been compacted, or the follower's state needs a repair
/// AwaitingSnapshot → ReceivingSnapshot → InstallingSnapshot → CatchingUp → Replicating
///                                                                 ⇅
///                                                          ProbingToCatchUp
/// </code>
/// A wiped follower gets only heartbeats until a membership change has admitted its new data directory. An operator requests that change
/// (<see cref="Members.Replacement"/>), or the leader makes it after a configured time (<c>core/Node/Members/EmptyMemberReplacer.cs</c>). The follower then
/// starts at <see cref="Probing"/>, and its rejection of the first probe shows that its log is empty.
/// </summary>
internal enum PeerStage : byte
{
    /// <summary>The leader looks for the last entry at which the two logs match. It sends one append at a time.</summary>
    Probing,

    /// <summary>The logs match. The leader pipelines appends within the in-flight window.</summary>
    Replicating,

    /// <summary>
    /// The leader has no snapshot that is new enough. It sends only heartbeats until it has saved one, or is ready to generate one from its live
    /// state.
    /// </summary>
    AwaitingSnapshot,

    /// <summary>The leader sends the chunks of a snapshot.</summary>
    ReceivingSnapshot,

    /// <summary>The follower has every byte, and builds its state from them.</summary>
    InstallingSnapshot,

    /// <summary>
    /// As in <see cref="Replicating"/>, but the leader also keeps its log from being compacted, so that the follower needs no second snapshot.
    /// </summary>
    CatchingUp,

    /// <summary>
    /// As in <see cref="Probing"/>, after a lost append or a restart has interrupted <see cref="CatchingUp"/>. The leader still keeps its log.
    /// </summary>
    ProbingToCatchUp,
}

/// <summary>The legal transitions between the stages of a follower. <see cref="PeerProgress"/> asserts them.</summary>
internal static class PeerStages
{
    public static bool MayFollow(this PeerStage next, PeerStage current) => (current, next) switch
    {
        // The leader can always start over: the follower has restarted, rejected an append or lost its data, or a repair has been given up.
        (_, PeerStage.Probing) => true,

        // The log cannot help the follower, or the snapshot in transit has been deleted or has become too old.
        (_, PeerStage.AwaitingSnapshot) => true,

        // A probe has been accepted, or the follower has been sent all committed entries.
        (PeerStage.Probing or PeerStage.CatchingUp, PeerStage.Replicating) => true,

        // A transfer starts or is replaced by another, or the follower has lost bytes that it had confirmed.
        (PeerStage.AwaitingSnapshot or PeerStage.ReceivingSnapshot or PeerStage.InstallingSnapshot, PeerStage.ReceivingSnapshot) => true,

        // The follower has confirmed the last byte.
        (PeerStage.ReceivingSnapshot or PeerStage.InstallingSnapshot, PeerStage.InstallingSnapshot) => true,

        // The follower has acknowledged an index from which the log continues. It may have installed an earlier snapshot than the one in transit.
        (PeerStage.AwaitingSnapshot or PeerStage.ReceivingSnapshot or PeerStage.InstallingSnapshot or PeerStage.ProbingToCatchUp, PeerStage.CatchingUp) => true,

        // An append has been rejected, or the follower has restarted.
        (PeerStage.CatchingUp or PeerStage.ProbingToCatchUp, PeerStage.ProbingToCatchUp) => true,
        _ => false,
    };

    public static bool IsProbing(this PeerStage stage) => stage is PeerStage.Probing or PeerStage.ProbingToCatchUp;

    public static bool IsPipelining(this PeerStage stage) => stage is PeerStage.Replicating or PeerStage.CatchingUp;

    public static bool NeedsSnapshot(this PeerStage stage) =>
        stage is PeerStage.AwaitingSnapshot or PeerStage.ReceivingSnapshot or PeerStage.InstallingSnapshot;

    public static bool IsCatchingUp(this PeerStage stage) => stage is PeerStage.CatchingUp or PeerStage.ProbingToCatchUp;
}
