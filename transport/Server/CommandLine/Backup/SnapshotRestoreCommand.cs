using System.CommandLine;
using DEngine.Configuration;
using DEngine.Core.Persistence;
using DEngine.Directories;
using DEngine.Protocol.Primitives;
using DEngine.Server.CommandLine.Archive;
using DEngine.Server.CommandLine.Directories;
using DEngine.Server.CommandLine.Shared;
using DEngine.Storage.Archive;
using DEngine.Storage.Disk;

namespace DEngine.Server.CommandLine.Snapshots;

/// <summary>
/// The <c>snapshot restore</c> command, which creates the data directory of one node of a new cluster, from a backup or from a restore point in an archive.
/// </summary>
internal sealed class SnapshotRestoreCommand(Terminal terminal)
{
    private readonly Argument<string?> _file = new("FILE")
    {
        Description = "The backup file; use the same file for every node of the new cluster",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly ArchivePointOptions _archive = new();
    private readonly Option<string?> _key = KeyOption.Make();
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

    private readonly Option<long> _bump = new("--bump-revision")
    {
        Description = "Increase the backup's revision by N and discard its history, so that revisions never decrease; use the same N for every node",
        HelpName = "N",
        CustomParser = WholeNumber.From(0L),
    };

    private readonly Option<bool> _ifNew = new("--if-new")
    {
        Description = "With --config: restore only if the node would form a new cluster, and otherwise exit with code 0. Safe to run before every startup",
    };

    public Command Build()
    {
        Command command = new("restore", "Create a node's data directory from a backup or an archive; run it for each node of the new cluster")
        {
            _file, _config, _directory, _bump, _ifNew,
        };
        _archive.AddTo(command);
        command.Add(_key);
        command.Add(UnencryptedOption.Make());
        command.Validators.Add(result =>
        {
            if (result.GetResult(_key) is not null && result.GetResult(_archive.From) is null)
                result.AddError("--archive-key applies only to an archive: a backup FILE is not encrypted");
            if (result.GetResult(_ifNew) is { Implicit: false } && result.GetResult(_config) is null)
                result.AddError("--if-new requires the node's configuration: add --config FILE");
        });
        command.SetAction(Run);
        return command;
    }

    /// <summary>Quotes the text, if necessary, so that a shell treats it as one word.</summary>
    private static string QuoteForShell(string text) =>
        text.All(static sign => char.IsAsciiLetterOrDigit(sign) || "/._-:".Contains(sign)) ? text : ScreenText.Quote(text);

    private static string NeedsOf(SnapshotContent content) =>
        string.Concat(content.Machines.CodeRequirements.Select(static need => Environment.NewLine + need));

    private int Run(ParseResult parsed)
    {
        (string? file, string? config, string? directory) = (parsed.GetValue(_file), parsed.GetValue(_config), parsed.GetValue(_directory));
        if (file is null == parsed.GetValue(_archive.From) is null)
            return terminal.Fail(ExitCode.UsageError, "specify what to restore: either a backup FILE or --from ARCHIVE");
        if (config is null == directory is null)
            return terminal.Fail(ExitCode.UsageError, "specify where to restore: either --config FILE or --data-dir DIR");
        try
        {
            ClusterOptions? cluster = config is null ? null : DataDirectory.ClusterOf(config, terminal);
            if (cluster is not null && parsed.GetValue(_ifNew) && FirstStart.FindReasonNotToFormCluster(cluster, DataDirectory.Of(cluster)) is { } reason)
            {
                terminal.Out.WriteLine($"nothing was restored: {reason}");
                return ExitCode.Done;
            }

            if (cluster is not null && cluster.InitialCluster.Any(member => member.Witness && member.Id == cluster.NodeId))
            {
                return terminal.Fail(ExitCode.UsageError,
                    $"node {cluster.NodeId} is a witness, which stores no keys or values, so nothing was restored: start it with an empty data directory");
            }

            using ArchiveTask? task = file is null ? new ArchiveTask(terminal) : null;
            using OfflineDirectory target = new(directory ?? DataDirectory.Of(config!, terminal));
            (string report, string? warning, MachineSurvey machines) = task is null
                ? FromFile(file!, target, parsed.GetValue(_bump))
                : FromArchive(parsed, target, task);
            terminal.Out.WriteLine(report);
            foreach (string machineWarning in machines.Warnings) terminal.Warn(machineWarning);
            if (warning is not null) terminal.Warn(warning);
            return ExitCode.Done;
        }
        catch (RestoreRejectedException rejected)
        {
            return rejected.Cause switch
            {
                RestoreRejection.Bump => terminal.Fail(ExitCode.UsageError, $"--bump-revision: {rejected.Message}"),
                RestoreRejection.OfEtcd => terminal.Fail(
                    ExitCode.No, $"{rejected.File} is an etcd snapshot, so nothing was restored. {OfflineBackups.EtcdAdvice}"),
                RestoreRejection.Corrupted or RestoreRejection.Unusable => terminal.Fail(
                    ExitCode.No, $"{rejected.File} is corrupted or unusable, so nothing was restored: {rejected.Message}. "
                        + "Run 'dengine snapshot inspect' for details"),
                _ => throw new InvariantViolationException($"unknown rejection cause {rejected.Cause}"),
            };
        }
        catch (CommandFailedException rejected)
        {
            return terminal.Fail(rejected.ExitCode, rejected.Message);
        }
        catch (OperationCanceledException)
        {
            return terminal.Fail(ExitCode.Unreachable, "interrupted, and nothing was restored");
        }
        catch (IOException full) when (full is DiskFullException || RealDisk.IsFull(full))
        {
            string cause = file is null ? "Restoring from an archive needs two to three times the size of a full backup." : full.Message;
            return terminal.Fail(ExitCode.UsageError, "the backup does not fit on the volume of the data directory, and nothing was restored. "
                + $"Free disk space on that volume, and retry. ({cause})");
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            return terminal.Fail(ExitCode.UsageError, failed.Message);
        }
    }

    private static (string Report, string? Warning, MachineSurvey Machines) FromFile(string file, OfflineDirectory target, long bump)
    {
        (SnapshotContent content, string? warning) = OfflineBackups.Restore(target, () => file, bump);
        string next = bump == 0 ? "Restore the same file"
            : $"Revisions continue from {content.Verifier.Last.Index + bump}. Restore the same file with --bump-revision {bump}";
        return ($"restored everything up to entry {content.Verifier.Last.Index} of term {content.Verifier.Last.Term} to {target.FullPath}: "
            + $"{content.Keys} keys, {content.Sessions} sessions. {next} for every node of the new cluster, then start them{NeedsOf(content)}",
                warning, content.Machines);
    }

    /// <summary>Saves the restore point as a temporary backup, and restores that backup.</summary>
    private (string Report, string? Warning, MachineSurvey Machines) FromArchive(ParseResult parsed, OfflineDirectory target, ArchiveTask task)
    {
        (string location, long bump) = (parsed.GetValue(_archive.From)!, parsed.GetValue(_bump));
        (RestorePoint point, DateTimeOffset time) = (new(), default);
        (SnapshotContent content, string? warning) = OfflineBackups.Restore(target, Replay, bump, share =>
        {
            task.Interrupted.ThrowIfCancellationRequested();
            task.Report(share);
        });
        task.EndBar();
        string key = parsed.GetValue(_key) is { } keyFile ? $" --archive-key {QuoteForShell(keyFile)}{UnencryptedOption.Repeat(parsed)}" : "";
        string where = parsed.GetValue(_config) is null ? "--data-dir DIR" : "--config FILE";
        return ($"restored revision {point.Revision} of lineage {point.History}, the state as of {PointFinder.Show(time)}, to {target.FullPath}: "
            + $"{content.Keys} keys, {content.Sessions} sessions."
            + $"{(bump == 0 ? "" : $" Revisions continue from {point.Revision + bump}.")}{NeedsOf(content)}{Environment.NewLine}"
            + $"Restore exactly this point for every other node of the new cluster, then start them:{Environment.NewLine}"
            + $"  dengine snapshot restore --from {QuoteForShell(location)}{key} --revision {point.Revision} --lineage {point.History}"
            + $"{(bump == 0 ? "" : $" --bump-revision {bump}")} {where}", warning, content.Machines);

        string Replay()
        {
            using BackupArchive archive = ArchiveFactory.Open(parsed, task, target.MakeScratchFolder());
            using FileStream backup = target.CreateScratchFile("backup");
            task.BeginBar("replaying the archive");
            (point, time) =
                task.Wait(BackupArchive.RunAsync(() => archive.Save(bytes => backup.Write(bytes.Span), _archive.PointOf(parsed), task, task.Interrupted)));
            task.BeginBar("writing the data directory");
            return backup.Name;
        }
    }
}
