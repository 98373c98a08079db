using System.CommandLine;

namespace DEngine.Server.CommandLine.Archive;

/// <summary>The <c>backup verify</c> command, which checks that every restore point that an archive lists can really be restored.</summary>
internal sealed class VerifyBackupsCommand(Terminal terminal) : BackupCommand(terminal, replays: true)
{
    protected override Command Define() =>
        new("verify", "Read every file, replay the entries, and compare the state with the digests that the cluster has recorded");

    protected override int Run(BackupArchive archive, ArchiveTask task, ParseResult parsed)
    {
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
            Show(report);
        }

        return report.IsSound ? ExitCode.Done : ExitCode.No;
    }

    private static string Count(long count, string one, string many) => $"{count} {(count == 1 ? one : many)}";

    private void Show(ArchiveReport report)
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

        string result = report.IsSound
            ? "the archive is intact"
            : $"the archive has {Count(report.Findings.Count(static finding => finding.IsFailure), "fault", "faults")}";
        Terminal.Out.WriteLine(
            $"read {Count(report.FullBackups, "full backup", "full backups")} and replayed {Count(report.Entries, "entry", "entries")}: {result}");
    }
}
