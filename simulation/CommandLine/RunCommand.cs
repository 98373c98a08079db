using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using DEngine.Server.CommandLine.Shared;
using DEngine.Simulation.Checking.Histories;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Reporting;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios;

namespace DEngine.Simulation.CommandLine;

/// <summary>Implements <c>run</c>, which runs one seed, prints a one-line result, and explains any failure.</summary>
internal static class RunCommand
{
    public static Command Create()
    {
        var seed = new Option<ulong>("--seed") { Description = "The seed to run.", HelpName = "N", Required = true, CustomParser = WholeNumber.From(0UL) };
        var history = new Option<string?>("--history")
        {
            Description = "Write the history of client operations to a file, for the check command.",
            HelpName = "FILE",
        };
        var json = new Option<bool>("--json") { Description = "Print the result as one JSON object." };
        var trace = new Option<bool>("--trace") { Description = "Print every event, except client events." };
        Option<int> shrink = FailureShrinker.Seconds();
        var command = new Command(
            "run",
            "Run the simulation for one seed. The same seed produces the same result on every machine. "
            + "Exits with code 1 if a guarantee is violated or the run is stuck.")
        {
            seed,
            history,
            json,
            trace,
            shrink,
        };
        command.SetAction(parsed => Run(
            parsed.GetValue(seed),
            parsed.GetValue(history),
            parsed.GetValue(json),
            parsed.GetValue(trace),
            parsed.GetValue(shrink),
            parsed.InvocationConfiguration.Output,
            parsed.InvocationConfiguration.Error));
        return command;
    }

    internal static string ToJson(RunResult result) => JsonSerializer.Serialize(
        new RunLine(
            result.Seed,
            result.Verdict.ToString().ToLowerInvariant(),
            result.Reason,
            result.TraceHash.ToString("x16", CultureInfo.InvariantCulture),
            result.SimulatedTime.TotalSeconds,
            result.Events,
            result.Operations,
            result.Faults),
        RunLineContext.Default.RunLine);

    private static int Run(ulong seed, string? historyPath, bool asJson, bool showsEvents, int shrinkSeconds, TextWriter output, TextWriter error)
    {
        RunPlan plan = RunPlan.Draw(seed);
        RunResult result =
            Simulator.Run(plan, new RunOptions { Watcher = showsEvents ? new TraceWriter(asJson ? error : output) { ShowsClients = false } : null });
        output.WriteLine(asJson ? ToJson(result) : result.ToString());
        if (result.IsFailure && !asJson)
        {
            FailureReport.Write(output, plan, result);
            FailureShrinker.Write(output, plan, shrinkSeconds);
        }

        if (historyPath is not null)
        {
            try
            {
                using var writer = new StreamWriter(historyPath);
                HistoryWriter.Write(writer, result.History.ToHistory());
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                error.WriteLine($"{historyPath}: {e.Message}");
                return ExitCodes.UsageError;
            }
        }

        return result.IsFailure ? ExitCodes.CheckFailed : ExitCodes.Done;
    }
}
