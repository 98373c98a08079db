using System.CommandLine;
using System.CommandLine.Invocation;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Simulation.CommandLine;

/// <summary>The root of the command line. Each subcommand is in its own file, and is registered here.</summary>
internal static class SimulatorCommand
{
    private const string Description =
        "DEngine's deterministic simulator. Runs a cluster under faults that are generated from a seed, and checks the engine's guarantees.";

    /// <summary>Parses the arguments, runs the command, and returns the exit code.</summary>
    public static int Run(string[] args, Stream input, TextWriter output, TextWriter error)
    {
        var root = new RootCommand(Description)
        {
            RunCommand.Create(),
            SweepCommand.Create(),
            BitFlipsCommand.Create(),
            SpeedCommand.Create(),
            ScenarioCommand.Create(),
            ReportCommand.Create(),
            ShrinkCommand.Create(),
            CheckHistoryCommand.Create(input),
        };
        HelpAliases.RemoveSlashes(root, args);
        ParseResult parsed = root.Parse(args);
        if (args.Contains(""))
        {
            error.WriteLine("An argument is empty. If it comes from a shell variable, check that the variable is set.");
            return ExitCodes.UsageError;
        }

        // The parser library returns 1 for a usage error, but here 1 means that a check did not pass.
        bool wrong = parsed.Action is ParseErrorAction;
        int code = parsed.Invoke(new InvocationConfiguration { Output = output, Error = error });
        return wrong ? ExitCodes.UsageError : code;
    }
}
