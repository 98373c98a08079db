using System.Text.RegularExpressions;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// Checks the indexes and B-trees of a database that the node has found at startup, on a background thread. Replicas compare only their rows, so they cannot
/// find such corruption. The check runs once in each process, so an operator can still adopt a corrupted file if there is no other.
/// </summary>
/// <param name="path">The path of that database. One that replaces it is built from rows, and needs no check.</param>
/// <param name="warnings">Receives the problems that do not halt the replica.</param>
internal sealed partial class IntegrityCheck(string path, DatabaseWarnings warnings)
{
    private const int StepsBetweenChecks = 100_000;

    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);

    private readonly HashSet<string> _checkedTables = new(StringComparer.Ordinal);
    private volatile Thread? _thread;
    private int _isRunningOrDone;

    /// <summary>Opens a connection for <see cref="Verify"/>.</summary>
    public static SqliteConnection Open(string path)
    {
        SqliteConnection connection = Connections.Open(path, SqliteOpenMode.ReadOnly);
        try
        {
            connection.Run("PRAGMA ignore_check_constraints = ON; PRAGMA cache_size = -16384");
            return connection;
        }
        catch (SqliteException)
        {
            connection.Dispose();
            throw;
        }
    }

    /// <summary>Checks a table and its indexes.</summary>
    /// <returns>The table's <see cref="JsonIndexes"/> that do not match their rows, which is not corruption.</returns>
    /// <exception cref="SqliteException">The table or one of its indexes is corrupted.</exception>
    public static List<string> Verify(SqliteConnection connection, string table)
    {
        List<string> problems = connection.Pragma("integrity_check", table, static row => row.GetString(0)).FindAll(static text => !Harmless().IsMatch(text));
        List<string> mismatched = problems.Count == 0 ? []
            : JsonIndexes.Find(connection, table).FindAll(index => problems.RemoveAll(text => text.EndsWith($" index {index}", StringComparison.Ordinal)) > 0);
        return problems is [var problem, ..] ? throw new SqliteException(problem, raw.SQLITE_CORRUPT) : mismatched;
    }

    /// <summary>Starts the check, or continues one that was interrupted. Can be called from any thread.</summary>
    public void Start(DatabaseFile file)
    {
        if (file.Directory.DatabasePath != path || Interlocked.Exchange(ref _isRunningOrDone, 1) != 0) return;
        file.Directory.AddUser();
        var thread = new Thread(() => Run(file)) { IsBackground = true, Name = "DEngine SQLite integrity check" };
        thread.Start();
        _thread = thread;
    }

    /// <summary>Call it after the file has been closed. Until the check has stopped, its connection can create files in the database's directory.</summary>
    public void WaitUntilStopped() => _thread?.Join(StopTimeout);

    /// <summary>Like a snapshot, the check keeps the write-ahead log from being truncated, so it pauses before that fills the disk.</summary>
    private static bool MustPause(DatabaseFile file) =>
        file.Readers.IsClosed || Volumes.FileBytes(file.Directory.WalPath) > Volumes.FreeBytes(file.Directory.Path) / 4;

    /// <summary>Matches the problems of a row's own values. The replica comparison covers those, and all replicas may have them.</summary>
    [GeneratedRegex(@"^(?:ok$|CHECK constraint|(?:NULL|TEXT|NUMERIC|non-\w+) value in )|imprecise floating-point")]
    private static partial Regex Harmless();

    private void Run(DatabaseFile file)
    {
        try
        {
            using SqliteConnection connection = Open(path);
            raw.sqlite3_progress_handler(connection.Handle, StepsBetweenChecks, _ => MustPause(file) ? 1 : 0, null);
            foreach (string table in TableLayout.ReadNames(connection).Where(table => !_checkedTables.Contains(table)))
            {
                CheckTable(file, connection, table);
                _checkedTables.Add(table);
            }
        }
        catch (SqliteException failure) when (SqliteErrors.IsCorruption(failure))
        {
            file.Fail(failure);
        }
        catch (SqliteException failure) when (failure.SqliteErrorCode == raw.SQLITE_IOERR && !file.Readers.IsClosed)
        {
            warnings.Report($"The indexes in {path} could not be checked: {failure.Message}");
        }
        catch (SqliteException)
        {
            // The check was paused, or a migration has dropped a table. It continues after the next comparison.
            Volatile.Write(ref _isRunningOrDone, 0);
        }
        finally
        {
            file.Directory.RemoveUser();
        }
    }

    private void CheckTable(DatabaseFile file, SqliteConnection connection, string table)
    {
        file.Readers.AddSnapshot();
        try
        {
            connection.BeginRead();
            foreach (string index in Verify(connection, table))
                warnings.Report($"The index {SqlText.Quote(index)} in {path} does not match its rows. {JsonIndexes.Reason}");
            connection.Run("COMMIT");
        }
        finally
        {
            file.Readers.RemoveSnapshot();
        }
    }
}
