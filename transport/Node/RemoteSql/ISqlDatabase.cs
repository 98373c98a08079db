namespace DEngine.RemoteSql;

/// <summary>A state machine that runs SQL for remote callers.</summary>
internal interface ISqlDatabase
{
    /// <summary>Gets how the database serves remote callers, or null until the application's host has started. Thread-safe.</summary>
    SqlEndpoint? Endpoint { get; }
}

/// <summary>Runs the requests of one remote caller on a database. Only one thread at a time uses it, except for <see cref="Tick"/>.</summary>
internal interface ISqlExecutor : IDisposable
{
    /// <summary>Runs a request on the calling thread. An expected error is part of the response.</summary>
    SqlResponse Run(SqlRequest request, CancellationToken cancellationToken);

    /// <summary>Stops a statement that has exceeded its limits. Another thread calls it periodically, and it must not block.</summary>
    void Tick();
}

/// <param name="AllowsUsers">Whether the roles of users apply. Otherwise, only administrators have access.</param>
/// <param name="AllowsWrites">Whether anybody may write.</param>
/// <param name="Open">Begins to serve a caller that may read.</param>
internal sealed record SqlEndpoint(bool AllowsUsers, bool AllowsWrites, Func<SqlPermissions, SqlMemory, ISqlExecutor> Open);
