using System.CommandLine;
using System.Text.Json.Nodes;
using DEngine.Directories;
using DEngine.Protocol.Messages;
using DEngine.Server.CommandLine.Archive;
using DEngine.Server.CommandLine.KeyValue;
using DEngine.Server.Http;
using DEngine.Sqlite;

namespace DEngine.Server.CommandLine.Sql;

/// <summary>Implements <c>sql export NAME FILE</c>, the only command that loads SQLite.</summary>
internal sealed class SqlExportCommand(Terminal terminal)
{
    private readonly ClientOptions _client = new(terminal, oneNode: false);
    private readonly Argument<string> _name = new("NAME") { Description = "The name of the database" };
    private readonly Argument<string> _file = new("FILE") { Description = "The SQLite file to create" };
    private readonly Option<string?> _backup = new("--backup") { Description = "Export from this backup file, not from the cluster", HelpName = "FILE" };
    private readonly ArchivePointOptions _archive = new();

    private readonly Option<string?> _consistency = ConsistencyOption.Make(
        "linearizable (default): include every write acknowledged so far. "
        + "eventual: include what the responding node has applied, which works even if no leader can be elected");

    public Command Build()
    {
        var command = new Command("export", "Write a database to a plain SQLite file, from the cluster, a backup or an archive")
        {
            _name, _file, _consistency, _backup,
        };
        _archive.AddTo(command);
        _client.AddTo(command);
        command.Validators.Add(result =>
        {
            if (((Option[])[_consistency, _backup, _archive.From]).Count(option => result.GetResult(option) is { Implicit: false }) > 1)
                result.AddError("export: specify only one of --backup, --from and --consistency");
        });
        command.SetAction(Run);
        return command;
    }

    private static void LoadSqlite()
    {
        try
        {
            _ = SqliteLibrary.Identity;
        }
        catch (Exception error) when (error.GetBaseException() is DllNotFoundException)
        {
            throw new CommandFailedException(
                ExitCode.UsageError,
                $"export needs the SQLite library that comes with dengine (libe_sqlite3.so on Linux). Copy it to {AppContext.BaseDirectory}");
        }
    }

    private int Run(ParseResult parsed)
    {
        (string name, string file) = (parsed.GetValue(_name)!, parsed.GetValue(_file)!);
        if (file is "" or "-") return terminal.Fail(ExitCode.UsageError, "export: specify the path of a new FILE. It cannot write to standard output");
        try
        {
            string path = Path.GetFullPath(file);
            DatabaseExport.VerifyTarget(path);
            LoadSqlite();
            long? revision = Export(parsed, name, path);
            long bytes = new FileInfo(path).Length;
            terminal.Out.WriteLine(_client.IsJson(parsed)
                ? new JsonObject { ["file"] = file, ["bytes"] = bytes, ["revision"] = revision }.ToJsonString()
                : $"exported {name}{(revision is null ? "" : $" as of revision {revision}")} to {file}: {bytes} bytes");
            return ExitCode.Done;
        }
        catch (OperationCanceledException)
        {
            return terminal.Fail(ExitCode.Unreachable, "interrupted, and nothing was exported");
        }
        catch (UnauthorizedAccessException error)
        {
            return terminal.Fail(ExitCode.UsageError, $"nothing was exported, because the source cannot be read or {file} cannot be written: {error.Message}");
        }
        catch (Exception error) when (error is IOException or ArgumentException)
        {
            return terminal.Fail(ExitCode.UsageError, error.Message);
        }
        catch (Exception error) when (SqlCommand.ExitCodeOf(error) is { } exitCode)
        {
            return terminal.Fail(exitCode, error.Message);
        }
    }

    /// <returns>The revision of a stored state, or null for the cluster's current one.</returns>
    private long? Export(ParseResult parsed, string name, string path)
    {
        using var task = new ArchiveTask(terminal);
        using var exclusive = new FileStream($"{path}.dengine-lock", FileMode.OpenOrCreate, FileAccess.Write, FileShare.None, 0, FileOptions.DeleteOnClose);
        using var scratch = new ScratchFolder(path);
        var stored = new StoredExport(name, path, scratch.Path, task.Interrupted);
        if (parsed.GetValue(_backup) is { } backup) return task.Wait(BackupArchive.RunAsync(() => stored.FromBackup(backup)));
        if (parsed.GetValue(_archive.From) is not null)
        {
            using BackupArchive archive = ArchiveFactory.Open(parsed, task);
            task.BeginBar("replaying the archive");
            return task.Wait(BackupArchive.RunAsync(() => stored.FromArchive(archive, _archive.PointOf(parsed), task)));
        }

        _ = ConsistencyNames.TryParse(parsed.GetValue(_consistency) ?? "linearizable", out ReadConsistency consistency);
        var database = new RemoteDatabase(SqlCommand.OptionsOf(_client, parsed) with { DefaultConsistency = consistency }, name);
        return task.Wait(BackupArchive.RunAsync<long?>(() =>
        {
            DatabaseExport.Write(RemoteExport.Read(database, task.Interrupted), path, scratch.Path, task.Interrupted);
            return null;
        }));
    }
}
