using System.Text.RegularExpressions;
using DEngine.Simulation.Tests.Scenarios;

namespace DEngine.Simulation.Tests.Invariants;

/// <summary>A checker that cannot fail lets every sweep pass, and the mutants are run too rarely to detect that.</summary>
public sealed partial class CheckerListTests
{
    [Fact]
    public void Every_checker_is_named_by_a_test_that_expects_a_failure()
    {
        string[] checkers =
        [
            .. Sources("../../simulation")
                .Where(file => ThrowsViolationPattern().IsMatch(File.ReadAllText(file)) || file.EndsWith("Judge.cs", StringComparison.Ordinal))
                .Select(file => Path.GetFileName(file).Split('.')[0])
                .Distinct(),
        ];

        // Stage.cs names checkers without testing them.
        IEnumerable<string> files = Sources("../Simulation.Tests").Where(file => Path.GetFileName(file) != $"{nameof(Stage)}.cs");
        string tests = string.Concat(files.Select(File.ReadAllText).Where(text => Expects().IsMatch(text)));
        Assert.InRange(checkers.Length, 30, int.MaxValue);
        Assert.DoesNotContain(checkers, checker => !Regex.IsMatch(tests, $@"\b{checker}\b"));
    }

    private static IEnumerable<string> Sources(string root) => Directory.EnumerateFiles(ScenarioFiles.PathOf(root), "*.cs", SearchOption.AllDirectories);

    [GeneratedRegex(@"\bthrow\b.*(ViolationException|Dear|Slow)\(|\bViolationException \w+\(")]
    private static partial Regex ThrowsViolationPattern();

    [GeneratedRegex(@"\bAssertViolation\(|Throws<(Violation|SimulationFailed)Exception>")]
    private static partial Regex Expects();
}
