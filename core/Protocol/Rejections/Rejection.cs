using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Messages;

/// <summary>
/// Describes why a command was definitely not accepted, as known to the component that rejected it. It travels to the caller in place of the command's reply
/// (<see cref="RejectionCodec"/>), and is turned into a message only there. The subject (a name or a text), the amount and the limit are details whose
/// meaning depends on the cause.
/// </summary>
/// <param name="Status">
/// The status, which determines what the caller's session does. For example, it retries after <see cref="CommandStatus.NoLeader"/>. The status is also the
/// fallback if the caller does not recognize the cause.
/// </param>
/// <param name="Cause">The cause, which determines what the other properties mean.</param>
internal sealed record Rejection(CommandStatus Status, RejectionCause Cause)
{
    public static Rejection NoLeader { get; } = new(CommandStatus.NoLeader, RejectionCause.NoLeader);

    public static Rejection LeaderCatchingUp { get; } = new(CommandStatus.NoLeader, RejectionCause.LeaderCatchingUp);

    public static Rejection TooManyWrites { get; } = new(CommandStatus.Overloaded, RejectionCause.TooManyWrites);

    public static Rejection MemoryInUse { get; } = new(CommandStatus.Overloaded, RejectionCause.MemoryInUse);

    public static Rejection Unreadable { get; } = new(CommandStatus.Malformed, RejectionCause.Unreadable);

    public static Rejection ServicesNeedUpgrade { get; } = NeedsLevel("Services", FeatureLevel.Fourth);

    public static Rejection StoreNeedsUpgrade { get; } = NeedsLevel("History, transactions, leases and watches", FeatureLevel.Second);

    /// <summary>Whether the rejection is due to a quota, or to one user's share of the capacity for leases, and not to a cluster-wide limit.</summary>
    public bool IsQuotaOrShare => Cause is >= RejectionCause.LeaseShare and <= RejectionCause.QuotaUndecided;

    /// <inheritdoc cref="IsOwnQuota"/>
    public bool IsConfiguredQuota => IsOwnQuota(Cause);

    /// <summary>The node on which the problem is.</summary>
    public NodeId Node { get; init; }

    /// <summary>
    /// The application's state machine that the command is for, or an empty string if it is for the store or the state machine is irrelevant.
    /// </summary>
    public string Machine { get; init; } = "";

    public string Subject { get; init; } = "";

    public long Amount { get; init; }

    public long Limit { get; init; }

    /// <summary>
    /// Returns whether the cause is a quota that an administrator has set, which means that the cluster itself is healthy. An owner's share is not such a
    /// quota, because a share runs out only when the cluster is short of capacity.
    /// </summary>
    public static bool IsOwnQuota(RejectionCause cause) => cause is >= RejectionCause.RateQuota and <= RejectionCause.QuotaUndecided;

    public static Rejection SlowMachine(string machine) => new(CommandStatus.Overloaded, RejectionCause.SlowMachine) { Machine = machine };

    public static Rejection BeyondLimits(string error) => new(CommandStatus.Malformed, RejectionCause.BeyondLimits) { Subject = error };

    public static Rejection UnknownService(string service) => new(CommandStatus.Malformed, RejectionCause.UnknownService) { Machine = service };

    /// <param name="features">The name of the feature, in the plural.</param>
    /// <param name="level">The feature level that it requires.</param>
    public static Rejection NeedsLevel(string features, FeatureLevel level) =>
        new(CommandStatus.Malformed, RejectionCause.LevelTooLow) { Subject = features, Amount = level.Value };

    /// <summary>Returns the rejection with <paramref name="node"/> as the node on which the problem is, unless it already names one.</summary>
    public Rejection At(NodeId node) => Node.IsNone ? this with { Node = node } : this;
}
