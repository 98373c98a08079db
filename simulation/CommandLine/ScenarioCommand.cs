using System.CommandLine;
using DEngine.Simulation.Scenarios;

namespace DEngine.Simulation.CommandLine;

/// <summary>Implements <c>scenario</c>, which runs scenario files.</summary>
internal static class ScenarioCommand
{
    public static Command Create()
    {
        var files = new Argument<string[]>("FILE")
        {
            Description = "The scenario files to run. See simulation/scenarios.md for the syntax.",
            Arity = ArgumentArity.OneOrMore,
        };
        var trace = new Option<bool>("--trace") { Description = "Print a line for each step, operation, and change of role, log or commit index." };
        var command = new Command("scenario", "Run scenario files. Exits with code 1 if a line fails or the verdict is not the expected one.") { files, trace };
        command.Aliases.Add("replay");
        command.SetAction(parsed => Run(
            parsed.GetRequiredValue(files),
            parsed.GetValue(trace),
            parsed.InvocationConfiguration.Output,
            parsed.InvocationConfiguration.Error));
        return command;
    }

    private static int Run(string[] files, bool isTraced, TextWriter output, TextWriter error)
    {
        int code = ExitCodes.Done;
        foreach (string file in files)
        {
            try
            {
                ScenarioResult result = ScenarioRunner.Run(file, File.ReadAllText(file), isTraced ? output : null);
                output.WriteLine(result);
                if (!result.IsAsExpected) code = Math.Max(code, ExitCodes.CheckFailed);
            }
            catch (Exception e) when (e is FormatException or IOException or UnauthorizedAccessException)
            {
                error.WriteLine(e.Message);
                code = ExitCodes.UsageError;
            }
        }

        return code;
    }
}
