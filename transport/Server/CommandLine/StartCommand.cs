using System.CommandLine;
using DEngine.Configuration.Loading;
using DEngine.Server.Running;

namespace DEngine.Server.CommandLine;

/// <summary>Runs a node until it is asked to stop.</summary>
internal sealed class StartCommand(Terminal terminal)
{
    private readonly StartArguments _arguments = new(terminal);

    public Command Build()
    {
        Command command = new("start", "Run a node\nSet the LOG_LEVEL environment variable to trace, debug, info, warn (default), error or off.")
        {
            _arguments.Config, _arguments.Assignments,
        };
        command.SetAction((parsed, _) => RunAsync(parsed));
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed) => _arguments.Read(parsed, ReadingPurpose.Server) is var (result, options, level)
        ? await new NodeProcess(result, options, terminal, level).RunAsync().ConfigureAwait(false)
        : ExitCode.UsageError;
}
