using System.Text.RegularExpressions;
using DEngine.Protocol.Wire;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Language;
using DEngine.Simulation.Scenarios.Steps;
using Step = DEngine.Simulation.Scenarios.Steps.Step;

namespace DEngine.Simulation.Tests.Scenarios;

/// <summary>
/// Checks that each statement and setting of the scenario language is documented, and has an example in statements.txt or settings.txt. An
/// example must pass with the part in square brackets, and fail without it. A leading '!' reverses that.
/// </summary>
[Trait("Size", "Medium")]
public sealed partial class LanguageTests
{
    private static readonly string[] Statements = ReadExamples("statements.txt");
    private static readonly string[] Settings = ReadExamples("settings.txt");
    private static readonly string Page = ScenarioFiles.Read("../../simulation/scenarios.md");

    public static TheoryData<string> Examples => [.. Statements, .. Settings];

    private static string[] Verbs =>
    [
        .. ScenarioParser.Presets.Keys,
        .. LineParser.Fates.Keys,
        .. new LineParser(ScenarioParser.Read("plain", "finish")).Verbs.Keys,
        .. new StepParser(PlainPlan.Create()).Verbs.Keys,
        .. OperationParser.Verbs.Keys.Select(verb => $"c0 {verb}"),
    ];

    [Theory]
    [MemberData(nameof(Examples))]
    public void An_example_passes_and_fails_without_the_part_in_brackets(string example)
    {
        ScenarioResult passing = ScenarioRunner.Run("with", With(example));
        ScenarioResult failing = ScenarioRunner.Run("without", Without(example));
        if (example.StartsWith('!')) (passing, failing) = (failing, passing);
        Assert.True(passing.IsAsExpected, passing.ToString());
        Assert.False(failing.IsAsExpected, failing.ToString());

        // The cluster must show the difference, except for the two words that only allow a line without effect.
        Assert.Equal(Part().Match(example).Value is "[maybe]" or "[recorded]", failing.Problem.Contains("no effect", StringComparison.Ordinal));
    }

    [Fact]
    public void Every_setting_has_an_example() =>
        Assert.Empty(PlanSetting.All.Select(setting => setting.Name).Except(Settings.Select(example => Part().Match(example).Groups[1].Value.Split(' ')[0])));

    [Fact]
    public void Every_word_that_begins_a_statement_has_an_example() =>
        Assert.All(Verbs, verb => Assert.Contains(Statements, example => Regex.IsMatch(example, $@"(^|[;!] )\[{verb}[] ]")));

    /// <summary>The words come from the parsers' sources. <see cref="ConditionTests"/> covers conditions, and 'cut nothing' has no effect.</summary>
    [Fact]
    public void Every_optional_word_of_a_statement_has_an_example()
    {
        string[] parsers = ["ScenarioParser", "PresetParser", "LineParser", "StepParser", "OperationParser"];
        string sources = string.Concat(parsers.Select(parser => ScenarioFiles.Read($"../../simulation/Scenarios/Language/{parser}.cs")));
        string[] words = [.. Regex.Matches(sources, @"Skip\(""(.+?)""\)").Select(match => match.Groups[1].Value)];
        Assert.Contains("garbles", words);
        Assert.Equal(["nothing"], words.Except(Statements.SelectMany(example => Part().Matches(example)).SelectMany(part => part.Groups[1].Value.Split(' '))));
    }

    /// <summary>A scenario file fails if its forged frame does not arrive.</summary>
    [Fact]
    public void Every_forgery_has_an_example_or_a_scenario()
    {
        IEnumerable<Step> steps = Statements.Select(With).Concat(ScenarioFiles.Names.Select(ScenarioFiles.Read)).SelectMany(StepsOf);
        Assert.Empty(Enum.GetValues<Forgery>().Except(steps.OfType<ForgeStep>().Select(forge => forge.What)));
    }

    [Fact]
    public void Every_kind_of_step_and_of_hand_made_frame_has_an_example()
    {
        Step[] needed =
        [
            .. Statements.SelectMany(example => StepsOf(With(example)).ExceptBy(StepsOf(Without(example)).Select(TextOf), TextOf)),
        ];
        IEnumerable<Type> kinds = typeof(Step).Assembly.GetTypes().Where(type => type.IsSubclassOf(typeof(Step)) && !type.IsAbstract);
        Assert.Empty(kinds.Except(needed.Select(step => step.GetType())));
        Assert.Empty(FrameText.Fields.Keys.Except(needed.OfType<SendStep>().Select(send => send.Kind)));

        // Messages about a budget, credentials, or the transfer of a value or of a state machine's state cannot be made by hand.
        Assert.Equal(
            [
                MessageKind.MemoryNotice, MessageKind.StateWanted, MessageKind.StateRequest,
                MessageKind.StateChunk, MessageKind.LoginNotice, MessageKind.ValueRequest,
                MessageKind.ValueAnswer, MessageKind.ArchiveNotice,
            ],
            Enum.GetValues<MessageKind>().Where(kind => kind < MessageKind.ClientCommand).Except(FrameText.Fields.Keys));
        Assert.Empty(Enum.GetValues<DirectoryPart>().Except(needed.OfType<PartLossStep>().Select(loss => loss.Part)));
    }

    [Fact]
    public void The_documentation_lists_exactly_the_settings_that_exist_with_their_defaults()
    {
        IEnumerable<string> rows = Page.Split("### Settings")[1].Split("###")[0].Split('\n').Where(line => line.StartsWith("| `", StringComparison.Ordinal));
        IEnumerable<string> listed = rows.SelectMany(row => row.Split('|')[1].Split(',')).Select(name => name.Trim(' ', '`'));
        IEnumerable<string> defaults = PlanSetting.All.Select(setting => $"{setting.Name} {setting.Write(PlainPlan.Create())}");
        Assert.Equal(defaults.Order(StringComparer.Ordinal), listed.Order(StringComparer.Ordinal));
    }

    [Fact]
    public void The_documentation_has_every_statement_forgery_and_hand_made_frame()
    {
        Assert.All(Verbs, verb => Assert.Matches($@"(?m)^\| .*`(c0 )?{verb.Split(' ')[^1]}[` ]", Page));
        Assert.All(Enum.GetValues<Forgery>(), what => Assert.Contains(StepWriter.Write(what), Page, StringComparison.Ordinal));
        Assert.All(FrameText.Fields, kind => Assert.Matches($"`{kind.Key}`.*{string.Join(".*", kind.Value.Except(["term"]))}", Page));
    }

    private static string TextOf(Step step) => StepWriter.Write(step);

    private static IEnumerable<Step> StepsOf(string text)
    {
        Scenario scenario = ScenarioParser.Read("example", text);
        return scenario.Statements.OfType<DoStatement>().Select(statement => statement.Step).Concat(scenario.Script.NewLeaders);
    }

    private static string With(string example) => Expand(Part().Replace(example, "$1"));

    private static string Without(string example) => Expand(Part().Replace(example, ""));

    private static string Expand(string example) => example.TrimStart('!')
        .Replace("NEEDS", "LED; crash n3; propose n1 x40; wait 1s; snapshot n1; wait 50ms; restart n3", StringComparison.Ordinal)
        .Replace("LED", "elect n1; wait 50ms", StringComparison.Ordinal)
        .Replace(';', '\n');

    private static string[] ReadExamples(string file) =>
        [.. ScenarioFiles.Read($"../Simulation.Tests/Scenarios/{file}").Split('\n').Where(line => line.Length > 0 && line[0] != '#')];

    [GeneratedRegex(@"\[(.*?)\]")]
    private static partial Regex Part();
}
