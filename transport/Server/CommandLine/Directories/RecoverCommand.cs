using System.CommandLine;
using DEngine.Configuration;
using DEngine.Engine;
using DEngine.Server.CommandLine.Access;
using DEngine.Server.CommandLine.Snapshots;
using DEngine.Storage.Disk;
using DEngine.Storage.Snapshots;

namespace DEngine.Server.CommandLine.Directories;

/// <summary>
/// <c>recover</c>: a stopped node becomes a cluster of one with all that its directory holds. It is a backup and a restore, so the cluster has a new history,
/// and refuses the nodes of the old one.
/// </summary>
internal sealed class RecoverCommand(Terminal terminal)
{
    private readonly Option<string> _config = new("--config") { Description = "The node's configuration, with this node alone in initial_cluster", HelpName = "FILE", Required = true };
    private readonly Option<bool> _yes = new("--yes") { Description = "Writes that only the other nodes have are given up, and that is wanted" };
    private readonly Option<bool> _resetRoot = new("--reset-root-password") { Description = "Give root a new password, which is asked for, or read from standard input" };

    public Command Build()
    {
        Command command = new("recover", "When a majority is lost for good: make a stopped node a new cluster of one, with its data") { _config, _yes, _resetRoot };
        command.SetAction(parsed => Run(parsed.GetValue(_config)!, parsed.GetValue(_yes), parsed.GetValue(_resetRoot)));
        return command;
    }

    private int Run(string config, bool isMeant, bool resetsRoot)
    {
        try
        {
            ClusterOptions cluster = DataDirectory.ClusterOf(config, terminal);
            if (cluster.InitialCluster.Count > 1)
                return terminal.Fail(ExitCode.WrongUse, $"the new cluster begins with node {cluster.NodeId} alone: list only it in initial_cluster of {config}, as a voter. Nothing was done");
            if (!isMeant)
                return terminal.Fail(ExitCode.WrongUse, "recover gives up every write that this node lacks. Stop all nodes, choose the one with the longest log, and say --yes for that one only");
            string directory = DataDirectory.Of(cluster);

            // Behind a link, so that the data stays on its volume.
            string? target = Path.Exists(directory) ? Directory.ResolveLinkTarget(Path.GetFullPath(directory), returnFinalTarget: true)?.FullName : null;
            string? rootPassword = resetsRoot ? SecretPrompt.ReadNewPassword(terminal, RoleCommand.Root) : null;
            return Recover(Path.TrimEndingDirectorySeparator(target ?? directory), rootPassword);
        }
        catch (CommandFailedException refused)
        {
            return terminal.Fail(refused.ExitCode, refused.Message);
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException or InvalidDataException or InvalidRequestException)
        {
            return terminal.Fail(ExitCode.WrongUse, failed.Message);
        }
    }

    private int Recover(string directory, string? rootPassword)
    {
        string kept = directory + ".before-recover";
        if (Path.Exists(kept))
            return terminal.Fail(ExitCode.WrongUse, $"{kept} is the directory from before an earlier recover. That one is complete if {directory} is there: start the node, or move {kept} away to recover again. If not, move it back there. Nothing was done");
        string work = Directory.CreateDirectory($"{directory}.recover-{Path.GetRandomFileName()}").FullName;
        try
        {
            (string backup, string restored) = (Path.Combine(work, "backup"), Path.Combine(work, "restored"));
            SnapshotVerifier saved = Save(directory, backup, rootPassword, out string missing);
            SnapshotRestoreCommand.Restore(backup, restored, saved.Id);
            Directory.Move(directory, kept);
            Directory.Move(restored, directory);

            // Opening a data directory syncs its parents, and with them both names.
            new RealDisk(directory).Dispose();
            terminal.Out.WriteLine(
                $"{directory} begins a new cluster with everything up to entry {saved.Last.Index}; the old directory is kept as {kept}. Start the node. "
                + "The others join it as learners, on empty directories");
            return missing.Length == 0 ? ExitCode.Done : terminal.Fail(ExitCode.No, $"This may not be all that the node had acknowledged: {missing}");
        }
        finally
        {
            Directory.Delete(work, recursive: true);
        }
    }

    private static SnapshotVerifier Save(string directory, string backup, string? rootPassword, out string missing)
    {
        using BackupFile file = new(backup, replaces: null);
        SnapshotVerifier verifier = new();
        missing = StoppedDirectory.Read(directory, backup, bytes =>
        {
            verifier.Add(bytes.Span);
            file.Write(bytes.Span);
        }, rootPassword: rootPassword);
        verifier.Complete();
        file.Complete();
        return verifier;
    }
}
