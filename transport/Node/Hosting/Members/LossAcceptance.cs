namespace DEngine;

/// <summary>The answer to <see cref="EmbeddedEngine.AcceptLossAsync(IEnumerable{uint}, CancellationToken)"/>.</summary>
public sealed record LossAcceptance
{
    /// <summary>The node that goes on with what there is.</summary>
    public required uint NodeId { get; init; }

    /// <summary>Where its log ends.</summary>
    public required long LastIndex { get; init; }

    /// <summary>The voter with the longest log that is known and not given up. If it is another node, this one waits for it.</summary>
    public required uint LongestNodeId { get; init; }

    /// <summary>Where that log ends.</summary>
    public required long LongestIndex { get; init; }

    /// <summary>Up to here its disk has entries behind a damaged place, which no node could join to the log: they are given up. 0: there are none.</summary>
    public required long ReadableIndex { get; init; }

    /// <summary>Damage has left no data in the longest log, so the cluster goes on with an empty store.</summary>
    public bool EmptiesStore { get; init; }

    /// <summary>Nothing has happened: this is what the order would do.</summary>
    public bool IsDryRun { get; init; }

    /// <summary>What has happened, what it costs, and what is to be done next, in words.</summary>
    public string Message => IsDryRun ? Preview : $"{Outcome} {Cost}";

    internal static string WhyNotEmptied(uint node) =>
        $"Nothing was given up: damage has left node {node} no data, and it knows no node with more, so this order would lose every key. {BetterWays} "
        + "To go on with an empty store all the same, add `--empty-store` to the order (over HTTP \"empty_store\": true; in an application, AcceptEmptyStoreAsync).";

    private static string BetterWays =>
        "The node's log names the damaged or missing files: put sound copies back, and restart it. Or stop the node, "
        + $"{Core.Recovery.NodeRecovery.WaysOut} A salvage saves the keys of sound pages, but no entry behind a gap in the log.";

    private string Preview => $"Nothing was changed. With this order the cluster would go on with the log of node {LongestNodeId}, which ends at entry {LongestIndex}. {Cost}"
        + (ReadableIndex > LongestIndex ? $" The disk of node {NodeId} has entries up to {ReadableIndex} that would be given up." : "")
        + (EmptiesStore || ReadableIndex > LongestIndex ? $" {BetterWays}" : "");

    private string Cost => EmptiesStore ? "The cost: every key is lost." : $"The cost: every write after revision {LongestIndex} is lost, if there was any.";

    private string Outcome => LongestNodeId == NodeId
        ? $"Node {NodeId} goes on with its log, which ends at entry {LastIndex}. No longer one is known.{Behind}"
        : $"Node {NodeId} waits for node {LongestNodeId}, which has the longest log that is known: it ends at entry {LongestIndex}, and that of node {NodeId} at {LastIndex}. "
            + $"Start node {LongestNodeId} if it is down; if it is recovering too, give it the same order; if it lacks nothing, it leads by itself. Only if its log is gone for good, repeat this order with `--give-up {LongestNodeId}` "
            + "when it has been silent for some seconds." + Behind;

    private string Behind => ReadableIndex > LongestIndex
        ? $" Behind the damage its disk has entries up to {ReadableIndex}, which no node could join to a log; they are given up. If they matter, copy its data directory now."
        : "";
}
