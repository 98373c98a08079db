using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>Finds the rows of an imported file that no command could have written, or that a node could not restore.</summary>
internal sealed class RowCheck(SqliteConnection connection, ImportProgress progress)
{
    public const string RepairAdvice = "If the file is corrupted, import a backup, or save what is readable with `sqlite3 FILE .recover | sqlite3 new.db`.";

    private const int StepsBetweenReports = 100_000, MaxFindingsPerTable = 10;

    /// <summary>An upper bound for the bytes that a row's header needs for one value.</summary>
    private const int HeaderBytesPerValue = 5;

    private readonly List<string> _problems = [];
    private string _position = "";

    /// <summary>Gets the number of rows in the application's tables, after <see cref="FindProblems"/>.</summary>
    public long Count { get; private set; }

    /// <exception cref="SqliteException">The check was canceled, or this machine has failed.</exception>
    public List<string> FindProblems()
    {
        raw.sqlite3_progress_handler(connection.Handle, StepsBetweenReports, OnProgress, null);
        List<(string Name, string Type)> tables = connection.Select(
            "PRAGMA main.table_list", static row => (Name: row.GetString(1), Type: row.GetString(2)))
            .FindAll(static table => table.Type != "view" && table.Name != "sqlite_schema");
        tables.Sort(static (left, right) => string.CompareOrdinal(left.Name, right.Name));
        foreach ((int index, (string table, string type)) in tables.Index())
        {
            progress.Report(_position = $"table {index + 1} of {tables.Count}, {table}");
            Check(table, CheckIntegrity);
            if (type == "virtual") continue;
            Check(table, CheckForeignKeys);
            bool isCounted = type == "table" && !table.StartsWith("sqlite_", StringComparison.Ordinal);
            Check(table, name => CheckValues(TableLayout.Read(connection, name), isCounted));
        }

        foreach (SchemaObject table in FullTextIndexes.ReadTables(connection).Where(FullTextIndexes.MayHaveContent)) Check(table.Name, CheckFullTextContent);
        if (tables.Exists(static table => table.Name == "sqlite_sequence")) Check("sqlite_sequence", _ => CheckCounters());
        return [.. _problems.Distinct(StringComparer.Ordinal)];
    }

    /// <summary>Adds in a balanced tree, because SQLite limits the depth of an expression to less than the number of columns.</summary>
    private static string Sum(ReadOnlySpan<string> terms) =>
        terms.Length == 1 ? terms[0] : $"({Sum(terms[..(terms.Length / 2)])} + {Sum(terms[(terms.Length / 2)..])})";

    private int OnProgress(object state)
    {
        progress.LogIfDue(_position);
        return progress.CancellationToken.IsCancellationRequested ? 1 : 0;
    }

    /// <summary>Continues after a failure, so that one table does not hide the problems of the others.</summary>
    private void Check(string table, Action<string> check)
    {
        try
        {
            check(table);
        }
        catch (SqliteException failure) when (SqliteErrors.IsCorruption(failure))
        {
            _problems.Add($"The table {table} is corrupted. {RepairAdvice}");
        }
        catch (SqliteException failure) when (SqliteErrors.IsSameOnEveryNode(failure))
        {
            _problems.Add($"The rows of the table {table} cannot be checked until you fix its definition: {failure.Message}");
        }
    }

    /// <summary>Covers the B-trees, and the constraints NOT NULL, CHECK and UNIQUE.</summary>
    private void CheckIntegrity(string table)
    {
        List<string> findings = connection.Pragma("integrity_check", table, static row => row.GetString(0));
        if (findings is ["ok"]) return;
        IEnumerable<string> lines = findings.SelectMany(static finding => finding.Split('\n')).Where(static line => !line.StartsWith('*'));
        _problems.Add($"The table {table} fails PRAGMA integrity_check: {string.Join("; ", lines.Distinct(StringComparer.Ordinal).Take(MaxFindingsPerTable))}. "
            + $"Fix the rows that violate a constraint, and run REINDEX for an index. {RepairAdvice}");
    }

    private void CheckForeignKeys(string table)
    {
        SortedDictionary<string, long> violations = new(StringComparer.Ordinal);
        using sqlite3_stmt check = connection.Prepare($"PRAGMA main.foreign_key_check({SqlText.Quote(table)})");
        while (raw.sqlite3_step(check) == raw.SQLITE_ROW)
        {
            string parent = raw.sqlite3_column_text(check, 2).utf8_to_string();
            violations[parent] = violations.GetValueOrDefault(parent) + 1;
        }

        connection.Check(raw.sqlite3_reset(check));
        foreach ((string parent, long count) in violations)
        {
            _problems.Add($"The table {table} violates its foreign key to {parent} in {count} of its rows, and foreign keys are always enforced. "
                + "Fix or delete the rows that PRAGMA foreign_key_check lists.");
        }
    }

    /// <summary>Also computes the virtual columns, as a restore does.</summary>
    private void CheckValues(TableLayout table, bool isCounted)
    {
        string[] lengths = [.. table.SnapshotColumns(withStoredColumns: true)
            .Select(static column => $"coalesce(octet_length({column.QuotedName}), 0) + {HeaderBytesPerValue}")];
        string name = SqlText.Quote(table.Name);
        (long rows, long rowid, long bytes) = connection.Select(
            $"SELECT count(*), coalesce(max({table.Rowid ?? "0"}), 0), coalesce(max({Sum(lengths)}), 0) FROM {name}",
            static row => (row.GetInt64(0), row.GetInt64(1), row.GetInt64(2)))[0];
        foreach (string column in table.VirtualColumns) connection.SelectNumber($"SELECT count({column}) FROM {name}");
        if (isCounted) Count += rows;
        if (rowid > RowidLimit.Max) _problems.Add($"The table {table.Name} has the rowid {rowid}. {RowidLimit.Message}");
        if (bytes > WriteConnection.MaxValueBytes)
        {
            _problems.Add($"The table {table.Name} has a row of {Volumes.Format(bytes)}, and a row must be smaller than "
                + $"{Volumes.Format(WriteConnection.MaxValueBytes)}. Split the value, or store it elsewhere.");
        }
    }

    private void CheckFullTextContent(string table)
    {
        string name = SqlText.Quote(table);
        try
        {
            connection.Run($"INSERT INTO {name} ({name}, rank) VALUES ('integrity-check', 1)");
        }
        catch (SqliteException failure) when (failure.SqliteExtendedErrorCode == raw.SQLITE_CORRUPT_VTAB)
        {
            _problems.Add($"The FTS5 index {table} does not match its content. Run INSERT INTO {name} ({name}) VALUES ('rebuild').");
        }
        catch (SqliteException failure) when (failure.SqliteErrorCode == raw.SQLITE_ERROR)
        {
            // The check reports only "SQL logic error" if it cannot read the content. A query names the cause.
            connection.Run($"SELECT * FROM {name} LIMIT 1");
            throw;
        }
    }

    private void CheckCounters()
    {
        string tooLarge = $"FROM sqlite_sequence WHERE CAST(seq AS INTEGER) > {RowidLimit.Max}";

        // The counter of a table that no longer exists is removed from the copy, because a new table with that name would continue from it.
        connection.Run($"DELETE {tooLarge} AND NOT EXISTS (SELECT 1 FROM sqlite_schema AS s WHERE s.type = 'table' AND s.name = sqlite_sequence.name)");
        _problems.AddRange(connection.Select(
            $"SELECT name {tooLarge}",
            static row => $"The AUTOINCREMENT counter of the table {row.GetValue(0)} exceeds {RowidLimit.Max}. Lower it in sqlite_sequence."));
    }
}
