using System.Collections.Frozen;
using System.Runtime.CompilerServices;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// Removes the commands, functions and collations that a query has left on its connection. Microsoft.Data.Sqlite lists them only in private fields. Its own
/// pool is no alternative, because it reuses a connection whose built-in functions a query has replaced, or on which a leaked statement is still active.
/// </summary>
internal static class ConnectionCleanup
{
    /// <summary>With a version of Microsoft.Data.Sqlite that has other fields, queries are still correct, but each opens a new connection.</summary>
    private static readonly bool AreFieldsKnown = CheckFields();

    /// <summary>SQLite cannot restore one of its own functions or collations once it has been replaced.</summary>
    private static readonly Lazy<FrozenSet<string>> BuiltInNames = new(ReadBuiltInNames, LazyThreadSafetyMode.PublicationOnly);

    /// <summary>Disposes of the commands and their data readers, as closing a connection does.</summary>
    public static void DisposeCommands(SqliteConnection connection)
    {
        if (!AreFieldsKnown || Commands(connection).Count == 0) return;

        // A command removes itself from the list, at a cost that grows with the length of the list.
        WeakReference<SqliteCommand>[] commands = [.. Commands(connection)];
        Commands(connection).Clear();
        foreach (WeakReference<SqliteCommand> reference in commands)
        {
            if (reference.TryGetTarget(out SqliteCommand? command)) command.Dispose();
        }
    }

    /// <returns>False if the handle is not as it was before the query.</returns>
    public static bool TryUnregister(SqliteConnection connection, sqlite3 handle)
    {
        if (!AreFieldsKnown) return false;
        return (Collations(connection) is not { } collations || TryRemoveCollations(collations.Keys, handle))
            && (Functions(connection) is not { } functions || TryRemoveFunctions(functions.Keys, handle))
            && (Aggregates(connection) is not { } aggregates || TryRemoveAggregates(aggregates.Keys, handle));
    }

    private static bool TryRemoveCollations(IEnumerable<string> names, sqlite3 handle) => names.All(name =>
        !BuiltInNames.Value.Contains(name) && raw.sqlite3_create_collation(handle, name, null, null) == raw.SQLITE_OK);

    private static bool TryRemoveFunctions(IEnumerable<(string Name, int Arguments)> keys, sqlite3 handle) => keys.All(key =>
        !BuiltInNames.Value.Contains(key.Name) && raw.sqlite3_create_function(handle, key.Name, key.Arguments, null, null) == raw.SQLITE_OK);

    private static bool TryRemoveAggregates(IEnumerable<(string Name, int Arguments)> keys, sqlite3 handle) => keys.All(key =>
        !BuiltInNames.Value.Contains(key.Name) && raw.sqlite3_create_function(handle, key.Name, key.Arguments, null, null, null) == raw.SQLITE_OK);

    private static FrozenSet<string> ReadBuiltInNames()
    {
        using SqliteConnection connection = Connections.Open(":memory:", SqliteOpenMode.Memory);
        return connection.Select("SELECT name FROM pragma_function_list UNION SELECT name FROM pragma_collation_list", static row => row.GetString(0))
            .ToFrozenSet(StringComparer.OrdinalIgnoreCase);
    }

    private static bool CheckFields()
    {
        try
        {
            using var connection = new SqliteConnection();
            return Commands(connection) is not null && Collations(connection) is null && Functions(connection) is null && Aggregates(connection) is null;
        }
        catch (MissingFieldException)
        {
            return false;
        }
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_commands")]
    private static extern ref List<WeakReference<SqliteCommand>> Commands(SqliteConnection connection);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_collations")]
    private static extern ref Dictionary<string, (object?, strdelegate_collation?)>? Collations(SqliteConnection connection);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_functions")]
    private static extern ref Dictionary<(string, int), (int, object?, delegate_function_scalar?)>? Functions(SqliteConnection connection);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_aggregates")]
    private static extern ref Dictionary<(string, int), (int, object?, delegate_function_aggregate_step?, delegate_function_aggregate_final?)>? Aggregates(
        SqliteConnection connection);
}
