using System.CommandLine;
using DEngine.Configuration;
using DEngine.Core.Persistence;
using DEngine.Directories;
using DEngine.Server.CommandLine.Access;
using DEngine.Storage.Directories;
using DEngine.Storage.Disk;

namespace DEngine.Server.CommandLine.Directories;

/// <summary>
/// Implements <c>recover</c>, which turns a stopped node into a single-node cluster with all the data in its directory. This amounts to a backup and a restore,
/// so the cluster starts a new lineage and rejects the nodes of the old one.
/// </summary>
internal sealed class RecoverCommand(Terminal terminal)
{
    private readonly Option<string> _config = new("--config")
    {
        Description = "The node's configuration file, which must list only this node in initial_cluster",
        HelpName = "FILE",
        Required = true,
    };

    private readonly Option<bool> _yes = new("--yes") { Description = "Confirm that writes that exist only on the other nodes will be lost" };
    private readonly Option<bool> _resetRoot = new("--reset-root-password")
    {
        Description = "Set a new password for root, which is read from a prompt or from standard input",
    };

    public Command Build()
    {
        Command command = new("recover", "Turn a stopped node into a new single-node cluster after permanent loss of quorum\nThe node keeps its data.")
        {
            _config, _yes, _resetRoot,
        };
        command.SetAction(parsed => Run(parsed.GetValue(_config)!, parsed.GetValue(_yes), parsed.GetValue(_resetRoot)));
        return command;
    }

    private int Run(string config, bool isConfirmed, bool resetsRoot)
    {
        try
        {
            ClusterOptions cluster = DataDirectory.ClusterOf(config, terminal);
            if (cluster.InitialCluster.Count > 1)
            {
                return terminal.Fail(ExitCode.UsageError, $"`dengine recover` creates a new cluster, which must start with only node {cluster.NodeId}: "
                    + $"list only that node in initial_cluster of {config}, as a voter. Nothing was done");
            }

            if (!isConfirmed)
            {
                return terminal.Fail(ExitCode.UsageError, "`dengine recover` discards every write that this node does not have. "
                    + "Stop all nodes, choose the one with the longest log, and run `dengine recover` with --yes on that node only");
            }

            string directory = Path.GetFullPath(DataDirectory.Of(cluster));
            if (ForeignData.FindInterruptedRecovery(directory) is { } half)
                return terminal.Fail(ExitCode.UsageError, half);
            if (!Directory.Exists(directory))
                return terminal.Fail(ExitCode.UsageError, $"the directory {directory} does not exist, so there is nothing to recover");
            return Recover(directory, resetsRoot ? SecretPrompt.ReadNewPassword(terminal, RoleCommand.Root) : null);
        }
        catch (CommandFailedException rejected)
        {
            return terminal.Fail(rejected.ExitCode, rejected.Message);
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException or InvalidDataException or InvalidRequestException)
        {
            return terminal.Fail(ExitCode.UsageError, failed.Message);
        }
    }

    private int Recover(string path, string? rootPassword)
    {
        using OfflineDirectory directory = new(path);
        bool wasBegun = DirectoryChange.FindUnfinished(directory.Disk) == ChangeKind.Recover;
        try
        {
            (long last, string missing, string? warning) = OfflineBackups.Recover(directory, rootPassword);
            terminal.Out.WriteLine(
                $"{path} now contains a new cluster with everything up to entry {last}; the old files are kept in {directory.KeptPath}. Start the node. "
                + "Then join the other nodes as learners, with empty data directories. "
                + "The new cluster uses the newest feature level of the DEngine version that first starts it");
            if (warning is not null) terminal.Warn(warning);
            if (wasBegun && rootPassword is not null)
            {
                terminal.Warn("this run completed an interrupted recovery, so root's password is the one that was set in the interrupted run, "
                    + "or the old password if none was set");
            }

            return missing.Length == 0
                ? ExitCode.Done
                : terminal.Fail(ExitCode.No, $"The recovered data may be missing writes that the node had acknowledged: {missing}");
        }
        catch (IOException full) when (full is DiskFullException || RealDisk.IsFull(full))
        {
            return terminal.Fail(ExitCode.UsageError, DirectoryChange.FindUnfinished(directory.Disk) is not null
                ? $"the volume of {path} is full. Nothing is lost: free disk space, and run recover again"
                : $"the volume of {path} does not have enough space for a copy of the data, and nothing was changed. "
                    + "Free as much space as the log uses or, if that is not enough, "
                    + "three times the size of the whole directory. Alternatively, "
                    + $"run 'dengine snapshot save FILE --data-dir {path}' with FILE on another volume, and restore that file. "
                    + "'dengine reset' frees this volume for 'dengine snapshot restore FILE': see docs/operating/sizing.md for the space required");
        }
    }
}
