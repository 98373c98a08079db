using DEngine.Sqlite;

namespace DEngine.EntityFrameworkCore;

/// <summary>Marks the time during which a context reads or changes the state of its migrations. See <see cref="DatabaseSession.IsMigrating"/>.</summary>
internal readonly struct MigrationScope : IDisposable
{
    private readonly DataSourceConnection _connection;
    private readonly DatabaseSession _session;
    private readonly (bool IsMigrating, bool IgnoresNextTransaction) _outer;

    public MigrationScope(DataSourceConnection connection, bool ignoresTransaction = false)
    {
        (_connection, _session) = (connection, connection.Replicated.Session);
        _outer = (_session.IsMigrating, connection.IgnoresNextTransaction);
        (_session.IsMigrating, connection.IgnoresNextTransaction) = (true, ignoresTransaction && !connection.Replicated.IsInTransaction);
    }

    public void Dispose() => (_session.IsMigrating, _connection.IgnoresNextTransaction) = _outer;
}
