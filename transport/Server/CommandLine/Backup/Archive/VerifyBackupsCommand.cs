using System.CommandLine;
using DEngine.Storage.Archive;

namespace DEngine.Server.CommandLine.Archive;

/// <summary>The <c>backup verify</c> command, which checks that every restore point that an archive lists can really be restored.</summary>
internal sealed class VerifyBackupsCommand(Terminal terminal) : BackupCommand(terminal, replays: true)
{
    protected override Command Define() =>
        new("verify", "Read every file, replay the entries, and compare the state with the digests that the cluster has recorded");

    protected override int Run(BackupArchive archive, ArchiveTask task, ParseResult parsed)
    {
        // This listing comes first, so that the verification covers every revision in it.
        RestorableSpan? latest = task.Wait(archive.ListAsync(task.Interrupted))
            .Where(span => HistoryOf(parsed) is not { } history || history.EndsWith(span.History, StringComparison.OrdinalIgnoreCase))
            .MaxBy(static span => span.LastTime);
        task.BeginBar("replaying the archive");
        ArchiveReport report = task.Wait(archive.VerifyAsync(HistoryOf(parsed), task, task.Interrupted));
        if (IsJson(parsed))
        {
            Terminal.Out.WriteLine(JsonOf(json =>
            {
                json.WriteBoolean("sound", report.IsSound);
                json.WriteNumber("full_backups", report.FullBackups);
                json.WriteNumber("entries", report.Entries);
                json.WriteNumber("deleted_files", report.DeletedFiles);
                json.WriteStartArray("unchecked_state_machines");
                foreach (string name in report.UncheckedStateMachines) json.WriteStringValue(name);
                json.WriteEndArray();
                Write(json, "findings", report.Findings);
            }));
        }
        else
        {
            Show(report, latest);
        }

        return report.IsSound ? ExitCode.Done : ExitCode.No;
    }

    private static string Count(long count, string one, string many) => $"{count} {(count == 1 ? one : many)}";

    private void Show(ArchiveReport report, RestorableSpan? latest)
    {
        foreach (ArchiveFinding finding in report.Findings)
            Terminal.Out.WriteLine($"{(finding.IsFailure ? "FAULT" : "note")} in lineage {finding.History}: {finding.Message}");
        if (report.DeletedFiles > 0)
            Terminal.Out.WriteLine($"note: {Count(report.DeletedFiles, "file was", "files were")} deleted during verification, and not read");
        if (report.UncheckedStateMachines.Count > 0)
        {
            Terminal.Out.WriteLine("not checked: whether your code can restore "
                + $"{string.Join(", ", report.UncheckedStateMachines.Select(static name => $"\"{name}\""))}. "
                + "This command does not run services. To check them, run a restore drill, or use MachineReplay in a test");
        }

        // An archive that has lost its newest files looks exactly as it did before they were written, so only the operator can notice that.
        if (latest is not null)
            Terminal.Out.WriteLine($"the archive ends with revision {latest.LastRevision}, at {PointFinder.Show(latest.LastTime)}");

        string result = report.IsSound
            ? "the archive is intact"
            : $"the archive has {Count(report.Findings.Count(static finding => finding.IsFailure), "fault", "faults")}";
        Terminal.Out.WriteLine(
            $"read {Count(report.FullBackups, "full backup", "full backups")} and replayed {Count(report.Entries, "entry", "entries")}: {result}");
    }
}
