using DEngine.Simulation.Checking;
using DEngine.Simulation.Checking.Histories;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Language;

namespace DEngine.Simulation.Reporting;

/// <summary>
/// Writes a run as one HTML page. The page shows every node's state after every event, every message, every external step, and what the clients saw. It needs
/// no server and no network.
/// </summary>
internal static class Report
{
    /// <summary>Runs a plan with randomly generated faults, and writes its page.</summary>
    public static RunResult Write(RunPlan plan, TextWriter page) => Write(plan, null, page);

    /// <summary>Runs a scenario and writes its page.</summary>
    /// <param name="name">The scenario's name in messages, normally its file name.</param>
    /// <param name="text">The scenario.</param>
    /// <param name="page">The writer that receives the page.</param>
    /// <exception cref="FormatException">
    /// The text is not a valid scenario, or needs an application's state machine. The message names the file and the line.
    /// </exception>
    public static ScenarioResult Write(string name, string text, TextWriter page)
    {
        Scenario scenario;
        try
        {
            scenario = ApplicationMachine.ReadWithout(name, text);
        }
        catch (ScenarioSyntaxException wrong)
        {
            throw new FormatException(wrong.Message, wrong);
        }

        return Write(scenario, page);
    }

    internal static ScenarioResult Write(Scenario scenario, TextWriter page)
    {
        var recorder = new RunRecorder(scenario.Plan);
        ScenarioResult result = ScenarioRunner.Run(scenario, recorder);
        Finish(recorder, result.Run, scenario.Name, result.IsAsExpected ? "" : result.ToString(), page);
        return result;
    }

    internal static RunResult Write(RunPlan plan, RunScript? script, TextWriter page)
    {
        var recorder = new RunRecorder(plan);
        RunResult result = Simulator.Run(plan, new RunOptions { Script = script, Watcher = recorder });
        Finish(recorder, result, $"seed {plan.Seed}", "", page);
        return result;
    }

    private static void Finish(RunRecorder recorder, RunResult result, string name, string problem, TextWriter page)
    {
        recorder.Finish(result.SimulatedTime);
        recorder.Operations.Complete(result.History);
        int culprit = result.Tag == "LIN" ? FindCulprit(recorder, result.History) : -1;
        var head = new ReportHead(name, result, problem, culprit);
        ReportPage.Write(page, head, ReportData.Write(recorder, head));
    }

    /// <summary>Returns the index of the operation that cannot be linearized, or -1 if there is none.</summary>
    private static int FindCulprit(RunRecorder recorder, HistoryRecorder history)
    {
        LinearizabilityResult linearizability = LinearizabilityChecker.Check(history.ToHistory(), LinearizabilityModel.KeyValue);
        return linearizability.Violation is { } violation ? recorder.Operations.Find(violation.Unplaceable) : -1;
    }
}

/// <summary>Identifies the run that a report describes, and its outcome.</summary>
/// <param name="Name">The seed or the scenario.</param>
/// <param name="Result">How the run ended.</param>
/// <param name="Problem">The scenario's unmet expectation, or an empty string if there is none.</param>
/// <param name="Culprit">The index of the operation that cannot be linearized, or -1 if there is none.</param>
internal sealed record ReportHead(string Name, RunResult Result, string Problem, int Culprit);
