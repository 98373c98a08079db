using System.CommandLine;
using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.Named;
using DEngine.Directories;
using DEngine.Engine;
using DEngine.Server.CommandLine.Directories;
using DEngine.Server.CommandLine.Shared;
using DEngine.Storage.Backups;
using DEngine.Storage.Directories;
using DEngine.Storage.Disk;

namespace DEngine.Server.CommandLine.Snapshots;

/// <summary><c>snapshot restore FILE</c>: the data directory of one node of a new cluster, which begins with what a backup holds.</summary>
internal sealed class SnapshotRestoreCommand(Terminal terminal)
{
    private readonly Argument<string> _file = new("FILE") { Description = "A backup, the same for every node of the new cluster" };
    private readonly Option<string> _config = new("--config") { Description = "The node's configuration, which says where its data directory is", HelpName = "FILE" };
    private readonly Option<string> _directory = new("--data-dir") { Description = "The node's data directory itself: db_root_dir and its id, such as db/1", HelpName = "DIR" };
    private readonly Option<long> _bump = new("--bump-revision")
    {
        Description = "Go on N revisions above the backup, and drop its history, so that revisions never fall; the same for every node",
        HelpName = "N",
        CustomParser = WholeNumber.From(0L),
    };

    /// <summary>A start writes the data a second time, into pages, and then needs the reserve of a full disk.</summary>
    private const long StartReserveBytes = 16 << 20;

    public Command Build()
    {
        Command command = new("restore", "Make the data directory of a node of a new cluster from a backup; for each of its nodes") { _file, _config, _directory, _bump };
        command.SetAction(parsed => Run(parsed.GetValue(_file)!, parsed.GetValue(_config), parsed.GetValue(_directory), parsed.GetValue(_bump)));
        return command;
    }

    private int Run(string file, string? config, string? directory, long bump)
    {
        if (config is null == directory is null)
            return terminal.Fail(ExitCode.WrongUse, "say where to restore, by --config FILE or by --data-dir DIR, one of the two");
        try
        {
            if (config is not null && DataDirectory.ClusterOf(config, terminal) is var cluster
                && cluster.InitialCluster.Any(member => member.Witness && member.Id == cluster.NodeId))
                return terminal.Fail(ExitCode.WrongUse, $"node {cluster.NodeId} is a witness, and nothing was restored: start it on an empty directory");

            // Marked before the backup is read, which takes half of the time.
            using OfflineDirectory target = new(directory ?? DataDirectory.Of(config!, terminal));
            using DirectoryChange change = target.BeginRestore();
            SnapshotContent content = SnapshotContent.Read(file);
            if (content.Damage.Count > 0 && ForeignData.IsEtcdSnapshot(file))
                return terminal.Fail(ExitCode.No, $"{file} is a snapshot of etcd, and nothing was restored. Start an etcd on it, and run 'dengine import --from-etcd'");
            if (content.Damage.Count > 0)
                return terminal.Fail(ExitCode.No, $"{file} is damaged or of no use here, and nothing was restored: {content.Damage[0]}. 'dengine snapshot inspect' says more");
            if (RevisionBump.RefusalOf(bump, content.Verifier.Last.Index) is { } refusal)
                return terminal.Fail(ExitCode.WrongUse, $"--bump-revision: {refusal}");

            using StateMachineSet machines = StoppedDirectory.MachinesForJudging();
            using (FileStream source = new(file, FileMode.Open, FileAccess.Read, FileShare.Read, bufferSize: 0))
                BackupRestore.Write(source, content.Verifier.Id, target.Disk, machines, bump);
            change.Commit();
            string next = bump == 0 ? "Restore the same file"
                : $"Revisions go on from {content.Verifier.Last.Index + bump}. Restore the same file with --bump-revision {bump}";
            terminal.Out.WriteLine(
                $"restored everything up to entry {content.Verifier.Last.Index} of term {content.Verifier.Last.Term} to {target.FullPath}: "
                + $"{content.Keys} keys, {content.Sessions} sessions. {next} for every node of the new cluster, then start them");
            if (target.Disk.FreeBytes is var free && free < content.Verifier.Id.Bytes + StartReserveBytes)
            {
                terminal.Warn($"the volume has {free >> 20} MiB left, and the node needs {(content.Verifier.Id.Bytes + StartReserveBytes) >> 20} MiB beside the backup before it "
                    + "takes any write, even a deletion. Enlarge the volume before you start it");
            }

            return ExitCode.Done;
        }
        catch (CommandFailedException refused)
        {
            return terminal.Fail(refused.ExitCode, refused.Message);
        }
        catch (IOException full) when (full is DiskFullException || RealDisk.IsFull(full))
        {
            return terminal.Fail(ExitCode.WrongUse, $"the backup does not fit on the volume of the data directory, and nothing was restored. Free room there, and restore again. ({full.Message})");
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            return terminal.Fail(ExitCode.WrongUse, failed.Message);
        }
    }
}
