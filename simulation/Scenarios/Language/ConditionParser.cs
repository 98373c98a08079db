using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Wire;
using DEngine.Simulation.Checking.Histories;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Conditions;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.Scenarios.Language;

/// <summary>Parses the conditions that a scenario waits for, expects or forbids.</summary>
internal sealed class ConditionParser(RunPlan plan)
{
    /// <summary>Reads conditions with <c>and</c> or <c>or</c> between them, up to the end of the line, or up to <c>within</c>.</summary>
    public Condition Read(Words words)
    {
        var parts = new List<Condition> { ReadOne(words) };
        string joint = words.Peek;
        if (joint is not ("and" or "or")) return parts[0];
        while (words.Skip(joint)) parts.Add(ReadOne(words));
        if (words.Peek is "and" or "or") throw words.SyntaxError("a line cannot have both 'and' and 'or'; write two lines, or remove one");
        string text = string.Join($" {joint} ", parts.Select(part => part.Text));
        return joint == "and" ? new AllCondition(text, parts) : new AnyCondition(text, parts);
    }

    private Condition ReadOne(Words words)
    {
        if (words.Peek.Contains('>', StringComparison.Ordinal)) return ReadLinksCondition(words);
        string first = words.Next("a condition");
        if (first == "nobody" && words.Skip("leads")) return new LeaderCondition("nobody leads", LeaderCondition.Nobody);
        if (first == "somebody" && words.Skip("leads")) return new LeaderCondition("somebody leads", LeaderCondition.Somebody);
        if (first == "new" && words.Skip("leaders"))
        {
            Bound bound = ReadBound(words);
            return new LeadersCondition($"new leaders {bound}", bound);
        }

        if (first == "run" && words.Skip("has")) return ReadRunCondition(words);
        if (Words.IsClient(first)) return ReadClientCondition(words, first, words.Client(plan, first));
        if (first != "all") return ReadNodeCondition(words, words.Node(plan, first))(words.Node(plan, first));
        Func<int, Condition> ofNode = ReadNodeCondition(words, 0);
        List<Condition> parts = [.. Enumerable.Range(0, plan.NodeCount).Select(ofNode)];
        return new AllCondition($"all{parts[0].Text[2..]}", parts);
    }

    private static Condition ReadRunCondition(Words words)
    {
        // Released scenario files may count what retired settings did. A condition without parts always holds.
        string name = words.Peek;
        if (words.Skip("Trials") || words.Skip("PartTrials")) return new AllCondition($"run has {name} {ReadBound(words)}", []);
        Quantity quantity = StepParser.ReadName<Quantity>(words);
        Bound bound = ReadBound(words);
        return new ContentsCondition($"run has {quantity} {bound}", quantity, bound);
    }

    private SentCondition ReadLinksCondition(Words words)
    {
        List<Link> links = words.Links(plan);
        words.Expect("sent");
        MessageKind kind = words.Kind();
        Bound bound = ReadBound(words);
        return new SentCondition($"{StepWriter.WriteLinks(links)} sent {kind} {bound}", links, kind, bound);
    }

    private static Condition ReadClientCondition(Words words, string name, int client)
    {
        string word = words.Next("the outcome of the client's operation");
        if (word == "done") return new DoneCondition($"{name} done", client);
        if (!Outcomes.TryRead(word, out HistoryEventType type))
            throw words.SyntaxError($"'{word}' is not an outcome; expected ok, failed, unknown, busy or done");
        string? value = type != HistoryEventType.Ok || IsOver(words) ? null : words.Next("a value");
        return new OutcomeCondition($"{name} {word}{(value is null ? "" : $" {value}")}", client, type, value);
    }

    /// <summary>Parses a node condition, and returns a function that creates the condition for any node.</summary>
    private static Func<int, Condition> ReadNodeCondition(Words words, int example)
    {
        string word = words.Next($"a condition for n{example + 1}");
        switch (word)
        {
            case "leads":
                return node => new LeaderCondition($"{Name(node)} leads", node);
            case "down":
                return node => new RoleCondition($"{Name(node)} down", node, null);
            case "recovering":
                return node => new RecoveringCondition($"{Name(node)} recovering", node);
            case "replaced":
                return node => new ReplacedCondition($"{Name(node)} replaced", node);
            case "older-image":
                return node => new StaleCopyCondition($"{Name(node)} older-image", node);
            case "outdated":
                return node => new OutdatedCondition($"{Name(node)} outdated", node);
            case "level":
                FeatureLevel level = StepParser.ReadLevel(words);
                return node => new LevelCondition($"{Name(node)} level {level}", node, level);
            case "members":
                return ReadMembers(words);
            case "is":
                string role = words.Next("a role");
                return Enum.TryParse(role, ignoreCase: true, out Role found)
                    ? node => new RoleCondition($"{Name(node)} is {role}", node, found)
                    : throw words.SyntaxError($"'{role}' is not a role; expected one of {string.Join(", ", Enum.GetNames<Role>())}");
            case "has":
                words.Expect("lease");
                return node => new LeaseCondition($"{Name(node)} has lease", node);
            case "log":
                return ReadLog(words);
            case "holds":
                string key = words.Next("a key");
                string value = words.Next("a value, or 'nothing',");
                return node => new ValueCondition($"{Name(node)} holds {key} {value}", node, key, value == "nothing" ? null : value);
            default:
                break;
        }

        if (!Enum.TryParse(word, ignoreCase: true, out CheckedNumber number))
        {
            throw words.SyntaxError(
                $"'{word}' is not a node condition; expected leads, down, is, replaced, older-image, outdated, level, members, has lease, log, "
                + "holds, term, commit, applied, last, durable, first, snapshot, refused or missing");
        }

        Bound bound = ReadBound(words);
        return node => new NumberCondition($"{Name(node)} {word} {bound}", node, number, bound);
    }

    private static Func<int, Condition> ReadLog(Words words)
    {
        var runs = new List<string>();
        while (!IsOver(words)) runs.Add(words.Next("a term"));
        bool reads = TermRuns.TryRead(runs, out List<long> terms) && runs.Count > 0;
        return reads
            ? node => new LogCondition($"{Name(node)} log {string.Join(' ', runs)}", node, terms)
            : throw words.SyntaxError(
                $"a log is written as terms and runs of terms, such as 1x3 4 4 5, or 'empty'; it has at most {TermRuns.EntriesMax} entries");
    }

    /// <summary>Parses a membership, which is written like a configuration: n1 n2 (n3), with + or - in front of nodes that are joining or leaving.</summary>
    private static Func<int, Condition> ReadMembers(Words words)
    {
        var members = new List<string>();
        while (!IsOver(words)) members.Add(words.Next("a member"));
        string text = string.Join(' ', members);
        return text.Length > 0
            ? node => new MembersCondition($"{Name(node)} members {text}", node, text)
            : throw words.SyntaxError("members are written as n1 n2 (n3), learners in parentheses, with + or - in front of nodes that join or leave");
    }

    private static Bound ReadBound(Words words)
    {
        ConditionComparison comparison = words.Skip(">=") ? ConditionComparison.AtLeast
            : words.Skip("<=") ? ConditionComparison.AtMost : ConditionComparison.Equal;
        return new Bound(comparison, words.Number("number", 0, long.MaxValue));
    }

    /// <summary>Returns whether the condition ends at the current word.</summary>
    private static bool IsOver(Words words) => words.AtEnd || words.Peek is "within" or "and" or "or";

    private static string Name(int node) => $"n{node + 1}";
}
