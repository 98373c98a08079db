using DEngine.Storage.Backups;
using DEngine.Storage.Disk;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>Turns a private copy of a user's file into the state of a replicated database.</summary>
/// <param name="target">The file and its database.</param>
/// <param name="scratch">The directory for temporary files.</param>
/// <param name="progress">Receives the progress.</param>
internal sealed class ImportedFile(ImportTarget target, string scratch, ImportProgress progress) : IDisposable
{
    /// <summary>The checks look rows up in random order. A memory map makes that cheap without using the heap. SQLite caps its size.</summary>
    private const string Setup = """
        PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA foreign_keys = OFF; PRAGMA cell_size_check = ON; PRAGMA mmap_size = 1099511627776
        """;

    private readonly SourceFiles _source = new(target.Source.Path);
    private readonly DatabaseDirectory _copy = new(Path.Combine(scratch, $"source-{target.Name}.d"), isScratch: true);
    private DatabaseSnapshotWriter? _snapshot;

    /// <summary>Gets the number of rows, without those that virtual tables keep internally.</summary>
    public long Rows { get; private set; }

    /// <summary>Copies the file, and checks it.</summary>
    /// <returns>Every reason that it cannot be imported.</returns>
    public List<string> Prepare()
    {
        progress.Begin($"copying {target.Source.Path}");
        RealDisk.MakeDirectory(_copy.Path);
        if (_source.TryCopy(_copy.DatabasePath, progress) is { } unreadable) return [Describe(unreadable)];

        // The copy of a file that was being written can look corrupted.
        return FindChanges() is [_, ..] changes ? changes : CheckCopy().ConvertAll(Describe);
    }

    public List<string> FindChanges() => !_source.HasChanged ? []
        : [Describe("Another program wrote to the file during the import, and those changes would be lost. Stop that program, and import again.")];

    public ImportedMachine Capture() => new(target.Name, target.Version, _snapshot = new DatabaseSnapshotWriter(_copy));

    public void Dispose()
    {
        _snapshot?.Dispose();
        _copy.RemoveUser();
    }

    private static List<string> RemoveReceipts(SqliteConnection connection)
    {
        // A copy of a node's own file has its receipts (the records of what it has applied), which mean nothing in another cluster.
        if (SchemaColumn.ReadAll(connection, WriteConnection.ReceiptTable) is [{ Name: "number" }, { Name: "bytes" }])
            connection.Run($"DROP TABLE {WriteConnection.ReceiptTable}");
        return SchemaObject.ReadWhere(connection, "name = ?1 COLLATE NOCASE", WriteConnection.ReceiptTable)
            .ConvertAll(static item => $"The {item.Type} {item.Name} has a name that is reserved for DEngine. Rename it.");
    }

    private string Describe(string problem) => $"{target.Source.Path}: {problem}";

    private List<string> CheckCopy()
    {
        progress.Begin($"checking {target.Source.Path} as version {target.Version} of the database \"{target.Name}\"");
        List<string> problems = [];
        try
        {
            using SqliteConnection connection = Connections.Open(_copy.DatabasePath, SqliteOpenMode.ReadWrite);
            connection.Run(Setup);
            connection.Configure(raw.SQLITE_DBCONFIG_ENABLE_TRIGGER, false);
            problems.AddRange(RemoveReceipts(connection));
            if (TableLayout.ReadNames(connection).Count + problems.Count == 0)
                return ["The database has no tables. If you have copied it, also copy its -wal file."];
            problems.AddRange(SchemaRules.FindProblems(connection));
            problems.AddRange(new SchemaMatch(target, connection, _copy.Path).FindProblems(warning => progress.Warn(Describe(warning))));
            var rows = new RowCheck(connection, progress);
            problems.AddRange(rows.FindProblems());
            Rows = rows.Count;
            if (problems.Count == 0) Adopt(connection);
        }
        catch (SqliteException failure) when (SqliteErrors.IsCorruption(failure) || SqliteErrors.IsSameOnEveryNode(failure))
        {
            problems.Add($"The database cannot be read: {failure.Message} {RowCheck.RepairAdvice}");
        }
        catch (SqliteException failure)
        {
            progress.CancellationToken.ThrowIfCancellationRequested();
            throw SqliteErrors.ToLocalFailure(failure, _copy.DatabasePath);
        }

        return problems;
    }

    /// <summary>Adds what every replicated database has after its migrations. AUTOINCREMENT makes SQLite create sqlite_sequence.</summary>
    private void Adopt(SqliteConnection connection)
    {
        FullTextIndexes.StoreDefaultOptions(connection);
        connection.Run($"""
            CREATE TABLE {WriteConnection.ReceiptTable} (number INTEGER PRIMARY KEY AUTOINCREMENT);
            PRAGMA user_version = {target.Version}; {RuleSet.RecordSql}
            """);
    }
}
