namespace DEngine.Simulation.Scenarios.Language;

/// <summary>Parses scenarios. Settings and presets come first, followed by one statement on each line.</summary>
internal sealed class ScenarioParser
{
    private const int StatementsMax = 200_000;

    private readonly string _name;
    private readonly List<Words> _lines = [];

    private ScenarioParser(string name, string text)
    {
        _name = name;
        string[] lines = text.Split(["\r\n", "\n", "\r"], StringSplitOptions.None);
        for (int i = 0; i < lines.Length; i++)
        {
            var words = new Words(name, i + 1, lines[i]);
            if (!words.IsEmpty) _lines.Add(words);
        }
    }

    /// <summary>The keywords that begin a line between the settings and the steps, each with the parser for the rest of the line.</summary>
    public static Dictionary<string, Action<Scenario, Words>> Presets { get; } = new()
    {
        ["preset"] = PresetParser.Read,
        ["down"] = ReadDown,
        ["recorded"] = (scenario, _) => scenario.IsRecorded = true,
    };

    /// <summary>Reads a scenario.</summary>
    /// <param name="name">The file's name, for messages.</param>
    /// <param name="text">The text of the scenario.</param>
    /// <exception cref="ScenarioSyntaxException">The text is not a valid scenario.</exception>
    public static Scenario Read(string name, string text) => new ScenarioParser(name, text).Read();

    private Scenario Read()
    {
        int next = 0;
        var settings = new SettingsParser();
        while (next < _lines.Count && PlanSetting.Find(_lines[next].Peek) is not null) settings.Read(_lines[next++]);
        settings.CheckTogether();
        var scenario = new Scenario { Name = _name, Plan = settings.Plan };
        while (next < _lines.Count && TryReadPreset(scenario, _lines[next])) next++;

        // A shrunk run may have lost the node that was a witness.
        if (!scenario.IsRecorded) settings.CheckWitnesses();
        if (!scenario.IsRecorded && scenario.Presets.Count > 0) PresetParser.CheckTerms(scenario, _lines[next - 1]);
        ReadBlock(scenario, new LineParser(scenario), next, null);
        if (scenario.Statements.Count > 0 || scenario.ExpectedResult is not null) return scenario;
        throw new ScenarioSyntaxException(_name, _lines.Count == 0 ? 1 : _lines[^1].Line, "nothing happens in this scenario; add steps, or 'finish'");
    }

    /// <summary>
    /// Parses lines up to the <c>end</c> of the given <paramref name="repeat"/>, or all remaining lines if it is null. Returns the index at which parsing
    /// stopped.
    /// </summary>
    private int ReadBlock(Scenario scenario, LineParser parser, int next, Words? repeat)
    {
        for (; next < _lines.Count; next++)
        {
            Words words = _lines[next];
            words.Rewind();
            if (words.Skip("end"))
            {
                words.End();
                return repeat is null ? throw words.SyntaxError("this 'end' has no 'repeat' above it") : next;
            }

            if (words.Peek == "repeat") next = ReadRepeat(scenario, parser, next);
            else parser.Read(words);
        }

        return repeat is null ? next : throw repeat.SyntaxError("this 'repeat' has no 'end' below it");
    }

    /// <summary>Parses a block once for each repetition, so that every operation gets its own number.</summary>
    private int ReadRepeat(Scenario scenario, LineParser parser, int next)
    {
        Words repeat = _lines[next];
        repeat.Expect("repeat");
        int times = repeat.Times();
        repeat.End();
        int end = next;
        for (int i = 0; i < times; i++)
        {
            int before = scenario.Statements.Count;
            end = ReadBlock(scenario, parser, next + 1, repeat);
            if (scenario.Statements.Count == before) throw repeat.SyntaxError("nothing happens between this 'repeat' and its 'end'; add a step, or remove it");
            if (scenario.Statements.Count > StatementsMax)
                throw repeat.SyntaxError($"this 'repeat' produces more than {StatementsMax} steps; reduce the count");
        }

        return end;
    }

    private static bool TryReadPreset(Scenario scenario, Words words)
    {
        if (!Presets.ContainsKey(words.Peek)) return false;
        Presets[words.Next("a word")](scenario, words);
        words.End();
        return true;
    }

    private static void ReadDown(Scenario scenario, Words words)
    {
        do scenario.DownAtFirst.Add(words.Node(scenario.Plan));
        while (!words.AtEnd);
    }
}
