using DEngine.Protocol.Wire;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Conditions;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.Scenarios.Language;

/// <summary>Parses a scenario's statement lines one at a time, and adds them to the scenario.</summary>
internal sealed class LineParser(Scenario scenario)
{
    private const string Beginnings = "wait, until, expect, never, elect, campaign, count, repeat, finish, or a step";

    private readonly StepParser _steps = new(scenario.Plan);
    private readonly OperationParser _operations = new(scenario.Plan);
    private readonly ConditionParser _conditions = new(scenario.Plan);

    /// <summary>The keywords that begin a line about a single frame, each with the parser for what follows the frame's name.</summary>
    public static Dictionary<string, Func<Words, FrameFate>> Fates { get; } = new()
    {
        ["lose"] = _ => new FrameFate(FateKind.Lost),
        ["double"] = words => new FrameFate(FateKind.Copied, words.Expect("after").Time("the delay of the copy")),
        ["postpone"] = words => new FrameFate(FateKind.Late, words.Expect("by").Time("the delay of the frame")),
        ["damage"] = words => new FrameFate(FateKind.Corrupted, Bit: (int)words.Expect("at").Expect("bit").Number("bit", 0, int.MaxValue)),
    };

    /// <summary>The keywords that begin a line about sequencing and time, each with the parser for the rest of the line.</summary>
    public Dictionary<string, Func<Words, TimeSpan?, Statement>> Verbs => field ??= new()
    {
        ["wait"] = (words, at) => new WaitStatement(words.Line, at, words.Time("the time to wait")),
        ["elect"] = (words, at) => new ElectStatement(words.Line, at, words.Node(scenario.Plan)),
        ["campaign"] = (words, at) => new CampaignStatement(words.Line, at, words.Node(scenario.Plan)),
        ["expect"] = (words, at) => new ExpectStatement(words.Line, at, _conditions.Read(words)),
        ["never"] = (words, at) => new NeverStatement(words.Line, at, _conditions.Read(words)),
        ["until"] = ReadUntil,
        ["finish"] = ReadFinish,
        ["count"] = ReadCount,
    };

    /// <summary>Reads a line into the scenario.</summary>
    public void Read(Words words)
    {
        TimeSpan? at = words.Skip("at") ? words.Time("the time after 'at'") : null;
        if (words.Skip("maybe")) scenario.OptionalLines.Add(words.Line);
        int before = scenario.Statements.Count;
        Read(words, at);
        if (at is not null && scenario.Statements.Count == before) throw words.SyntaxError("'at' has no effect here: this line applies to the whole run");
    }

    private void Read(Words words, TimeSpan? at)
    {
        if (TryReadFate(words)) return;
        if (words.Peek == "expect" && TryReadExpectedResult(words)) return;
        if (_operations.TryRead(words) is { } operations)
        {
            foreach (OperationStep operation in operations) scenario.Statements.Add(new DoStatement(words.Line, at, operation));
            return;
        }

        if (_steps.TryRead(words) is { } step)
        {
            if (step is CrashNewLeaderStep waiting) scenario.AddCrash(words.Line, waiting);
            else scenario.Statements.Add(new DoStatement(words.Line, at, step));
            return;
        }

        string verb = words.Next("a statement");
        scenario.Statements.Add(verb switch
        {
            _ when Verbs.TryGetValue(verb, out Func<Words, TimeSpan?, Statement>? read) => read(words, at),
            _ when ScenarioParser.Presets.ContainsKey(verb) =>
                throw words.SyntaxError($"'{verb}' must come after the settings, and before the first line that does something"),
            _ when PlanSetting.Find(verb) is not null => throw words.SyntaxError($"'{verb}' is a setting; settings must come before everything else"),
            _ => throw words.SyntaxError($"unknown statement '{verb}'; a line must begin with {Beginnings} (see simulation/scenarios.md)"),
        });
        words.End();
    }

    private static CountStatement ReadCount(Words words, TimeSpan? at)
    {
        words.Expect("from");
        words.Expect("here");
        return new CountStatement(words.Line, at);
    }

    private UntilStatement ReadUntil(Words words, TimeSpan? at)
    {
        Condition condition = _conditions.Read(words);
        return new UntilStatement(words.Line, at, condition, words.Skip("within") ? words.Time("the time after 'within'") : TimeSpan.FromSeconds(10));
    }

    private FinishStatement ReadFinish(Words words, TimeSpan? at)
    {
        var left = new Dictionary<int, FinalState>();
        while (words.Skip("leaving"))
        {
            int node = words.Node(scenario.Plan);
            string word = words.Next("the state in which to leave the node");
            if (left.ContainsKey(node)) throw words.SyntaxError($"n{node + 1} has two 'leaving' clauses; remove one");
            left[node] = Enum.TryParse(word, ignoreCase: true, out FinalState aftermath) && Enum.IsDefined(aftermath)
                ? aftermath
                : throw words.SyntaxError(
                    $"'{word}' is not a state in which to leave a node; expected one of {string.Join(", ", Enum.GetNames<FinalState>())}");
        }

        return new FinishStatement(words.Line, at, left);
    }

    private bool TryReadExpectedResult(Words words)
    {
        words.Skip("expect");
        if (words.Peek is not ("violation" or "stuck" or "undecided" or "unrecoverable"))
        {
            words.Back();
            return false;
        }

        if (scenario.ExpectedResult is { } earlier) throw words.SyntaxError($"a run has only one verdict, and '{earlier}' is already expected; remove one");
        string verdict = words.Next("a verdict");
        scenario.ExpectedResult = words.AtEnd ? verdict : $"{verdict} {words.Next("a tag")}";
        words.End();
        return true;
    }

    private bool TryReadFate(Words words)
    {
        if (!Fates.TryGetValue(words.Peek, out Func<Words, FrameFate>? readFate)) return false;
        words.Next("a word");
        (int from, int to) = words.Ends(scenario.Plan, words.Next("a link"));
        MessageKind? kind = StepParser.ReadKind(words);
        long term = 0;
        if (words.Skip("of"))
        {
            words.Expect("term");
            term = words.Number("term", 1, long.MaxValue);
        }

        string ordinal = words.Next("the number of the frame, such as #12,");
        if (!ordinal.StartsWith('#') || !long.TryParse(ordinal.AsSpan(1), out long number))
            throw words.SyntaxError($"'{ordinal}' is not a frame number; write a frame number as #12");
        scenario.AddFate(words.Line, new FrameName(from, to, kind, term, number), readFate(words));
        words.End();
        return true;
    }
}
