using System.CommandLine;
using DEngine.Sqlite;

namespace DEngine.Server.CommandLine.Sql;

/// <summary>Implements <c>sql NAME [SQL]</c>. It is a client of the ADO.NET provider, and never loads SQLite.</summary>
internal sealed class SqlCommand(Terminal terminal)
{
    private readonly ClientOptions _client = new(terminal, oneNode: false);
    private readonly Argument<string?> _name = new("NAME") { Description = "The name of the database", Arity = ArgumentArity.ZeroOrOne };
    private readonly Argument<string?> _sql = new("SQL")
    {
        Description = "Statements to run as one command, or .tables or .schema. Default: a script on standard input, or a prompt in a terminal",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<bool> _write = new("--write") { Description = "Allow statements that change rows or the schema" };
    private readonly Option<bool> _csv = new("--csv") { Description = "Print the rows as CSV" };
    private readonly Option<bool> _noHeader = new("--no-header") { Description = "Print no column names or row count in a table or in CSV" };

    public Command Build()
    {
        var command = new Command("sql", "Run SQL on an application's database") { _name, _sql, _write, _csv, _noHeader };
        _client.AddTo(command);
        command.Add(new SqlExportCommand(terminal).Build());
        command.SetAction(Run);
        return command;
    }

    /// <summary>Returns the exit code for an error of the provider, or null for an unexpected exception.</summary>
    public static int? ExitCodeOf(Exception error) => error switch
    {
        CommandFailedException failed => failed.ExitCode,
        UnauthenticatedException or PermissionDeniedException => ExitCode.UsageError,
        InvalidRequestException invalid => invalid.Code == ErrorCodes.TooLarge ? ExitCode.No : ExitCode.UsageError,
        DEngineException or OperationCanceledException => ExitCode.Unreachable,
        System.Data.Common.DbException or InvalidOperationException => ExitCode.No,
        _ => null,
    };

    /// <summary>Returns the options for a connection. Without --wait or --timeout, a node that is down is not waited for, but an election is.</summary>
    /// <exception cref="CommandFailedException">The credentials are incomplete.</exception>
    public static DEngineClientOptions OptionsOf(ClientOptions client, ParseResult parsed)
    {
        DEngineClientOptions options = client.NativeOptions(parsed);
        return client.Waits(parsed) || client.GivenTimeout(parsed) is not null ? options : options with { RequestTimeout = TimeSpan.FromSeconds(1) };
    }

    private int Run(ParseResult parsed)
    {
        if (parsed.GetValue(_name) is not { } name) return terminal.Fail(ExitCode.UsageError, "sql: specify the NAME of a database (dengine machine list)");
        if (parsed.GetValue(_csv) && _client.IsJson(parsed)) return terminal.Fail(ExitCode.UsageError, "sql: specify only one of --csv and --json");
        try
        {
            using var source = new DEngineDataSource(new RemoteDatabase(OptionsOf(_client, parsed), name) { IsReadOnly = !parsed.GetValue(_write) }, name);
            using DEngineConnection connection = source.OpenConnection();
            var printer = new ResultPrinter(terminal.NoticingClosedPipe().Out)
            {
                Format = parsed.GetValue(_csv) ? ResultFormat.Csv : _client.IsJson(parsed) ? ResultFormat.Json : ResultFormat.Table,
                HasHeader = !parsed.GetValue(_noHeader),
            };
            var shell = new SqlShell(terminal, connection, printer) { IsReadOnly = !parsed.GetValue(_write) };
            return parsed.GetValue(_sql) is { } sql and not "-" ? shell.RunArgument(sql) : shell.RunInput();
        }
        catch (Exception error) when (ExitCodeOf(error) is { } exitCode)
        {
            return terminal.Fail(exitCode, error.Message);
        }
        catch (IOException error) when (Terminal.IsClosedPipe(error) && !parsed.GetValue(_write))
        {
            return ExitCode.Done;
        }
        catch (IOException error)
        {
            return terminal.Fail(ExitCode.Unreachable, $"the input cannot be read, or the rows cannot be printed: {error.Message}");
        }
    }
}
