using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using DEngine.Server.CommandLine.Shared;
using DEngine.Sqlite;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Server.CommandLine.Sql;

/// <summary>Runs the statements of an argument, a script or a prompt on one connection. A script stops at its first error.</summary>
[SuppressMessage("Design", "CA1001", Justification = "A signal handler may still be using the source, which has no timer.")]
internal sealed class SqlShell(Terminal terminal, DEngineConnection connection, ResultPrinter printer)
{
    private const string KeysOn = "PRAGMA foreign_keys = ON";

    /// <summary>The statements since foreign keys were turned off. That setting lasts for one command, so they are sent together.</summary>
    private readonly List<string> _withoutKeys = [];

    private volatile CancellationTokenSource? _running;
    private volatile bool _wasInterrupted;
    private bool _reportsChanges = true, _hasQuit, _isWriting;

    public bool IsReadOnly { get; init; }

    public int RunArgument(string sql)
    {
        using IDisposable interruption = CancelOnInterrupt(onIdle: null);
        return Finish(Try(line: 0, () => Run(ScriptReader.IsShellCommand(sql) ? sql.Trim().TrimEnd(';') : sql)));
    }

    public int RunInput()
    {
        bool isInteractive = _reportsChanges = terminal.IsInteractive;
        using StreamReader input = TextInput.Open(terminal.In);
        var script = new ScriptReader(input, isInteractive ? Prompt : null);
        using IDisposable interruption = CancelOnInterrupt(isInteractive ? DiscardInput : null);
        if (isInteractive) terminal.Error.WriteLine($"Connected to {connection.Database}{(IsReadOnly ? ", read-only" : "")}. Type .help for help.");
        int exitCode = ExitCode.Done, line = 0;
        foreach (ScriptPart part in script.Read())
        {
            exitCode = Try(line = isInteractive ? 0 : part.Line, () => RunPart(part.Text));
            if (isInteractive) exitCode = ExitCode.Done;
            else if (exitCode == ExitCode.Done && _wasInterrupted) exitCode = terminal.Fail(ExitCode.Unreachable, $"interrupted after line {line}");
            if (_hasQuit || exitCode != ExitCode.Done) break;
        }

        if (isInteractive && !_hasQuit) terminal.Error.WriteLine();
        if (_withoutKeys.Count > 0 && isInteractive) terminal.Warn($"the statements that were waiting for {KeysOn} were discarded");
        else if (_withoutKeys.Count > 0 && exitCode == ExitCode.Done) exitCode = Try(line, () => RunPart(KeysOn));
        return Finish(exitCode);

        void DiscardInput()
        {
            script.Discard();
            terminal.Error.WriteLine();
            Prompt(isIncomplete: false);
        }
    }

    private void Prompt(bool isIncomplete) =>
        terminal.Error.Write($"{connection.Database}{(isIncomplete ? '-' : '=')}{(connection.IsInTransaction || _withoutKeys.Count > 0 ? "*" : "")}> ");

    /// <summary>The first Ctrl+C cancels the running statement, so that its outcome can be reported. A second one ends the program.</summary>
    private PosixSignalRegistration CancelOnInterrupt(Action? onIdle) => PosixSignalRegistration.Create(PosixSignal.SIGINT, signal =>
    {
        CancellationTokenSource? running = _running;
        signal.Cancel = running is null ? onIdle is not null : !running.IsCancellationRequested;
        _wasInterrupted = true;
        if (running is null) onIdle?.Invoke();
        else running.Cancel();
    });

    private int Finish(int exitCode) => !connection.IsInTransaction ? exitCode
        : terminal.Fail(exitCode == ExitCode.Done ? ExitCode.No : exitCode, "the open transaction was rolled back, because it did not reach a COMMIT");

    private int Try(int line, Action work)
    {
        _running = new CancellationTokenSource();
        try
        {
            work();
            return ExitCode.Done;
        }
        catch (Exception error) when (SqlCommand.ExitCodeOf(error) is { } exitCode)
        {
            string message = error switch
            {
                SqliteException { SqliteErrorCode: raw.SQLITE_READONLY } when IsReadOnly => "only queries can run without --write. Nothing was written",
                OperationCanceledException when IsReadOnly || connection.IsInTransaction || !_isWriting => "the statement was canceled",
                OperationCanceledException => "the statement was canceled. If it was already committing or changing the schema, it may still be applied",
                _ => error.Message,
            };

            // After a commit whose outcome is unknown, nothing is left to roll back.
            if (error is UnknownOutcomeException) connection.Transaction?.Dispose();
            return terminal.Fail(exitCode, line > 0 ? $"line {line}: {message}" : message);
        }
        finally
        {
            _running = null;
        }
    }

    private void RunPart(string text)
    {
        StatementRole? role = ScriptReader.IsShellCommand(text) ? null : TextParser.Parse(text)[0].Role;
        if (role is null || IsReadOnly || connection.IsInTransaction || (_withoutKeys.Count == 0 && role != StatementRole.ForeignKeysOff))
        {
            Run(text);
            return;
        }

        if (_withoutKeys.Count == 0 && terminal.IsInteractive) terminal.Warn($"the next statements wait, and run together at {KeysOn}");
        _withoutKeys.Add(text);
        if (role != StatementRole.ForeignKeysOn) return;
        string together = string.Join(";\n", _withoutKeys);
        _withoutKeys.Clear();
        if (TextParser.Parse(together).FindLast(static part => part.Role is StatementRole.Begin or StatementRole.Commit or StatementRole.Rollback)
            is { Role: StatementRole.Begin })
            throw new CommandFailedException(ExitCode.No, "a transaction has no COMMIT, and has not run. Check that the script is complete");
        Run(together);
    }

    private void Run(string text)
    {
        if (ScriptReader.IsShellCommand(text)) RunShellCommand(text.Split((char[]?)null, 2, StringSplitOptions.TrimEntries));
        else Query(text, printer.Print);
    }

    private void RunShellCommand(string[] words)
    {
        switch (words)
        {
            case [".tables" or @"\dt" or @"\d"]:
                Query(ShellCommands.Tables, printer.Print);
                break;
            case [".schema" or @"\d", .. var table]:
                Query(ShellCommands.Schema(table.FirstOrDefault()), PrintSchema);
                break;
            case [".mode", "table" or "csv" or "json"]:
                printer.Format = Enum.Parse<ResultFormat>(words[1], ignoreCase: true);
                break;
            case [".headers", "on" or "off"]:
                printer.HasHeader = words[1] == "on";
                break;
            case [".help" or @"\?"]:
                terminal.Out.WriteLine(ShellCommands.Help);
                break;
            case [".quit" or ".exit" or @"\q"]:
                _hasQuit = true;
                break;
            default:
                throw new CommandFailedException(ExitCode.No, $"unknown command {ScreenText.Quote(string.Join(' ', words))}; .help lists the commands");
        }

        void PrintSchema(IReadOnlyList<string> columns, IEnumerable<object[]> rows)
        {
            int count = 0;
            foreach (object[] row in rows)
            {
                terminal.Out.WriteLine($"{row[0]};");
                count++;
            }

            if (count == 0 && words is [_, var table]) throw new CommandFailedException(ExitCode.No, $"no such table: {ScreenText.Quote(table)}");
        }
    }

    private void Query(string sql, Action<IReadOnlyList<string>, IEnumerable<object[]>> print)
    {
        CancellationToken interrupted = _running!.Token;
        using DEngineCommand command = connection.CreateCommand();
        command.CommandText = sql;
        _isWriting = !command.Statements.TrueForAll(static statement => statement.IsQuery);
        using CancellationTokenRegistration canceling = interrupted.Register(command.Cancel);
        using DbDataReader reader = command.ExecuteReader();
        do
        {
            if (reader.FieldCount > 0) print([.. Enumerable.Range(0, reader.FieldCount).Select(reader.GetName)], ReadRows());
        }
        while (reader.NextResult());
        if (_reportsChanges && command.Statements.Exists(static statement => statement.ChangesRows))
            terminal.Error.WriteLine($"{reader.RecordsAffected} {(reader.RecordsAffected == 1 ? "row" : "rows")} changed");

        IEnumerable<object[]> ReadRows()
        {
            for (; reader.Read(); interrupted.ThrowIfCancellationRequested()) yield return [.. Enumerable.Range(0, reader.FieldCount).Select(reader.GetValue)];
        }
    }
}
