using System.Buffers;
using System.CommandLine;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using DEngine.Core.Persistence;
using DEngine.Directories;
using DEngine.Storage.Disk;

namespace DEngine.Server.CommandLine.Archive;

/// <summary>The base class of the <c>backup</c> commands that read an archive. They share their options, error handling and exit codes.</summary>
/// <param name="terminal">The terminal that the command writes to.</param>
/// <param name="replays">Whether the command replays the archive, for which it needs temporary files.</param>
internal abstract class BackupCommand(Terminal terminal, bool replays)
{
    private static readonly JsonWriterOptions Readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private readonly Option<string?> _from = ArchivePointOptions.MakeFrom();
    private readonly Option<string?> _history = ArchivePointOptions.MakeHistory("Only this lineage");
    private readonly Option<bool> _json = new("--json") { Description = "Print JSON" };
    private readonly Option<string?> _scratch = new("--scratch-dir")
    {
        Description = "The directory for temporary files, which need about as much space as the store. Default: the system's temporary directory",
        HelpName = "DIR",
    };

    protected Terminal Terminal { get; } = terminal;

    public static Command Build(Terminal terminal) =>
        new("backup", "Manage the continuous backup archive, which backup.to enables\nTo save or restore a backup, use 'dengine snapshot'.")
        {
            new BackupNowCommand(terminal).Build(),
            new ListBackupsCommand(terminal).Build(),
            new VerifyBackupsCommand(terminal).Build(),
            new BackupLogCommand(terminal).Build(),
            new BackupKeyCommand(terminal).Build(),
        };

    /// <summary>Formats one JSON object on one line.</summary>
    protected static string JsonOf(Action<Utf8JsonWriter> fields)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(bytes, Readable))
        {
            json.WriteStartObject();
            fields(json);
            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(bytes.WrittenSpan);
    }

    protected static void Write(Utf8JsonWriter json, string name, IEnumerable<ArchiveFinding> findings)
    {
        json.WriteStartArray(name);
        foreach (ArchiveFinding finding in findings)
        {
            json.WriteStartObject();
            json.WriteString("kind", JsonNamingPolicy.SnakeCaseLower.ConvertName(finding.Kind.ToString()));
            json.WriteString("history", finding.History);
            json.WriteNumber("first_revision", finding.FirstRevision);
            json.WriteNumber("last_revision", finding.LastRevision);
            json.WriteBoolean("failure", finding.IsFailure);
            json.WriteString("message", finding.Message);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    /// <summary>Defines the command's name, description and own options.</summary>
    protected abstract Command Define();

    /// <returns>The exit code.</returns>
    protected abstract int Run(BackupArchive archive, ArchiveTask task, ParseResult parsed);

    protected bool IsJson(ParseResult parsed) => parsed.GetValue(_json);

    protected string? HistoryOf(ParseResult parsed) => parsed.GetValue(_history);

    private Command Build()
    {
        Command command = Define();
        _from.Required = true;
        command.Options.Insert(0, _from);
        command.Options.Insert(1, KeyOption.Make());
        command.Options.Insert(2, UnencryptedOption.Make());
        command.Add(_history);
        command.Add(_json);
        if (replays) command.Add(_scratch);
        command.SetAction(Run);
        return command;
    }

    private int Run(ParseResult parsed)
    {
        string scratchParent = (replays ? parsed.GetValue(_scratch) : null) ?? Path.GetTempPath();
        try
        {
            using var task = new ArchiveTask(Terminal);
            if (replays && !Directory.Exists(scratchParent))
            {
                throw new CommandFailedException(ExitCode.UsageError, $"the directory {scratchParent} for temporary files does not exist. "
                    + "Specify another with --scratch-dir");
            }

            using ScratchFolder? scratch = replays ? new ScratchFolder(Path.Combine(scratchParent, Path.GetRandomFileName())) : null;
            using BackupArchive archive = ArchiveFactory.Open(parsed, task, scratch?.Path);
            return Run(archive, task, parsed);
        }
        catch (CommandFailedException rejected)
        {
            return Fail(rejected.ExitCode, "failed", rejected.Message);
        }
        catch (OperationCanceledException)
        {
            return Fail(ExitCode.Unreachable, "interrupted", "interrupted before completion");
        }
        catch (IOException full) when (full is DiskFullException || RealDisk.IsFull(full))
        {
            return Fail(ExitCode.UsageError, "failed", $"not enough disk space for the output, or for temporary files in {scratchParent}. "
                + "Free disk space, or specify another directory with --scratch-dir");
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            return Fail(ExitCode.UsageError, "failed", failed.Message);
        }

        int Fail(int exitCode, string code, string message)
        {
            if (IsJson(parsed))
            {
                // Standard output may be what has failed.
                Cleanup.Try(() => Terminal.Out.WriteLine(JsonOf(json =>
                {
                    json.WriteString("error", code);
                    json.WriteString("message", message);
                })));
            }

            return Terminal.Fail(exitCode, message);
        }
    }
}
