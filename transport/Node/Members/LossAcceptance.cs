namespace DEngine;

/// <summary>
/// Describes what is lost when a cluster continues without some acknowledged writes. It is the result of
/// <see cref="EmbeddedEngine.AcceptLossAsync(IEnumerable{uint}, CancellationToken)"/>.
/// </summary>
public sealed record LossAcceptance
{
    /// <summary>Gets the ID of the node on which <c>AcceptLossAsync</c> was called, to make it continue although acknowledged writes may be lost.</summary>
    public required uint NodeId { get; init; }

    /// <summary>Gets the index of the last entry in the log of node <see cref="NodeId"/>.</summary>
    public required long LastIndex { get; init; }

    /// <summary>
    /// Gets the ID of the voter with the longest known log, not counting the permanently lost nodes that were passed as <c>giveUp</c>. If that voter is another
    /// node, this node waits for it before continuing.
    /// </summary>
    public required uint LongestNodeId { get; init; }

    /// <summary>Gets the index of the last entry in the log of node <see cref="LongestNodeId"/>.</summary>
    public required long LongestIndex { get; init; }

    /// <summary>
    /// Gets the index of the last readable entry that follows a corrupted part of this node's log, or 0 if there is none. The entries that follow the corrupted
    /// part are discarded unless another node can supply that part.
    /// </summary>
    public required long ReadableIndex { get; init; }

    /// <summary>
    /// Gets a value indicating whether corruption has left no data even in the voters' longest log, so that the cluster continues with an empty store.
    /// </summary>
    public bool EmptiesStore { get; init; }

    /// <summary>Gets a value indicating whether this was a dry run, which changes nothing and only reports what would happen.</summary>
    public bool IsDryRun { get; init; }

    /// <summary>Gets a description of what happened, which data is lost, and what to do next.</summary>
    public string Message => IsDryRun ? Preview : $"{Outcome} {Cost}";

    internal static string DescribeEmptyStoreRejection(uint node) =>
        $"Accepting the loss would delete every key, so nothing was changed: corruption has left node {node} with no data, and it knows of no node that has "
        + $"more. {AlternativesAdvice} To continue with an empty store anyway, add `--empty-store` to the command "
        + "(over HTTP, \"empty_store\": true; in an application, AcceptEmptyStoreAsync).";

    private static string AlternativesAdvice =>
        "The node's log output lists the corrupted or missing files: put intact copies back, and restart the node. "
        + $"Or stop the node, {Core.Recovery.NodeRecovery.RestoreAdvice} A salvage saves the keys in intact pages, but no entries after a gap in the log.";

    private string Preview => $"Nothing was changed. If you accept the loss, the cluster would continue with the log of node {LongestNodeId}, "
        + $"which ends at entry {LongestIndex}. {Cost}"
        + (ReadableIndex > LongestIndex ? $" The disk of node {NodeId} has entries up to {ReadableIndex} that would be discarded." : "")
        + (EmptiesStore || ReadableIndex > LongestIndex ? $" {AlternativesAdvice}" : "");

    private string Cost => EmptiesStore ? "Data loss: every key is lost." : $"Data loss: any write after revision {LongestIndex} is lost.";

    private string Outcome => LongestNodeId == NodeId
        ? $"Node {NodeId} continues with its log, which ends at entry {LastIndex}. It is the longest known log.{DiscardedEntriesNote}"
        : $"Node {NodeId} is waiting for node {LongestNodeId}, which has the longest known log: that log ends at entry {LongestIndex}, "
            + $"and the log of node {NodeId} ends at entry {LastIndex}. Start node {LongestNodeId} if it is down. "
            + "If it is also recovering, accept the loss on that node too; if it has lost nothing, it becomes the leader automatically. "
            + $"Only if its log is permanently lost, repeat this command with `--give-up {LongestNodeId}` after it has been unreachable "
            + "for a few seconds." + DiscardedEntriesNote;

    private string DiscardedEntriesNote => ReadableIndex > LongestIndex
        ? $" The disk of node {NodeId} has entries up to {ReadableIndex} after the corrupted part. No node could connect them to a log, so they are discarded. "
            + "If you need them, copy its data directory now."
        : "";
}
