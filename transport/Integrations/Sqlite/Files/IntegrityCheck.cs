using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// Checks the indexes and B-trees of a database that the node has found at startup, on a background thread. Replicas compare only their rows, so they cannot
/// find such corruption. The check runs once in each process, so an operator can still adopt a corrupted file if there is no other.
/// </summary>
/// <param name="path">The path of that database. One that replaces it is built from rows, and needs no check.</param>
/// <param name="warnings">Receives the names of outdated indexes.</param>
internal sealed partial class IntegrityCheck(string path, DatabaseWarnings warnings)
{
    private const int StepsBetweenChecks = 100_000;

    private readonly HashSet<string> _checkedTables = new(StringComparer.Ordinal);
    private int _isRunningOrDone;

    /// <summary>
    /// Gets the computed indexes that do not match their rows. They are rebuilt instead of halting the replica, because that can happen on all nodes without
    /// any corruption: a new version of SQLite can compute another value, and JSON functions can compute another one during the insert than later.
    /// </summary>
    public ConcurrentQueue<string> OutdatedIndexes { get; } = [];

    /// <summary>Starts the check, or continues one that was interrupted. Can be called from any thread.</summary>
    public void Start(DatabaseFile file)
    {
        if (file.Directory.DatabasePath != path || Interlocked.Exchange(ref _isRunningOrDone, 1) != 0) return;
        file.Directory.AddUser();
        new Thread(() => Run(file)) { IsBackground = true, Name = "DEngine SQLite integrity check" }.Start();
    }

    /// <summary>Like a snapshot, the check keeps the write-ahead log from being truncated, so it pauses before that fills the disk.</summary>
    private static bool MustPause(DatabaseFile file) =>
        file.Readers.IsClosed || Volumes.FileBytes(file.Directory.WalPath) > Volumes.FreeBytes(file.Directory.Path) / 4;

    private static List<string> ReadComputedIndexes(SqliteConnection connection, string table)
    {
        // In index_xinfo, the column ID -2 stands for an expression. In table_xinfo, "hidden" is 2 for a virtual generated column.
        List<int> computed = [-2, .. connection.Pragma("table_xinfo", table, static row => row.GetInt32(6) == 2 ? row.GetInt32(0) : -2)];
        return [.. connection.Pragma("index_list", table, static row => (Name: row.GetString(1), IsPartial: row.GetBoolean(4)))
            .Where(index => index.IsPartial || connection.Pragma("index_xinfo", index.Name, static row => row.GetInt32(1)).Exists(computed.Contains))
            .Select(static index => index.Name)];
    }

    /// <summary>Matches the problems of a row's own values. The replica comparison covers those, and all replicas may have them.</summary>
    [GeneratedRegex(@"^(?:ok$|CHECK constraint|(?:NULL|TEXT|NUMERIC|non-\w+) value in )|imprecise floating-point")]
    private static partial Regex Harmless();

    private void Run(DatabaseFile file)
    {
        try
        {
            using SqliteConnection connection = Connections.Open(file.Directory.DatabasePath, SqliteOpenMode.ReadOnly);
            connection.Run("PRAGMA ignore_check_constraints = ON; PRAGMA cache_size = -16384");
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
            List<string> problems = connection.Pragma("integrity_check", table, static row => row.GetString(0)).FindAll(static text => !Harmless().IsMatch(text));
            foreach (string index in problems.Count > 0 ? ReadComputedIndexes(connection, table) : [])
            {
                if (problems.RemoveAll(text => text.EndsWith($" index {index}", StringComparison.Ordinal)) == 0) continue;
                warnings.Report($"The index {Connections.Quote(index)} in {path} does not match the values that SQLite computes for it. The node rebuilds it.");
                OutdatedIndexes.Enqueue(index);
            }

            connection.Run("COMMIT");
            if (problems is [var problem, ..]) throw new SqliteException(problem, raw.SQLITE_CORRUPT);
        }
        finally
        {
            file.Readers.RemoveSnapshot();
        }
    }
}
