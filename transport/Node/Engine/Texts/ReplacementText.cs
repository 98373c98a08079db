using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Protocol.Primitives;

namespace DEngine.Engine.Texts;

/// <summary>The messages about the replacement of a member.</summary>
internal static class ReplacementText
{
    private const string NewMachine =
        "To replace a failed machine, start the new one with the failed node's ID and its own address, and run `dengine replace` for that ID.";

    private const string MayBeDone = "If you have already run `dengine replace` for it, that command has succeeded.";

    public static string NotLeaderAnyMore(uint self, uint node) =>
        $"Node {self} is no longer the leader. Retry, and the new leader will resume the replacement of node {node}.";

    /// <summary>Returns a message that explains why the replacement was rejected, and what to do.</summary>
    public static string Of(in ReplacementStep rejected, uint self, uint node) => rejected.Reason switch
    {
        ReplacementReason.NotLeader => $"Node {self} is not the leader. Send the request to the leader.",
        ReplacementReason.IsLeader => $"Node {node} is the leader, so there is nothing to replace. {MayBeDone}",
        ReplacementReason.Unknown => $"There is no node {node} in initial_cluster, or among the members.",
        ReplacementReason.NeverMember => $"Node {node} has never been a member. Run `dengine join {node}` (JoinMemberAsync) to add it. {NewMachine}",
        ReplacementReason.WasRemoved => $"Node {node} has been removed. Run `dengine join {node}` (JoinMemberAsync) to add it again.",
        ReplacementReason.Outdated => AdminRequestText.Outdated(node, rejected.Level),
        ReplacementReason.NotReplaced => $"Node {node} is already a voter on its current data directory, so there is nothing to replace. {MayBeDone}",
        ReplacementReason.WrongDirectory =>
            $"Node {node} is running on {NameOf(rejected.Standing)}. "
            + "Stop it, keep a copy of that directory if you need it, run `dengine reset` with the node's "
            + "configuration, start it, and retry.",
        ReplacementReason.WouldStop =>
            $"Too few of the other voters are up: removing the old member {node} would leave the cluster without a quorum. Start them first, then retry.",
        _ => throw new InvariantViolationException($"{rejected.Reason} is not a reason for a rejection"),
    };

    /// <summary>Describes what the replacement is waiting for.</summary>
    public static string WaitOf(ReplacementReason reason) => reason switch
    {
        ReplacementReason.IsBusy => "another membership change or a leader change is in progress",
        ReplacementReason.NotCommitted => "a membership change has not yet been committed by a majority",
        ReplacementReason.NotHeard => "it has not responded",
        ReplacementReason.NotCaughtUp => "it has to catch up (if it does not, its own /readyz says why)",
        ReplacementReason.WouldStop => "too few of the other voters are up",
        ReplacementReason.None or ReplacementReason.NotLeader => "the request ended before the replacement was complete",
        ReplacementReason.WrongDirectory => "it is running on a data directory that must be emptied first",
        _ => throw new InvariantViolationException($"{reason} is not a reason to wait"),
    };

    private static string NameOf(DirectoryStatus standing) => standing switch
    {
        DirectoryStatus.OlderImage => "an older image of a member's data directory, or a copy of it",
        DirectoryStatus.Abandoned => "a data directory with entries that the cluster discarded when a data loss was accepted",
        _ => throw new InvariantViolationException($"{standing} is not a reason to reject a directory"),
    };
}
