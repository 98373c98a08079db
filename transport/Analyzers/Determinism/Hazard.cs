using Microsoft.CodeAnalysis;

namespace DEngine.Analyzers.Determinism;

/// <summary>One way in which replicas come to differ: the rule that it breaks, and what to write instead. All advice is in this table.</summary>
internal sealed class Hazard
{
    public static readonly Hazard Clock = new(
        Rules.Clock, "reads the clock of one node", "Use context.Time for deadlines and durations, and put a date into the command");

    public static readonly Hazard RandomNumber = new(
        Rules.Random, "gives each node other numbers", "Draw the number before you propose, and put it into the command");

    public static readonly Hazard RandomId = new(Rules.Random, "gives each node another id", "Use context.Index as the id, or put the id into the command");

    public static readonly Hazard HashCode = new(
        Rules.HashOrder, "differs from process to process", "Hash the value's bytes with a fixed algorithm, such as SHA256.HashData");

    public static readonly Hazard HashOrder = new(
        Rules.HashOrder,
        "can list its items in another order on each node",
        "Sort them first, as by Order(StringComparer.Ordinal), or use an ImmutableSortedSet or ImmutableSortedDictionary");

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

    public static readonly Hazard Environment = new(Rules.Outside, "can differ from node to node", "Read it before you propose, and put it into the command");

    public static readonly Hazard InputOutput = new(
        Rules.Outside,
        "does I/O on every node, and again after a restart",
        "Read before you propose, and put the result into the command. Write after ProposeAsync has returned");

    public static readonly Hazard ChangingField = new(
        Rules.ChangingField, "changes while the program runs, and no snapshot holds it", "Keep the value in the state, or put it into the command");

    private Hazard(DiagnosticDescriptor rule, string problem, string advice) => (Rule, Problem, Advice) = (rule, problem, advice);

    public DiagnosticDescriptor Rule { get; }

    /// <summary>Continues a sentence whose subject is the offending code.</summary>
    public string Problem { get; }

    public string Advice { get; }
}
