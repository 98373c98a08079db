using System.Globalization;
using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite.Tests.PropertyTests;

/// <summary>The reference: plain SQLite, with a transaction for each command, and with complete checks after each migration.</summary>
internal sealed class PlainDatabase : IDisposable
{
    private readonly SqliteConnection _connection = new("Data Source=:memory:;Foreign Keys=True");

    public PlainDatabase()
    {
        _connection.Open();
        _connection.CreateFunction("clock", () => Now.ToString("yyyy-MM-dd HH:mm:ss.fff", CultureInfo.InvariantCulture));
        Read("CREATE TEMP TABLE counters (a)");
    }

    /// <summary>The time that replaces 'now'.</summary>
    public DateTimeOffset Now { get; set; }

    /// <returns>The rows, or null if the command has failed.</returns>
    public string? Run(string sql)
    {
        try
        {
            ActAsNewConnection();
            using SqliteTransaction transaction = _connection.BeginTransaction();
            string rows = Read(sql);
            transaction.Commit();
            return rows;
        }
        catch (SqliteException)
        {
            return null;
        }
    }

    /// <param name="sql">The statements.</param>
    /// <param name="hasSucceeded">
    /// The outcome to use if the problem existed before the migration, because either outcome is then correct. Commands can leave a full-text index
    /// outdated, and SQLite lets a REPLACE violate a foreign key, because it only counts violations.
    /// </param>
    public bool Migrate(string sql, bool hasSucceeded)
    {
        bool wasOutdated = IsSearchOutdated();
        string? violations = Run("PRAGMA foreign_key_check");
        Read("PRAGMA foreign_keys = OFF");
        try
        {
            ActAsNewConnection();
            using SqliteTransaction transaction = _connection.BeginTransaction();
            Read(sql);
            foreach (string table in Tables()) Read($"SELECT * FROM {table}");
            if (Read("PRAGMA foreign_key_check").Split(';').Except(hasSucceeded ? (violations ?? "").Split(';') : []).Any(row => row != "")) return false;
            if (IsSearchOutdated() && !(wasOutdated && hasSucceeded)) return false;
            transaction.Commit();
            return true;
        }
        catch (SqliteException)
        {
            return false;
        }
        finally
        {
            Read("PRAGMA foreign_keys = ON");
        }
    }

    /// <summary>Returns SQL that reads every value with its type, and every rowid.</summary>
    public string DumpSql() => string.Join("; ", Tables().Select(table =>
    {
        string name = table[1..^1].Replace("\"\"", "\"").Replace("'", "''");
        string columns = Read($"SELECT group_concat('quote(' || name || ')') FROM pragma_table_xinfo('{name}')");
        string key = name == "events" ? "id" : "a";
        return Run($"SELECT rowid FROM {table}") is null
            ? $"SELECT {columns} FROM {table} ORDER BY {key}"
            : $"SELECT rowid, {columns} FROM {table} ORDER BY 1";
    }));

    public void Dispose() => _connection.Dispose();

    private string[] Tables() => Read(
        "SELECT printf('\"%w\"', name) FROM pragma_table_list WHERE schema = 'main' AND type = 'table' AND name NOT LIKE 'sqlite%' ORDER BY 1")
        .Split(';', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Resets last_insert_rowid() and changes(), and loads the statistics that every build of SQLite has.</summary>
    private void ActAsNewConnection()
    {
        // Replicas renumber the rows of sqlite_stat1 between commands, which last_insert_rowid() shows after an insert into that table.
        if (Read("SELECT 1 FROM sqlite_schema WHERE name = 'sqlite_stat1'") != "")
        {
            Read("""
                CREATE TEMP TABLE sorted AS SELECT * FROM main.sqlite_stat1 ORDER BY 1, 2, 3;
                DELETE FROM main.sqlite_stat1; INSERT INTO main.sqlite_stat1 SELECT * FROM sorted; DROP TABLE sorted
                """);
        }

        Read("DROP TABLE IF EXISTS sqlite_stat4; REPLACE INTO counters (rowid) VALUES (0); DELETE FROM counters WHERE 0; PRAGMA writable_schema = RESET");
    }

    private bool IsSearchOutdated()
    {
        try
        {
            if (Read("SELECT 1 FROM sqlite_schema WHERE name = 'search'") != "") Read("INSERT INTO search (search, rank) VALUES ('integrity-check', 1)");
            return false;
        }
        catch (SqliteException)
        {
            return true;
        }
    }

    private string Read(string sql)
    {
        using SqliteCommand command = _connection.CreateCommand();
        command.CommandText = sql.Replace("'now'", "clock()", StringComparison.Ordinal);
        using SqliteDataReader reader = command.ExecuteReader();
        List<string> rows = [];
        do
        {
            while (reader.Read()) rows.Add(AnySql.Format(reader));
        }
        while (reader.NextResult());
        return string.Join(';', rows);
    }
}
