using DEngine.Sqlite;

namespace DEngine.EntityFrameworkCore;

/// <summary>Marks the time during which a context reads or changes the state of its migrations. See <see cref="DatabaseSession.IsMigrating"/>.</summary>
internal readonly struct MigrationScope : IDisposable
{
    private readonly ReplicatedConnection _connection;
    private readonly (bool IsMigrating, bool IgnoresNextTransaction) _outer;

    public MigrationScope(ReplicatedConnection connection, bool ignoresTransaction = false)
    {
        (_connection, _outer) = (connection, (connection.Session.IsMigrating, connection.IgnoresNextTransaction));
        (connection.Session.IsMigrating, connection.IgnoresNextTransaction) = (true, ignoresTransaction);
    }

    public void Dispose() => (_connection.Session.IsMigrating, _connection.IgnoresNextTransaction) = _outer;
}
