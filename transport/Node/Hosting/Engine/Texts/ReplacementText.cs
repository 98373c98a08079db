using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Protocol.Primitives;

namespace DEngine.Engine.Texts;

/// <summary>What people are told about the replacement of a member.</summary>
internal static class ReplacementText
{
    /// <summary>The command line waits on for as long as the leader says this.</summary>
    public const string MakesProgress = "it has to catch up, and is making progress";

    private const string NewMachine =
        "To put a new machine in the place of a dead one, start it with the number of the dead one and its own address, and say `dengine replace` for that number.";

    public static string NotLeaderAnyMore(uint self, uint node) => $"Node {self} leads no more. Ask again: the next leader goes on with the replacement of node {node}.";

    /// <summary>Why it is refused, and what to do.</summary>
    public static string Of(in ReplacementStep refused, uint self, uint node) => refused.Reason switch
    {
        ReplacementReason.NotLeader => $"Node {self} does not lead; ask the leader.",
        ReplacementReason.IsLeader => $"Node {node} leads, so it has its own data directory: nothing to replace.",
        ReplacementReason.Unknown => $"There is no node {node} in initial_cluster, or among the members.",
        ReplacementReason.NeverMember => $"Node {node} never was a member: `dengine join {node}` adds it. {NewMachine}",
        ReplacementReason.WasRemoved => $"Node {node} has been removed: `dengine join {node}` adds it again.",
        ReplacementReason.Outdated => OrderText.Outdated(node, refused.Level),
        ReplacementReason.NotReplaced => $"Node {node} still has its own data directory, and votes: nothing to replace.",
        ReplacementReason.WrongDirectory =>
            $"Node {node} runs on {NameOf(refused.Standing)}. Stop it, keep a copy of that directory if you need it, run `dengine reset` with the node's configuration, start it, and ask again.",
        ReplacementReason.WouldStop =>
            $"Too few of the other voters are up: once the old member {node} has left, nothing could be written. Start them first, then ask again.",
        _ => throw new InvariantViolationException($"{refused.Reason} is no refusal"),
    };

    /// <summary>What it waits for.</summary>
    public static string WaitOf(ReplacementReason reason) => reason switch
    {
        ReplacementReason.IsBusy => "another change of the members, or of the leader, is under way",
        ReplacementReason.NotCommitted => "a majority has yet to take a change of the members",
        ReplacementReason.NotHeard => "it has not answered",
        ReplacementReason.NotCaughtUp => "it has to catch up (if it does not, its own /readyz says why)",
        ReplacementReason.WouldStop => "too few of the other voters are up",
        ReplacementReason.None or ReplacementReason.NotLeader => "the request ended before",
        ReplacementReason.WrongDirectory => "it runs on a directory that has to be emptied first",
        _ => throw new InvariantViolationException($"{reason} is nothing to wait for"),
    };

    private static string NameOf(DirectoryStanding standing) => standing switch
    {
        DirectoryStanding.OlderImage => "an older image of a member's directory, or a copy of it",
        DirectoryStanding.Abandoned => "a directory with entries that the cluster has given up in an accepted loss",
        _ => throw new InvariantViolationException($"{standing} is no reason to refuse a directory"),
    };
}
