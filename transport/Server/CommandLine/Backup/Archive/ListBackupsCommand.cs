using System.CommandLine;
using System.Text.Json;
using DEngine.Archive;
using DEngine.Storage.Archive;

namespace DEngine.Server.CommandLine.Archive;

/// <summary>
/// The <c>backup list</c> command, which shows what an archive can restore and what it lacks, based on its file names and on the key file, if one is given.
/// </summary>
internal sealed class ListBackupsCommand(Terminal terminal) : BackupCommand(terminal, replays: false)
{
    private static readonly string[] Units = ["KiB", "MiB", "GiB", "TiB"];

    protected override Command Define() => new("list", "Show the revisions and times that can be restored, and the gaps between them");

    protected override int Run(BackupArchive archive, ArchiveTask task, ParseResult parsed)
    {
        ArchiveListing listing = task.Wait(BackupArchive.RunAsync(() => Read(archive.Files, HistoryOf(parsed), task.Warn)));
        if (IsJson(parsed)) Terminal.Out.WriteLine(JsonOf(json => Write(json, listing)));
        else Show(listing);
        return ExitCode.Done;
    }

    private static ArchiveListing Read(EncryptedArchive files, string? history, Action<string> warn)
    {
        var listing = ArchiveListing.Read(files, history);
        return files.HasKeys ? listing with { Holes = [.. listing.Holes, .. KeyListing.Read(files, history, warn)] } : listing;
    }

    private static void Write(Utf8JsonWriter json, ArchiveListing listing)
    {
        json.WriteStartArray("spans");
        foreach (RestorableSpan span in listing.Spans)
        {
            json.WriteStartObject();
            json.WriteString("history", span.History);
            json.WriteNumber("first_revision", span.FirstRevision);
            json.WriteNumber("last_revision", span.LastRevision);
            json.WriteString("first_time", PointFinder.Show(span.FirstTime));
            json.WriteString("last_time", PointFinder.Show(span.LastTime));
            json.WriteNumber("full_backups", span.FullBackups);
            json.WriteNumber("bytes", span.Bytes);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        Write(json, "holes", listing.Holes);
    }

    private static string SizeOf(long bytes)
    {
        int step = Math.Min(Units.Length, (int)Math.Log2(Math.Max(1, bytes)) / 10);
        return step == 0 ? $"{bytes} B" : $"{bytes / Math.Pow(1024, step):0.0} {Units[step - 1]}";
    }

    private static string Columns(string from, string to, string fulls, string size) => $"{from,-26}{to,-26}{fulls,7}{size,12}";

    private static string TextOf(ArchiveFinding hole) => hole.Kind switch
    {
        ArchiveFindingKind.Gap => "gap: never archived, because the archive did not keep up",
        ArchiveFindingKind.NoFullBackup =>
            hole.IsFailure ? "NO FULL BACKUP YET: cannot be restored" : "no full backup precedes these revisions: cannot be restored",
        ArchiveFindingKind.MissingKey => $"CANNOT BE RESTORED WITH THIS KEY FILE. {hole.Message}",
        _ => $"MISSING: the file {hole.FirstRevision:D12}-*.log was not found",
    };

    private static bool LocksPartOf(ArchiveFinding hole, RestorableSpan span) => hole.Kind == ArchiveFindingKind.MissingKey && hole.History == span.History
        && hole.FirstRevision <= span.LastRevision && hole.LastRevision >= span.FirstRevision;

    private void Show(ArchiveListing listing)
    {
        (string History, long First, long Last, string Text)[] rows =
        [
            .. listing.Spans.Select(span => (span.History, span.FirstRevision, span.LastRevision,
                Columns(PointFinder.Show(span.FirstTime), PointFinder.Show(span.LastTime), $"{span.FullBackups}", SizeOf(span.Bytes))
                + (listing.Holes.Any(hole => LocksPartOf(hole, span)) ? "  except the revisions that the key cannot restore" : ""))),
            .. listing.Holes.Select(static hole => (hole.History, hole.FirstRevision, hole.LastRevision, TextOf(hole))),
        ];
        int digits = Math.Max(3, $"{rows.Max(static row => row.Last)}".Length);
        foreach (string history in listing.Histories)
        {
            if (history != listing.Histories[0]) Terminal.Out.WriteLine();
            Terminal.Out.WriteLine($"lineage {history}");
            Terminal.Out.WriteLine($"  {"revisions".PadLeft((2 * digits) + " to ".Length)}  {Columns("from", "to", "backups", "size")}");
            foreach ((_, long first, long last, string text) in rows.Where(row => row.History == history).OrderBy(static row => (row.First, row.Last)))
                Terminal.Out.WriteLine($"  {$"{first}".PadLeft(digits)} to {$"{last}".PadLeft(digits)}  {text}");
        }
    }
}
