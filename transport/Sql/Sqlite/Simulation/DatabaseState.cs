using DEngine.Core.StateMachine.Json;
using DEngine.Sqlite;
using Microsoft.Data.Sqlite;

namespace DEngine;

/// <summary>
/// Lets a simulation's workload and model read the rows of a <see cref="SimulatedDatabase"/>. Use it only during the call that receives it, because it always
/// shows the latest state.
/// </summary>
public sealed class DatabaseState
{
    private readonly ReplicatedDatabase _database;

    internal DatabaseState(ReplicatedDatabase database) => _database = database;

    /// <summary>Runs a query on a read-only connection, on the calling thread.</summary>
    /// <param name="query">Runs SQL, for example with Dapper. It must read all its results, because the connection is closed when it returns.</param>
    /// <exception cref="SqliteException">A statement failed, or tried to write.</exception>
    public TResult Query<TResult>(Func<SqliteConnection, TResult> query)
    {
        ArgumentNullException.ThrowIfNull(query);
        using var culture = new InvariantCultureScope(isWanted: true);
        using var connection = new QueryConnection(_database.Files.Current);
        connection.Begin();
        return query(connection);
    }
}
