using System.Text.RegularExpressions;
using DEngine.Simulation.Tests.Scenarios;

namespace DEngine.Simulation.Tests.Invariants;

/// <summary>A checker that cannot fail lets every sweep pass, and the bank of mutants is run too seldom to notice.</summary>
public sealed partial class CheckerListTests
{
    [Fact]
    public void Every_checker_and_every_judge_is_named_by_a_test_that_expects_a_failure()
    {
        string[] checkers =
        [
            .. Sources("../../simulation", "Invariants", "Oracle", "Runs", "Trials")
                .Where(file => Fails().IsMatch(File.ReadAllText(file)) || file.EndsWith("Judge.cs", StringComparison.Ordinal))
                .Select(file => Path.GetFileNameWithoutExtension(file)),
        ];
        string tests = string.Concat(Sources("../Simulation.Tests", "Invariants", "Runs", "Trials").Select(File.ReadAllText).Where(text => Expects().IsMatch(text)));
        Assert.InRange(checkers.Length, 30, int.MaxValue);
        Assert.DoesNotContain(checkers, checker => !Regex.IsMatch(tests, $@"\b{checker}\b"));
    }

    private static IEnumerable<string> Sources(string root, params string[] folders) =>
        folders.SelectMany(folder => Directory.EnumerateFiles(ScenarioFiles.PathOf($"{root}/{folder}"), "*.cs", SearchOption.AllDirectories));

    [GeneratedRegex(@"\bthrow\b.*(ViolationException|Dear|Slow)\(")]
    private static partial Regex Fails();

    [GeneratedRegex(@"\bRed\(|Throws<ViolationException>")]
    private static partial Regex Expects();
}
