using System.Globalization;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.Scenarios.Language;

/// <summary>Reads and writes hand-made frames.</summary>
internal static class FrameText
{
    /// <summary>The kinds of messages between nodes, each with its fields. If a kind has a term, the term is required and comes first.</summary>
    public static SortedDictionary<MessageKind, string[]> Fields { get; } = new()
    {
        [MessageKind.PreVoteRequest] = ["term", "last"],
        [MessageKind.PreVoteResponse] = ["term", "granted"],
        [MessageKind.VoteRequest] = ["term", "last", "transfer"],
        [MessageKind.VoteResponse] = ["term", "granted"],
        [MessageKind.AppendRequest] = ["term", "previous", "commit", "round", "entries"],
        [MessageKind.AppendAccepted] = ["term", "match", "round"],
        [MessageKind.AppendRejected] = ["term", "index", "hint", "round"],
        [MessageKind.Heartbeat] = ["term", "commit", "round"],
        [MessageKind.HeartbeatResponse] = ["term", "round"],
        [MessageKind.TimeoutNow] = ["term"],
        [MessageKind.StaleTerm] = ["term"],
        [MessageKind.SnapshotChunk] = ["term", "last", "size", "offset", "zeros"],
        [MessageKind.SnapshotProgress] = ["term", "last", "size", "offset"],
        [MessageKind.DigestNotice] = ["term", "index", "digest", "majority"],
        [MessageKind.DigestReport] = ["term", "index", "digest"],
        [MessageKind.RecoveryNotice] = ["term", "step", "id", "last", "reason", "knows-leader", "may-lead"],
        [MessageKind.IdentityNotice] = ["term", "life", "last"],
        [MessageKind.ForwardedCommand] = ["term", "id", "session"],
        [MessageKind.ForwardedResult] = ["id", "status"],
        [MessageKind.ReadIndexRequest] = ["id", "lease"],
        [MessageKind.ReadIndexResponse] = ["id", "index", "refused"],
        [MessageKind.FillRequest] = ["anchor", "index"],
        [MessageKind.FillAnswer] = ["anchor", "previous", "entries"],
        [MessageKind.OrderRequest] = ["id", "token", "order", "node"],
        [MessageKind.OrderResponse] = ["id", "token", "answer", "node"],
        [MessageKind.JoinProbe] = ["id", "answers"],
    };

    public static SendStep Read(Words words, RunPlan plan)
    {
        Link link = words.Link(plan, words.Next("a link"));
        MessageKind kind = words.Kind();
        if (!Fields.TryGetValue(kind, out string[]? fields))
            throw words.SyntaxError($"{kind} is not a message between nodes; expected one of {string.Join(", ", Fields.Keys)}");
        var numbers = new Dictionary<string, long>(StringComparer.Ordinal);
        var step = new SendStep(link.To, link.From, kind) { Numbers = numbers };
        if (fields[0] == "term") numbers["term"] = words.Expect("term").Number("term", 0, long.MaxValue);
        HashSet<string> given = [.. numbers.Keys];
        while (!words.AtEnd)
        {
            string name = words.Next("a field");
            if (!fields.Contains(name)) throw words.SyntaxError($"'{name}' is not a field of {kind}; its fields are {string.Join(", ", fields)}");
            if (!given.Add(name)) throw words.SyntaxError($"'{name}' is specified twice; remove one");
            if (name == "entries") step = step with { Entries = ReadEntries(words) };
            else if (name == "anchor") step = step with { Anchor = ReadPosition(words) };
            else if (IsPosition(name)) step = step with { Position = ReadPosition(words) };
            else numbers[name] = ReadNumber(words, name, plan);
        }

        return step;
    }

    public static string Write(SendStep step) =>
        $"send n{step.From + 1}>n{step.Node + 1} {step.Kind}{string.Concat(Fields[step.Kind].Select(name => Write(step, name)))}";

    private static string Write(SendStep step, string name)
    {
        if (name == "entries") return $" {name} {TermRuns.Write(step.Entries)}";
        if (name == "anchor") return $" {name} {step.Anchor.Index} of {step.Anchor.Term}";
        if (IsPosition(name)) return $" {name} {step.Position.Index} of {step.Position.Term}";
        if (!step.Numbers.TryGetValue(name, out long number)) return "";
        if (NamesOf(name) is { } names) return $" {name} {Enum.ToObject(names, number)}";
        return IsFlag(name) ? $" {name}" : name == "node" ? $" {name} n{number}" : $" {name} {number}";
    }

    private static bool IsPosition(string name) => name is "last" or "previous" or "match" or "hint";

    private static bool IsFlag(string name) =>
        name is "granted" or "transfer" or "majority" or "knows-leader" or "may-lead" or "session" or "lease" or "refused" or "answers";

    private static Type? NamesOf(string name) => name switch
    {
        "step" => typeof(RecoveryStep),
        "reason" => typeof(RecoveryReason),
        "status" => typeof(CommandStatus),
        "order" => typeof(AdminRequestKind),
        "answer" => typeof(AdminStatus),
        _ => null,
    };

    private static long ReadNumber(Words words, string name, RunPlan plan)
    {
        if (IsFlag(name)) return 1;
        if (name == "node") return words.Node(plan) + 1;
        if (NamesOf(name) is not { } names) return words.Number(name, 0, name == "zeros" ? 1 << 20 : long.MaxValue);
        return Array.Find(Enum.GetNames(names), words.Skip) is { } found
            ? Convert.ToInt64(Enum.Parse(names, found), CultureInfo.InvariantCulture)
            : throw words.SyntaxError($"'{words.Peek}' is not one of {string.Join(", ", Enum.GetNames(names))}");
    }

    private static List<long> ReadEntries(Words words) => TermRuns.TryRead(words.Rest(), out List<long> terms)
        ? terms
        : throw words.SyntaxError($"entries come last, and are written as terms and runs of terms, such as 1x3 4 4 5; at most {TermRuns.EntriesMax} of them");

    private static LogPosition ReadPosition(Words words)
    {
        long index = words.Number("index", 0, long.MaxValue);
        return new LogPosition(words.Expect("of").Number("term", 0, long.MaxValue), index);
    }
}
