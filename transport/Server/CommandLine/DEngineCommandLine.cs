using System.CommandLine;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using DEngine.Configuration.Loading;
using DEngine.Server.CommandLine.Cluster;
using DEngine.Server.CommandLine.Directories;
using DEngine.Server.CommandLine.KeyValue;
using DEngine.Server.CommandLine.Snapshots;

namespace DEngine.Server.CommandLine;

/// <summary>All commands, and what is the same for all: one line for each mistake, exit code 2.</summary>
internal static class DEngineCommandLine
{
    private const string Description = """
        DEngine: a replicated key-value store on a Raft log. This one program runs a node and talks to a cluster.

          dengine demo                              three nodes in one process: see it elect, fail over and recover
          dengine start --config config/n1.toml     run a node
          dengine put greeting hello                write, then read back
          dengine get greeting

        Exit codes: 0 done; 1 the answer is "no"; 2 wrong use; 3 the cluster could not be reached or gave no certain answer.
        """;

    public static async Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        RootCommand root = Build(terminal);
        if (arguments.Count == 0)
        {
            _ = await root.Parse("--help").InvokeAsync(new InvocationConfiguration { Output = terminal.Error }).ConfigureAwait(false);
            return ExitCode.WrongUse;
        }

        // The runtime has put this in place of bytes that are no UTF-8: different keys would become one.
        if (arguments.Any(argument => argument.Contains('\uFFFD', StringComparison.Ordinal)))
            return terminal.Fail(ExitCode.WrongUse, "an argument is not UTF-8; give the bytes of a value by - or --file");

        // A value may begin with @, and names no file then.
        ParseResult parsed = root.Parse(arguments, new ParserConfiguration { ResponseFileTokenReplacer = null });
        if (parsed is { Action: ParseErrorAction, CommandResult.Command: RootCommand } && !arguments[0].StartsWith('-'))
        {
            string nearest = NearestName.Of(arguments[0], root.Subcommands.Select(command => command.Name));
            return terminal.Fail(ExitCode.WrongUse, $"'{arguments[0]}' is no command; did you mean '{nearest}'? 'dengine --help' says what there is");
        }
        if (parsed.Action is ParseErrorAction)
        {
            foreach (string mistake in parsed.Errors.Select(e => e.Message).Distinct())
                _ = terminal.Fail(ExitCode.WrongUse, mistake);
            return terminal.Fail(ExitCode.WrongUse, $"'{HelpFor(parsed)} --help' says what there is");
        }

        if (parsed.Tokens.TakeWhile(token => token.Type != TokenType.DoubleDash).FirstOrDefault(token => IsMistypedOption(parsed, token)) is { } option)
            return terminal.Fail(ExitCode.WrongUse, $"{HelpFor(parsed)} has no option {option.Value}; if that is a key or a value, write -- before it");

        // A node stops by its own rules (NodeProcess); every other command just ends.
        bool runsNode = parsed.CommandResult.Command.Name is "start";
        InvocationConfiguration configuration = new()
        {
            Output = terminal.Out,
            Error = terminal.Error,
            EnableDefaultExceptionHandler = false,
            ProcessTerminationTimeout = runsNode ? null : TimeSpan.FromSeconds(5),
        };
        return await parsed.InvokeAsync(configuration).ConfigureAwait(false);
    }

    public static RootCommand Build(Terminal terminal)
    {
        RootCommand root = new(Description)
        {
            new StartCommand(terminal).Build(),
            new DemoCommand(terminal).Build(),
            new PutCommand(terminal).Build(),
            new GetCommand(terminal).Build(),
            new DeleteCommand(terminal).Build(),
            new SwapCommand(terminal).Build(),
            new ScanCommand(terminal).Build(),
            new ShowClusterCommand(terminal).Build(),
            new JoinCommand(terminal).Build(),
            new PromoteCommand(terminal).Build(),
            new RemoveCommand(terminal).Build(),
            new TransferCommand(terminal).Build(),
            new UpgradeCommand(terminal).Build(),
            new AcceptLossCommand(terminal).Build(),
            new ReplaceCommand(terminal).Build(),
            new ResetCommand(terminal).Build(),
            new RecoverCommand(terminal).Build(),
            new WalCommand(terminal).Build(),
            SnapshotCommand.Build(terminal),
        };
        foreach (Command later in LaterCommands.All(terminal))
            root.Add(later);
        return root;
    }

    private static bool IsMistypedOption(ParseResult parsed, Token token) =>
        token.Value is ['-', '-', >= 'a' and <= 'z', ..] && parsed.CommandResult.Children.OfType<ArgumentResult>().Any(given => given.Tokens.Contains(token));

    private static string HelpFor(ParseResult parsed) =>
        parsed.CommandResult.Command is RootCommand ? "dengine" : $"dengine {parsed.CommandResult.Command.Name}";
}
