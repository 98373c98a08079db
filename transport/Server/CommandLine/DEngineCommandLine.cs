using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using DEngine.Server.CommandLine.Access;
using DEngine.Server.CommandLine.Archive;
using DEngine.Server.CommandLine.AsEtcd;
using DEngine.Server.CommandLine.Certificates;
using DEngine.Server.CommandLine.Cluster;
using DEngine.Server.CommandLine.Directories;
using DEngine.Server.CommandLine.Import;
using DEngine.Server.CommandLine.KeyValue;
using DEngine.Server.CommandLine.Kubernetes;
using DEngine.Server.CommandLine.Leases;
using DEngine.Server.CommandLine.Locks;
using DEngine.Server.CommandLine.Machines;
using DEngine.Server.CommandLine.Quotas;
using DEngine.Server.CommandLine.Reverts;
using DEngine.Server.CommandLine.Shared;
using DEngine.Server.CommandLine.Snapshots;
using DEngine.Server.CommandLine.Sql;

namespace DEngine.Server.CommandLine;

/// <summary>Defines all the commands and their common behavior. Usage errors are printed one per line, and result in exit code 2.</summary>
internal static class DEngineCommandLine
{
    public static async Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        if (arguments.Count == 0)
        {
            HelpOverview.Write(terminal.Error, Groups(terminal));
            return ExitCode.UsageError;
        }

        // The runtime has replaced bytes that are not valid UTF-8 with this character, so different keys would become the same key.
        if (arguments.Any(argument => argument.Contains('\uFFFD', StringComparison.Ordinal)))
            return terminal.Fail(ExitCode.UsageError, "an argument is not valid UTF-8; pass a binary value on standard input (-) or with --file");

        if (arguments[0] == "help")
            arguments = [.. arguments.Skip(1), "--help"];
        if (arguments[0] == EtcdCommand.Name)
            return await new EtcdCommand(terminal).RunAsync([.. arguments.Skip(1)]).ConfigureAwait(false);
        ParseResult parsed = Parse(arguments, terminal);

        // A flag consumes a following true or false as its own value. In "cas key --absent true", that word is the key's value.
        if (parsed.Action is ParseErrorAction && arguments.Any(argument => bool.TryParse(argument, out _))
            && Parse(arguments, terminal, flagsTakeValues: false) is { Action: not ParseErrorAction } plain)
            parsed = plain;
        if (ArgumentErrors.Of(parsed, arguments) is { Count: > 0 } errors)
        {
            foreach (string error in errors)
                terminal.Warn(error);
            return ExitCode.UsageError;
        }

        if (parsed.Action is HelpAction && parsed.CommandResult.Command is RootCommand)
        {
            HelpOverview.Write(terminal.Out, Groups(terminal));
            return ExitCode.Done;
        }

        if (parsed.Action is HelpAction)
            HelpAliases.HideOtherSpellings(parsed.CommandResult.Command);
        if (PrefixStar.WarningOf(parsed) is { } warning)
            terminal.Warn(warning);

        // A node has its own shutdown logic (NodeProcess), a lock has to outlive the program that it runs, the SQL prompt cancels only its
        // statement, and an export removes its temporary files. Every other command simply ends.
        bool handlesSignals = parsed.CommandResult.Command.Name is "start" or "dev" or "lock" or "sql" or "export";
        InvocationConfiguration configuration = new()
        {
            Output = terminal.Out,
            Error = terminal.Error,
            EnableDefaultExceptionHandler = false,
            ProcessTerminationTimeout = handlesSignals ? null : TimeSpan.FromSeconds(5),
        };
        return await parsed.InvokeAsync(configuration).ConfigureAwait(false);
    }

    private static CommandGroup[] Groups(Terminal terminal) =>
    [
        new("Run a node",
        [
            new StartCommand(terminal).Build(),
            new CheckCommand(terminal).Build(),
            new DevCommand(terminal).Build(),
            new DemoCommand(terminal).Build(),
            EtcdCommand.Build(),
        ]),
        new("Use the store",
        [
            new PutCommand(terminal).Build(),
            new GetCommand(terminal).Build(),
            new DeleteCommand(terminal).Build(),
            new SwapCommand(terminal).Build(),
            new ScanCommand(terminal).Build(),
            new TxnCommand(terminal).Build(),
            new WatchCommand(terminal).Build(),
            LeaseCommand.Build(terminal),
            new LockCommand(terminal).Build(),
            new CompactCommand(terminal).Build(),
            new DefragCommand(terminal).Build(),
        ]),
        new("Work with services and databases",
        [
            MachineCommand.Build(terminal),
            new SqlCommand(terminal).Build(),
        ]),
        new("Manage a cluster",
        [
            new ShowClusterCommand(terminal).Build(),
            new TopCommand(terminal).Build(),
            new ReadyCommand(terminal).Build(),
            new JoinCommand(terminal).Build(),
            new PromoteCommand(terminal).Build(),
            new TransferCommand(terminal).Build(),
            new UpgradeCommand(terminal).Build(),
            new WalCommand(terminal).Build(),
        ]),
        new("Back up and restore",
        [
            SnapshotCommand.Build(terminal),
            BackupCommand.Build(terminal),
            new ImportCommand(terminal).Build(),
        ]),
        new("Control access",
        [
            SecretCommand.Build(terminal),
            new CertsCommand(terminal).Build(),
            new UserCommand(terminal).Build(),
            new RoleCommand(terminal).Build(),
            AuthCommand.Build(terminal),
            QuotaCommands.Build(terminal),
        ]),
        new("Dangerous (these can cause loss of data or quorum)",
        [
            new RevertCommand(terminal).Build(),
            new RemoveCommand(terminal).Build(),
            new ReplaceCommand(terminal).Build(),
            new ResetCommand(terminal).Build(),
            new RecoverCommand(terminal).Build(),
            new AcceptLossCommand(terminal).Build(),
        ]),
    ];

    private static RootCommand Build(Terminal terminal)
    {
        RootCommand root = [];
        foreach (Command command in Groups(terminal).SelectMany(static group => group.Commands)) root.Add(command);

        // Only the Helm chart's Jobs run these commands, so they are in no group. They are not hidden, because a hidden command has no help page.
        root.Add(new RolloutCommand(terminal).Build());
        root.Add(new ProvisionCertsCommand(terminal).Build());
        return root;
    }

    private static ParseResult Parse(IReadOnlyList<string> arguments, Terminal terminal, bool flagsTakeValues = true)
    {
        RootCommand root = Build(terminal);
        HelpAliases.RemoveSlashes(root, arguments);
        if (!flagsTakeValues)
        {
            foreach (Option<bool> flag in root.Subcommands.SelectMany(command => command.Options).OfType<Option<bool>>())
                flag.Arity = ArgumentArity.Zero;
        }

        return root.Parse(arguments, new ParserConfiguration
        {
            // A value may begin with @, and must not be treated as a response file.
            ResponseFileTokenReplacer = null,

            // The value -hello must not be read as -h -e llo. Only -cFILE and -eHOST:PORT join an option to its value.
            EnablePosixBundling = arguments[0] is "start" or "check"
                || arguments.Any(argument => argument is ['-', 'e', .. var rest] && ConnectionString.TryParseEndpoints(rest, out _, out _)),
        });
    }
}
