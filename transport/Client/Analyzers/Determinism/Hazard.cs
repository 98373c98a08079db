using Microsoft.CodeAnalysis;

namespace DEngine.Analyzers.Determinism;

/// <summary>One way in which replicas come to differ: the rule that it breaks, and what to write instead. All advice is in this table.</summary>
internal sealed class Hazard
{
    public static readonly Hazard Clock = new(
        Rules.Clock, "reads the clock of one node", "Use context.UtcNow for the date, context.Time for durations, and context.Schedule for a deadline");

    public static readonly Hazard Waiting = new(
        Rules.Clock, "waits by the clock of one node, and again after a restart", "Use context.Schedule, which applies a command after a delay");

    public static readonly Hazard RandomNumber = new(Rules.Random, "gives each node other numbers", "Use context.NextRandom(), or put a secret number into the command");

    public static readonly Hazard RandomId = new(Rules.Random, "gives each node another id", "Use context.NewGuid(), or put a secret id into the command");

    public static readonly Hazard HashCode = new(
        Rules.HashOrder, "differs from process to process", "Hash the value's bytes with a fixed algorithm, such as SHA256.HashData");

    public static readonly Hazard HashOrder = new(
        Rules.HashOrder,
        "can list its items in another order on each node",
        "Sort them first by a key that no two share, as by Order(StringComparer.Ordinal), or use an ImmutableSortedSet or ImmutableSortedDictionary");

    public static readonly Hazard Threads = new(
        Rules.HashOrder, "works in the order in which one node's threads happen to run", "Use a plain query or loop, or AsParallel().AsOrdered()");

    public static readonly Hazard SortedStrings = new(
        Rules.Culture,
        "orders its strings by the node's culture, and a state must not hold such a collection",
        "Give it StringComparer.Ordinal, as in ImmutableSortedSet.Create(StringComparer.Ordinal, \"a\", \"b\")");

    public static readonly Hazard Collation = new(
        Rules.Culture, "compares strings by the node's culture or its version of ICU", "Pass StringComparer.Ordinal or StringComparison.Ordinal");

    public static readonly Hazard Casing = new(Rules.Culture, "changes case by the node's culture", "Call ToUpperInvariant or ToLowerInvariant");

    public static readonly Hazard Formatting = new(
        Rules.Culture, "depends on the node's culture", "Pass CultureInfo.InvariantCulture to ToString, Parse or string.Create");

    public static readonly Hazard TimeZone = new(Rules.Outside, "uses the time zone of one node", "Keep times in UTC, or put the offset into the command");

    public static readonly Hazard AssumedZone = new(
        Rules.Outside,
        "uses the time zone of one node for some texts",
        "Parse a DateTimeOffset with DateTimeStyles.AssumeUniversal, or a DateTime with DateTimeStyles.AdjustToUniversal");

    public static readonly Hazard UnseenCode = new(
        Rules.Outside,
        "runs code that this project does not have, and that may answer differently on each node",
        "Unless it depends on its arguments alone, call it before you propose, and put the answer into the command");

    public static readonly Hazard Environment = new(Rules.Outside, "can differ from node to node", "Read it before you propose, and put it into the command");

    public static readonly Hazard InputOutput = new(
        Rules.Outside,
        "does I/O on every node, and again after a restart",
        "Use context.Call or context.Emit, and do the I/O in a call handler or an event handler. Put what has to be read into the command");

    public static readonly Hazard ChangingField = new(
        Rules.ChangingField, "changes while the program runs, and no snapshot holds it", "Keep the value in the state, or put it into the command");

    public static readonly Hazard PublishedState = new(
        Rules.ChangingField, "is what this node has published for readers, and may lack the last commands", "Use the state that is passed as a parameter");

    public static readonly Hazard Reference = new(
        Rules.Reference,
        "by reference, so a node that has restored a snapshot can get another answer",
        "Compare ids, as in RemoveAll(order => order.Id == id). Or compare the contents: by SequenceEqual, an Equals of your own, or an IEqualityComparer");

    public static readonly Hazard TreeShape = new(
        Rules.Reference,
        "can find another one of several equal items on a node that has restored a snapshot",
        "Give the items an order in which no two are equal, or use an ImmutableSortedSet");

    /// <summary>Replaces the advice of any hazard in a getter that JSON runs.</summary>
    public const string ComputedPropertyAdvice = "Mark the property [JsonIgnore], or store its value when the command runs";

    private Hazard(DiagnosticDescriptor rule, string problem, string advice) => (Rule, Problem, Advice) = (rule, problem, advice);

    public DiagnosticDescriptor Rule { get; }

    /// <summary>Continues a sentence whose subject is the offending code.</summary>
    public string Problem { get; }

    public string Advice { get; }
}
