using System.CommandLine;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using DEngine.Server.CommandLine.Shared;
using DEngine.Storage.Archive;
using DEngine.Storage.Disk;

namespace DEngine.Server.CommandLine.Archive;

/// <summary>The <c>backup log</c> command, which shows who changed which keys and when, with one line for each change.</summary>
internal sealed class BackupLogCommand(Terminal terminal) : BackupCommand(terminal, replays: true)
{
    /// <summary>The delay before the progress bar appears. A log that starts immediately needs no bar above it.</summary>
    private const long BarDelayMs = 1000;

    private readonly Option<string?> _prefix = new("--prefix")
    {
        Description = "Show only keys that begin with this prefix, and omit changes to users and state machines",
        HelpName = "PREFIX",
    };

    private readonly Option<DateTimeOffset?> _since = TimeOption.Make("Show only changes at or after this time", "--since");
    private readonly Option<DateTimeOffset?> _until = TimeOption.Make("Show only changes up to this time", "--until");
    private readonly Option<long?> _first = MakeRevision("--from-revision", "Show only changes at or after this revision");
    private readonly Option<long?> _last = MakeRevision("--to-revision", "Show only changes up to this revision");

    protected override Command Define() =>
        new("log", "Show who changed which keys and when: time, revision, user, change type and key (no values)") { _prefix, _since, _until, _first, _last };

    protected override int Run(BackupArchive archive, ArchiveTask task, ParseResult parsed)
    {
        ArchivedChangeFilter filter = new()
        {
            Keys = parsed.GetValue(_prefix) is { } prefix ? KeyRange.Prefix(prefix) : default(KeyRange?),
            Since = parsed.GetValue(_since),
            Until = parsed.GetValue(_until),
            FromRevision = parsed.GetValue(_first),
            ToRevision = parsed.GetValue(_last),
            History = HistoryOf(parsed),
        };
        if (filter.Since > filter.Until) throw new CommandFailedException(ExitCode.UsageError, "--since is later than --until, so no change can match");
        if (filter.FromRevision > filter.ToRevision)
            throw new CommandFailedException(ExitCode.UsageError, "--from-revision is greater than --to-revision, so no change can match");
        task.BeginBar("replaying the archive", BarDelayMs);
        return task.Wait(PrintAsync(archive.ReadChangesAsync(filter, task, task.Interrupted), task, IsJson(parsed)));
    }

    private static Option<long?> MakeRevision(string name, string description) =>
        new(name) { Description = description, HelpName = "N", CustomParser = WholeNumber.OptionalFrom(0L) };

    private static string NameOf(ArchivedChangeKind kind) => JsonNamingPolicy.SnakeCaseLower.ConvertName(kind.ToString());

    private static string Shown(string text) => ScreenText.Show(Encoding.UTF8.GetBytes(text));

    /// <summary>
    /// Formats one change. Keys and names are quoted even in a pipe, so that no caller can inject a line into the log by choosing a key or a name.
    /// </summary>
    private static string LineOf(ArchivedChange change)
    {
        string who = change.User is { } user ? Shown(user) : change.IsByApplication ? "(application)" : "-";
        string what = change.Key.IsEmpty ? Shown(change.Description) : ScreenText.Show(change.Key.Span);
        return $"{PointFinder.Show(change.Time)}\t{change.Revision}\t{who}\t{NameOf(change.Kind)}\t{what}";
    }

    private static void Write(Utf8JsonWriter json, ArchivedChange change)
    {
        json.WriteString("time", PointFinder.Show(change.Time));
        json.WriteNumber("revision", change.Revision);
        json.WriteString("history", change.History);
        json.WriteString("user", change.User);
        if (change.IsByApplication) json.WriteBoolean("by_application", true);
        json.WriteString("kind", NameOf(change.Kind));
        if (change.Key.IsEmpty)
        {
            json.WriteString("description", change.Description);
        }
        else if (Utf8.IsValid(change.Key.Span))
        {
            json.WriteString("key", change.Key.Span);
        }
        else
        {
            json.WriteBase64String("key", change.Key.Span);
            json.WriteString("key_encoding", "base64");
        }

        // Write the ID as a string, like the HTTP API, because many JSON parsers round 64-bit numbers.
        if (change.Lease != 0) json.WriteString("lease", $"{change.Lease}");
    }

    private async Task<int> PrintAsync(IAsyncEnumerable<ArchivedChange> changes, ArchiveTask task, bool isJson)
    {
        Terminal output = Terminal.NoticingClosedPipe();
        bool isPipe = !ReferenceEquals(output, Terminal);
        (string? history, int exitCode) = (null, ExitCode.Done);
        await foreach (ArchivedChange change in changes.ConfigureAwait(false))
        {
            bool isHole = change.Kind is ArchivedChangeKind.Gap or ArchivedChangeKind.Missing;
            if (change.Kind == ArchivedChangeKind.Missing) exitCode = ExitCode.No;
            if (isHole) Warn(change.Description);
            if (isHole && !isJson) continue;
            if (!isJson && history is not null && history != change.History)
                Warn($"the lines above belong to lineage {history}, and those below to lineage {change.History}; use --lineage to select one");
            history = change.History;

            // The lines would garble the progress bar, unless they go to a file.
            if (isPipe || Terminal.IsOutScreen) task.EndBar();
            try
            {
                await output.Out.WriteLineAsync(isJson ? JsonOf(json => Write(json, change)) : LineOf(change)).ConfigureAwait(false);
            }
            catch (IOException closed) when (isPipe && !RealDisk.IsFull(closed))
            {
                // The reader has closed the pipe because it has read enough, as with "| head".
                break;
            }
        }

        return exitCode;

        void Warn(string message)
        {
            task.EndBar();
            Terminal.Warn(message);
            if (history is null) task.BeginBar("replaying the archive", BarDelayMs);
        }
    }
}
