using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Messages;

/// <summary>
/// Why a command was certainly not taken, as the one that refused it knows. It travels to the caller in place of the command's reply
/// (<see cref="RefusalCodec"/>), and only there becomes a text.
/// </summary>
/// <param name="Status">What the caller's session does: it tries again after <see cref="CommandStatus.NoLeader"/>. It also serves for a cause that the caller does not know.</param>
/// <param name="Cause">Says what the other facts mean.</param>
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

    /// <summary>A quota or an owner's share has refused, and not a limit of the cluster.</summary>
    public bool IsOfQuota => Cause is >= RefusalCause.LeaseShare and <= RefusalCause.QuotaUndecided;

    /// <inheritdoc cref="IsOwnQuota"/>
    public bool IsOfOwnQuota => IsOwnQuota(Cause);

    /// <summary>Where the obstacle is.</summary>
    public NodeId Node { get; init; }

    /// <summary>The application's state machine that the command is for; empty: the store, or it does not matter.</summary>
    public string Machine { get; init; } = "";

    public string Subject { get; init; } = "";

    public long Amount { get; init; }

    public long Limit { get; init; }

    /// <summary>False: a release before 0.5 has refused, so the cause is missing or coarse.</summary>
    public bool IsStated { get; init; } = true;

    /// <summary>
    /// A quota that an administrator has set has refused, so the cluster is well. An owner's share is no such quota: a share runs out only when
    /// the cluster is short of room.
    /// </summary>
    public static bool IsOwnQuota(RefusalCause cause) => cause is >= RefusalCause.RateQuota and <= RefusalCause.QuotaUndecided;

    public static Refusal SlowMachine(string machine) => new(CommandStatus.Overloaded, RefusalCause.SlowMachine) { Machine = machine };

    public static Refusal BeyondLimits(string mistake) => new(CommandStatus.Malformed, RefusalCause.BeyondLimits) { Subject = mistake };

    public static Refusal UnknownService(string service) => new(CommandStatus.Malformed, RefusalCause.UnknownService) { Machine = service };

    /// <param name="features">In the plural.</param>
    /// <param name="level">That they need.</param>
    public static Refusal NeedsLevel(string features, FeatureLevel level) => new(CommandStatus.Malformed, RefusalCause.LevelTooLow) { Subject = features, Amount = level.Value };

    /// <summary>The obstacle is at this node, unless another one is named already.</summary>
    public Refusal At(NodeId node) => Node.IsNone ? this with { Node = node } : this;
}
