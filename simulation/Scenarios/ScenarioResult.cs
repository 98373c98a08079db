using DEngine.Simulation.Runs;

namespace DEngine.Simulation.Scenarios;

/// <summary>The result of a scenario.</summary>
/// <param name="Name">The scenario's name.</param>
/// <param name="IsAsExpected">Whether every line held, and the run had the expected result.</param>
/// <param name="Run">The result of the run.</param>
/// <param name="Line">The number of the line that failed, or 0 if none did.</param>
/// <param name="Problem">A description of the unmet expectation, or an empty string if there is none.</param>
internal sealed record ScenarioResult(string Name, bool IsAsExpected, RunResult Run, int Line, string Problem)
{
    /// <summary>Returns the text that the <c>scenario</c> command prints.</summary>
    public override string ToString()
    {
        if (IsAsExpected) return $"{Name}: as expected ({Run.Summary})";
        string place = Line > 0 ? $"{Name}:{Line}" : Name;
        return $"{place}: {(Problem.Length > 0 ? Problem : Run.Describe())}";
    }
}
