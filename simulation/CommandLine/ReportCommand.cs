using System.CommandLine;
using DEngine.Server.CommandLine.Shared;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Reporting;
using DEngine.Simulation.Runs;

namespace DEngine.Simulation.CommandLine;

/// <summary>Implements <c>report</c>, which writes one run as an HTML page.</summary>
internal static class ReportCommand
{
    public static Command Create()
    {
        var seed = new Option<ulong?>("--seed") { Description = "The seed to run.", HelpName = "N", CustomParser = WholeNumber.OptionalFrom(0UL) };
        var scenario = new Option<string?>("--scenario") { Description = "The scenario file to run, instead of a seed.", HelpName = "FILE" };
        var page = new Option<string>("--out") { Description = "The HTML file to write.", HelpName = "FILE.html", Required = true };
        const string Description =
            "Run a seed or a scenario, and write a self-contained HTML report of the run. "
            + "Exits with code 1 if a guarantee is violated, the run is stuck, or the scenario fails.";
        var command = new Command("report", Description)
        {
            seed,
            scenario,
            page,
        };
        command.Validators.Add(given =>
        {
            if (given.GetResult(seed) is null == given.GetResult(scenario) is null) given.AddError("Specify either --seed or --scenario.");
        });
        command.SetAction(parsed => Run(
            parsed.GetValue(seed),
            parsed.GetValue(scenario),
            parsed.GetRequiredValue(page),
            parsed.InvocationConfiguration.Output,
            parsed.InvocationConfiguration.Error));
        return command;
    }

    private static int Run(ulong? seed, string? scenario, string path, TextWriter output, TextWriter error)
    {
        try
        {
            string? text = scenario is null ? null : File.ReadAllText(scenario);

            // Buffer the page, so that an invalid scenario does not overwrite the report of an earlier run.
            using var page = new StringWriter();
            int code = text is null ? WriteSeedReport(seed!.Value, page, output) : WriteScenarioReport(scenario!, text, page, output);
            File.WriteAllText(path, page.ToString());
            output.WriteLine($"report: {path}");
            return code;
        }
        catch (Exception e) when (e is FormatException or IOException or UnauthorizedAccessException)
        {
            error.WriteLine(e.Message);
            return ExitCodes.UsageError;
        }
    }

    private static int WriteSeedReport(ulong seed, TextWriter page, TextWriter output)
    {
        RunResult result = Report.Write(RunPlan.Draw(seed), page);
        output.WriteLine(result);
        return result.IsFailure ? ExitCodes.CheckFailed : ExitCodes.Done;
    }

    private static int WriteScenarioReport(string name, string text, TextWriter page, TextWriter output)
    {
        Scenarios.ScenarioResult result = Report.Write(name, text, page);
        output.WriteLine(result);
        return result.IsAsExpected ? ExitCodes.Done : ExitCodes.CheckFailed;
    }
}
