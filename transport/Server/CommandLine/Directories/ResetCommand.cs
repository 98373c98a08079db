using System.CommandLine;
using DEngine.Directories;

namespace DEngine.Server.CommandLine.Directories;

/// <summary>
/// Implements <c>reset</c>, which empties the data directory of a stopped node, so that the node can rejoin as a new member with the same ID.
/// </summary>
internal sealed class ResetCommand(Terminal terminal)
{
    private readonly Option<string> _config = new("--config")
    {
        Description = "The node's configuration file, which specifies its data directory",
        HelpName = "FILE",
    };

    private readonly Option<string> _directory = new("--data-dir")
    {
        Description = "The node's data directory: db_root_dir followed by the node ID, such as db/1",
        HelpName = "DIR",
    };

    private readonly Option<bool> _yes = new("--yes") { Description = "Confirm that all of the node's data will be permanently deleted" };

    public Command Build()
    {
        Command command = new("reset", "Empty the data directory of a stopped node\n'dengine replace' then makes the node a member again.")
        {
            _config, _directory, _yes,
        };
        command.SetAction(parsed => Run(parsed.GetValue(_config), parsed.GetValue(_directory), parsed.GetValue(_yes)));
        return command;
    }

    private int Run(string? config, string? directory, bool isConfirmed)
    {
        if (config is null == directory is null)
            return terminal.Fail(ExitCode.UsageError, "specify the directory: either --config FILE or --data-dir DIR");
        try
        {
            directory ??= DataDirectory.Of(config!, terminal);
            if (!Directory.Exists(directory))
                return terminal.Fail(ExitCode.UsageError, $"the directory {directory} does not exist, so there is nothing to reset");
            if (!isConfirmed)
            {
                return terminal.Fail(
                    ExitCode.UsageError,
                    $"reset permanently deletes everything that this node has stored in {directory}. "
                    + "Every acknowledged write must be on a majority of the other nodes. Add --yes to confirm");
            }

            using OfflineDirectory stopped = new(directory);
            string[] left = stopped.Reset();
            string remains = left.Length == 0 ? "" : $" These entries were kept, because they do not belong to the node: {string.Join(", ", left)}.";
            string node = Path.GetFileName(Path.TrimEndingDirectorySeparator(directory));
            terminal.Out.WriteLine($"{directory} is empty.{remains} Start the node. "
                + $"If it was a member of the cluster that is running now, run 'dengine replace {node}': the node does not vote until then. "
                + "However, a node that is the only voter in its cluster.initial_cluster forms a new, empty cluster: "
                + "if there are other voters, list them there first");
            return ExitCode.Done;
        }
        catch (CommandFailedException rejected)
        {
            return terminal.Fail(rejected.ExitCode, rejected.Message);
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            return terminal.Fail(ExitCode.UsageError, failed.Message);
        }
    }
}
