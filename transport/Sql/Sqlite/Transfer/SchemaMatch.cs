using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Identity;
using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>
/// Compares an imported file with the schema that the application's migrations create, because those migrations never run on it. Only names are compared, since
/// the same schema can be written in many ways. The file may have further objects.
/// </summary>
/// <param name="target">The file and its database.</param>
/// <param name="file">A connection to the file's copy.</param>
/// <param name="scratch">The directory in which to create the databases for the comparison.</param>
internal sealed class SchemaMatch(ImportTarget target, SqliteConnection file, string scratch)
{
    private const string VersionOption = $"{nameof(SqliteImportSource)}.{nameof(SqliteImportSource.Version)}";

    private readonly HashSet<string> _present = new(ReadObjects(file).Select(static item => item.Name), StringComparer.OrdinalIgnoreCase);

    /// <param name="warn">Receives the findings that do not prevent the import.</param>
    public List<string> FindProblems(Action<string> warn)
    {
        int version = target.Version;
        if (FindMissing(version, out Exception? failure) is not { } missing)
        {
            // A migration may rely on rows that the file has, so an explicit version overrides the check.
            string problem = $"The file's schema cannot be checked, because the migrations up to version {version} fail on an empty database: "
                + failure!.Message;
            if (target.Source.Version is null) return [$"{problem} Fix the migration. If it needs the file's rows, set {VersionOption} to skip the check."];
            warn(problem);
            return [];
        }

        if (missing.Exists(static item => item.IsRequired))
        {
            int earlier = Enumerable.Range(1, version - 1).Reverse().FirstOrDefault(Matches);
            return [$"The file lacks {List(missing)}, which version {version} of the database \"{target.Name}\" has. " + (earlier > 0
                ? $"The file matches version {earlier}. Set {VersionOption} to that, and raise the version after the import."
                : "Check that it is the right file. If so, add what it lacks, or make the first migration create the file's schema.")];
        }

        // The schema does not show whether a migration that changes only rows has run.
        if (target.Source.Version is null && FindIndistinguishableVersion(version) is > 0 and var other)
        {
            return [$"The file matches both version {other} and the latest version, {version}, and its schema does not show which migrations it contains. "
                + $"Set {VersionOption} to the last migration that the file already contains."];
        }

        if (missing.Count > 0) warn($"The file lacks {List(missing)}, so queries can be slow. Add a migration with CREATE INDEX IF NOT EXISTS.");
        return [];
    }

    private static string List(List<Part> objects) => string.Join(" and ", objects.Select(static item => item.Name));

    private static List<Part> ReadObjects(SqliteConnection connection)
    {
        List<Part> objects = [];
        foreach ((string type, string name, string table, string sql, bool isVirtual) in SchemaObject.ReadAll(connection))
        {
            bool isRequired = type != "index" || sql.StartsWith("CREATE UNIQUE", StringComparison.OrdinalIgnoreCase);
            objects.Add(new Part($"the {type} {name}", name == table ? null : $"the table {table}", isRequired));
            if (type != "table" || isVirtual) continue;
            objects.AddRange(SchemaColumn.ReadAll(connection, name).Select(column => new Part($"the column {name}.{column.Name}", $"the table {name}", true)));
        }

        return objects;
    }

    private bool Matches(int version) => FindMissing(version, out _)?.Exists(static item => item.IsRequired) == false;

    /// <summary>Returns an earlier version that the file may also be, or 0 if it has a required object that shows otherwise.</summary>
    private int FindIndistinguishableVersion(int version)
    {
        // An export has its version here, but other files can have any number.
        long stated = file.SelectNumber("PRAGMA user_version");
        if (stated > 0 && stated < version && Matches((int)stated)) return (int)stated;
        string[] required = [.. Migrate(version, out _)!.Where(static item => item.IsRequired).Select(static item => item.Name)];
        return Enumerable.Range(1, version - 1).Reverse().FirstOrDefault(earlier => Migrate(earlier, out _) is { } objects
            && !required.Except(objects.Select(static item => item.Name), _present.Comparer).Any()
            && objects.TrueForAll(item => !item.IsRequired || _present.Contains(item.Name)));
    }

    /// <returns>The objects of a version that the file lacks, without the parts of missing tables, or null if the migrations fail.</returns>
    private List<Part>? FindMissing(int version, out Exception? failure)
    {
        if (Migrate(version, out failure)?.FindAll(item => !_present.Contains(item.Name)) is not { } missing) return null;
        HashSet<string?> names = new(missing.Select(static item => item.Name), StringComparer.OrdinalIgnoreCase);
        return missing.FindAll(item => !names.Contains(item.Table));
    }

    /// <returns>The objects that the migrations up to a version create in an empty database, or null if they fail.</returns>
    private List<Part>? Migrate(int version, out Exception? failure)
    {
        using ReplicatedDatabase database = target.Create();
        var directory = new DatabaseDirectory(Directory.CreateDirectory(Path.Combine(scratch, Path.GetRandomFileName())).FullName, isScratch: true);
        DatabaseFile empty = database.Files.SwitchTo(DatabaseSnapshotReader.CreateEmpty(directory));
        var context = new ApplyContext(Index: 1)
        {
            Level = FeatureLevel.Newest,
            Version = version,
            UtcNow = TimeProvider.System.GetUtcNow(),
            Scope = new CommandScope(service: null).Begin(ServiceData.Blank),
        };
        failure = database.Runner.Migrate(empty.Writer, context)?.Cause;
        if (failure is not null) return null;
        empty.Writer.Commit();
        using SqliteConnection expected = Connections.Open(empty.Directory.DatabasePath, SqliteOpenMode.ReadOnly);
        return ReadObjects(expected);
    }

    /// <param name="Name">The kind and the name, as in "the column orders.note".</param>
    /// <param name="Table">The same for the table that it belongs to, or null if there is none.</param>
    /// <param name="IsRequired">False for an index that is not unique.</param>
    private sealed record Part(string Name, string? Table, bool IsRequired);
}
