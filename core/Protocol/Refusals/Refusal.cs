using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Messages;

/// <summary>
/// Describes why a command was definitely not accepted, as known to the component that rejected it. It travels to the caller in place of the command's reply
/// (<see cref="RefusalCodec"/>), and is turned into a message only there.
/// </summary>
/// <param name="Status">
/// The status, which determines what the caller's session does. For example, it retries after <see cref="CommandStatus.NoLeader"/>. The status is also the
/// fallback if the caller does not recognize the cause.
/// </param>
/// <param name="Cause">The cause, which determines what the other properties mean.</param>
internal sealed record Refusal(CommandStatus Status, RefusalCause Cause)
{
    public static Refusal NoLeader { get; } = new(CommandStatus.NoLeader, RefusalCause.NoLeader);

    public static Refusal LeaderCatchingUp { get; } = new(CommandStatus.NoLeader, RefusalCause.LeaderCatchingUp);

    public static Refusal TooManyWrites { get; } = new(CommandStatus.Overloaded, RefusalCause.TooManyWrites);

    public static Refusal MemoryInUse { get; } = new(CommandStatus.Overloaded, RefusalCause.MemoryInUse);

    public static Refusal Unreadable { get; } = new(CommandStatus.Malformed, RefusalCause.Unreadable);

    public static Refusal ServicesNeedUpgrade { get; } = NeedsLevel("Services", FeatureLevel.Fourth);

    public static Refusal ServicePermissionsNeedUpgrade { get; } = NeedsLevel("Nothing was done: permissions on services", FeatureLevel.Fourth);

    public static Refusal StoreNeedsUpgrade { get; } = NeedsLevel("History, transactions, leases and watches", FeatureLevel.Second);

    public static Refusal BatchesNeedUpgrade { get; } = NeedsLevel("Batches", FeatureLevel.Fifth);

    public static Refusal QuotasNeedUpgrade { get; } = NeedsLevel("Quotas", FeatureLevel.Fifth);

    /// <summary>Whether the rejection is due to a quota or an owner's share, and not to a cluster-wide limit.</summary>
    public bool IsQuotaOrShare => Cause is >= RefusalCause.LeaseShare and <= RefusalCause.QuotaUndecided;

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

    /// <summary>False if the rejection came from a release before 0.5, so that the cause is missing or imprecise.</summary>
    public bool IsStated { get; init; } = true;

    /// <summary>
    /// Returns whether the cause is a quota that an administrator has set, which means that the cluster itself is healthy. An owner's share is not such a
    /// quota, because a share runs out only when the cluster is short of capacity.
    /// </summary>
    public static bool IsOwnQuota(RefusalCause cause) => cause is >= RefusalCause.RateQuota and <= RefusalCause.QuotaUndecided;

    public static Refusal SlowMachine(string machine) => new(CommandStatus.Overloaded, RefusalCause.SlowMachine) { Machine = machine };

    public static Refusal BeyondLimits(string mistake) => new(CommandStatus.Malformed, RefusalCause.BeyondLimits) { Subject = mistake };

    public static Refusal UnknownService(string service) => new(CommandStatus.Malformed, RefusalCause.UnknownService) { Machine = service };

    /// <param name="features">The name of the feature, in the plural.</param>
    /// <param name="level">The feature level that it requires.</param>
    public static Refusal NeedsLevel(string features, FeatureLevel level) => new(CommandStatus.Malformed, RefusalCause.LevelTooLow) { Subject = features, Amount = level.Value };

    /// <summary>Returns the rejection with <paramref name="node"/> as the node on which the problem is, unless it already names one.</summary>
    public Refusal At(NodeId node) => Node.IsNone ? this with { Node = node } : this;
}
