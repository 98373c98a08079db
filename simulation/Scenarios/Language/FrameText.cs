using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.Scenarios.Language;

/// <summary>Reads and writes hand-made frames.</summary>
internal static class FrameText
{
    /// <summary>The kinds that can be made by hand, each with the fields that may follow its term.</summary>
    public static SortedDictionary<MessageKind, string[]> Fields { get; } = new()
    {
        [MessageKind.PreVoteRequest] = ["last"],
        [MessageKind.PreVoteResponse] = ["granted"],
        [MessageKind.VoteRequest] = ["last", "transfer"],
        [MessageKind.VoteResponse] = ["granted"],
        [MessageKind.AppendRequest] = ["previous", "commit", "round", "entries"],
        [MessageKind.AppendAccepted] = ["match", "round"],
        [MessageKind.AppendRejected] = ["index", "hint", "round"],
        [MessageKind.Heartbeat] = ["commit", "round"],
        [MessageKind.HeartbeatResponse] = ["round"],
        [MessageKind.TimeoutNow] = [],
        [MessageKind.StaleTerm] = [],
    };

    public static SendStep Read(Words words, RunPlan plan)
    {
        Link link = words.Link(plan, words.Next("a link"));
        MessageKind kind = words.Kind();
        if (!Fields.TryGetValue(kind, out string[]? fields)) throw words.Wrong($"{kind} cannot be made by hand; {string.Join(", ", Fields.Keys)} can");
        var step = new SendStep(link.To, link.From, kind) { Term = words.Expect("term").Number("term", 0, long.MaxValue) };
        while (!words.AtEnd)
        {
            string name = words.Next("a field");
            if (!fields.Contains(name)) throw words.Wrong($"'{name}' is no field of {kind}; it has {string.Join(", ", fields.Prepend("term"))}");
            step = name switch
            {
                "granted" or "transfer" => step with { Flag = true },
                "commit" or "index" => step with { Index = words.Number("index", 0, long.MaxValue) },
                "round" => step with { Round = words.Number("round", 0, long.MaxValue) },
                "entries" => step with { Entries = ReadEntries(words) },
                _ => step with { Position = ReadPosition(words) },
            };
        }

        return step;
    }

    public static string Write(SendStep step) =>
        $"send n{step.From + 1}>n{step.Node + 1} {step.Kind} term {step.Term}{string.Concat(Fields[step.Kind].Select(name => Write(step, name)))}";

    private static string Write(SendStep step, string name) => name switch
    {
        "granted" or "transfer" => step.Flag ? $" {name}" : "",
        "commit" or "index" => $" {name} {step.Index}",
        "round" => $" {name} {step.Round}",
        "entries" => $" {name} {TermRuns.Write(step.Entries)}",
        _ => $" {name} {step.Position.Index} of {step.Position.Term}",
    };

    private static List<long> ReadEntries(Words words) => TermRuns.TryRead(words.Rest(), out List<long> terms)
        ? terms
        : throw words.Wrong("entries come last, and are written as terms and runs of terms, such as 1x3 4 4 5");

    private static LogPosition ReadPosition(Words words)
    {
        long index = words.Number("index", 0, long.MaxValue);
        return new LogPosition(words.Expect("of").Number("term", 0, long.MaxValue), index);
    }
}
