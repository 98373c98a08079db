using DEngine.Network.Limits;

namespace DEngine.RemoteSql;

/// <summary>One authorized remote caller of a database. It occupies one of the node's sessions until it is disposed of.</summary>
internal sealed class SqlSession(SqlSessions all, Owner owner, SqlMemory memory, ISqlExecutor executor) : IDisposable
{
    public Owner Owner => owner;

    public SqlMemory Memory => memory;

    /// <summary>Gets or sets the connection that carries the session, or null if the session serves one HTTP request.</summary>
    public SqlServerConnection? Connection { get; set; }

    /// <inheritdoc cref="ISqlExecutor.Run"/>
    public SqlResponse Run(SqlRequest request, CancellationToken cancellationToken) => executor.Run(request, cancellationToken);

    public void Tick(bool isStopping)
    {
        executor.Tick();
        Connection?.Tick(isStopping);
    }

    public void Dispose()
    {
        try
        {
            executor.Dispose();
        }
        finally
        {
            memory.Dispose();
            all.Remove(this);
        }
    }
}
