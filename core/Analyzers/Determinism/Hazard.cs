using Microsoft.CodeAnalysis;

namespace DEngine.Analyzers.Determinism;

/// <summary>One cause of replica divergence, with the rule that it breaks and what to write instead. All the advice is in this class.</summary>
internal sealed class Hazard
{
    public static readonly Hazard Clock = new(
        Rules.Clock,
        "reads the local clock, which differs between nodes",
        "Use context.UtcNow for the date, context.Time for durations, and context.Schedule for a deadline");

    public static readonly Hazard Waiting = new(
        Rules.Clock, "waits on the local clock, and waits again after a restart", "Use context.Schedule, which applies a command after a delay");

    public static readonly Hazard RandomNumber = new(
        Rules.Random, "generates different numbers on each node", "Use context.NextRandom(), or pass the number in the command if it must be secret");

    public static readonly Hazard RandomId = new(
        Rules.Random, "generates a different ID on each node", "Use context.NewGuid(), or pass the ID in the command if it must be secret");

    public static readonly Hazard HashCode = new(
        Rules.HashOrder, "differs from process to process", "Hash the value's bytes with a fixed algorithm, such as SHA256.HashData");

    public static readonly Hazard HashOrder = new(
        Rules.HashOrder,
        "can enumerate its items in a different order on each node",
        "Sort them first by a unique key, for example with Order(StringComparer.Ordinal), or use an ImmutableSortedSet or ImmutableSortedDictionary");

    public static readonly Hazard Threads = new(
        Rules.HashOrder, "depends on thread scheduling, which differs between nodes", "Use a plain query or loop, or AsParallel().AsOrdered()");

    public static readonly Hazard SortedStrings = new(
        Rules.Culture,
        "sorts its strings by the node's culture, so it must not be stored in the state",
        "Pass StringComparer.Ordinal, as in ImmutableSortedSet.Create(StringComparer.Ordinal, \"a\", \"b\")");

    public static readonly Hazard Collation = new(
        Rules.Culture, "compares strings by the node's culture or its version of ICU", "Pass StringComparer.Ordinal or StringComparison.Ordinal");

    public static readonly Hazard Casing = new(Rules.Culture, "uses the casing rules of the node's culture", "Call ToUpperInvariant or ToLowerInvariant");

    public static readonly Hazard Formatting = new(
        Rules.Culture, "depends on the node's culture", "Pass CultureInfo.InvariantCulture to ToString, Parse or string.Create");

    public static readonly Hazard TimeZone = new(Rules.Outside, "uses the node's local time zone", "Keep times in UTC, or pass the offset in the command");

    public static readonly Hazard AssumedZone = new(
        Rules.Outside,
        "uses the node's local time zone for some input strings",
        "Parse a DateTimeOffset with DateTimeStyles.AssumeUniversal, or a DateTime with DateTimeStyles.AdjustToUniversal");

    public static readonly Hazard UnseenCode = new(
        Rules.Outside,
        "runs code outside this project, which may return a different result on each node",
        "Unless the result depends only on the arguments, make the call before you send the command, and pass the result in the command");

    public static readonly Hazard Environment = new(
        Rules.Outside, "can differ from node to node", "Read the value before you send the command, and pass it in the command");

    public static readonly Hazard InputOutput = new(
        Rules.Outside,
        "does I/O on every node, and again after a restart",
        "Use context.Call or context.Emit, and do the I/O in a call handler or an event handler. Pass input data in the command");

    public static readonly Hazard ChangingField = new(
        Rules.ChangingField, "is modified at run time, and is not included in snapshots", "Keep the value in the state, or pass it in the command");

    public static readonly Hazard PublishedState = new(
        Rules.ChangingField,
        "is the state that this node has published for readers, and may not include the latest commands",
        "Use the state that is passed as a parameter");

    public static readonly Hazard Reference = new(
        Rules.Reference,
        "by reference, so a node that has restored a snapshot can get a different result",
        "Compare IDs, as in RemoveAll(order => order.Id == id), or compare the contents with SequenceEqual, a custom Equals or an IEqualityComparer");

    public static readonly Hazard TreeShape = new(
        Rules.Reference,
        "can find a different one of several equal items on a node that has restored a snapshot",
        "Use an ordering in which no two items are equal, or use an ImmutableSortedSet");

    /// <summary>Replaces the advice of any hazard in a getter that JSON serialization runs.</summary>
    public const string ComputedPropertyAdvice = "Mark the property [JsonIgnore], or store its value when the command runs";

    private Hazard(DiagnosticDescriptor rule, string problem, string advice) => (Rule, Problem, Advice) = (rule, problem, advice);

    public DiagnosticDescriptor Rule { get; }

    /// <summary>Describes the problem, as the rest of a sentence whose subject is the offending code.</summary>
    public string Problem { get; }

    public string Advice { get; }
}
