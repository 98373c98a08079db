using DEngine.Network;
using DEngine.Network.Access;
using DEngine.Protocol.Services;
using DEngine.StateMachines;
using DEngine.Threads;

namespace DEngine.RemoteSql;

/// <summary>Connects remote callers to the node's databases. See docs/internals/remote-sql.md. Thread-safe.</summary>
internal sealed class SqlGateway(AccessGate access, HostedMachines machines)
{
    /// <summary>The limits for a connection that has not authenticated yet, and has no thread.</summary>
    private const int OpenBytesMax = 8 << 10;

    private const int QueryBatchesMax = 8;

    private static readonly TimeSpan OpenTimeout = TimeSpan.FromSeconds(10);

    private readonly SqlSessions _sessions = new();

    /// <summary>Serves a connection until it ends.</summary>
    /// <exception cref="IOException">The connection has ended.</exception>
    public async Task ServeAsync(SqlSocket socket)
    {
        if (await AcceptAsync(socket).ConfigureAwait(false) is not { } session) return;
        await DedicatedThread.RunAsync(() =>
        {
            using (session)
            using (var connection = new SqlServerConnection(socket, session)) connection.Run();
        }).ConfigureAwait(false);
    }

    /// <summary>Runs a read-only query, and returns the first batches of its first result, until they have the wanted number of rows or are large.</summary>
    /// <exception cref="DEngineException">The query has failed. An error in the SQL is an <see cref="InvalidRequestException"/>.</exception>
    public async Task<SqlResponse> QueryAsync(Caller caller, string database, string sql, int wantedRows, CancellationToken cancellationToken)
    {
        SqlSession session = await OpenAsync(caller, database, cancellationToken).ConfigureAwait(false);
        SqlResponse response = await DedicatedThread.RunAsync(() =>
        {
            using (session)
            {
                SqlResponse all = session.Run(new SqlRequest.Execute(sql, []) { Cursor = 1, IsReadOnly = true }, cancellationToken);
                for (int count = 1; count < QueryBatchesMax && all is { Failure: null, Remainder: SqlRemainder.Rows } && all.Rows.Count < wantedRows; count++)
                {
                    SqlResponse next = session.Run(new SqlRequest.Fetch(Cursor: 1, MovesToNextResult: false), cancellationToken);
                    all = next with { Rows = [.. all.Rows, .. next.Rows] };
                }

                return all;
            }
        }).ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        return response.Failure is { } failure ? throw failure.ToEngineException() : response;
    }

    /// <inheritdoc cref="SqlSessions.DrainAsync"/>
    public Task DrainAsync() => _sessions.DrainAsync();

    /// <returns>Null if the client has been rejected.</returns>
    private async Task<SqlSession?> AcceptAsync(SqlSocket socket)
    {
        using var deadline = new CancellationTokenSource(OpenTimeout);
        var frames = new SqlFrames(buffer => socket.Stream.ReadAsync(buffer, deadline.Token));
        if (SqlCodec.ReadRequest((await frames.ReadAsync(OpenBytesMax).ConfigureAwait(false))!) is not SqlRequest.Open open) return null;
        try
        {
            Caller caller = await socket.AuthenticateAsync(access, open.User, open.Password, deadline.Token).ConfigureAwait(false);
            return await OpenAsync(caller, open.Database, deadline.Token).ConfigureAwait(false);
        }
        catch (DEngineException error)
        {
            await socket.Stream.WriteAsync(SqlCodec.Write(new SqlResponse { Failure = SqlFailure.Of(error) }), deadline.Token).ConfigureAwait(false);
            return null;
        }
    }

    private async Task<SqlSession> OpenAsync(Caller caller, string name, CancellationToken cancellationToken)
    {
        // Validate the name first, because a rejection and its audit record quote it.
        if (!NamePrefix.IsValid(name))
            throw new InvalidRequestException($"Invalid database name: use 1 to {NamePrefix.NameLengthMax} letters, digits, '_', '-' and '.'.");
        await access.DemandAuthenticationAsync(caller, "sql", cancellationToken).ConfigureAwait(false);
        if (machines.TryFind(name)?.Machine is not ISqlDatabase database)
        {
            throw new InvalidRequestException(
                $"This node has no database named \"{name}\". Connect to a node of the application that has it. `dengine machine list` shows the names.",
                ErrorCodes.NotFound);
        }

        SqlEndpoint endpoint = database.Endpoint
            ?? throw new NotReadyException("The application on this node is still starting. Try again, or use another node.");
        var permissions = new SqlPermissions(access, caller, name, endpoint);
        await permissions.DemandConnectionAsync(cancellationToken).ConfigureAwait(false);
        return _sessions.Open(access.OwnerOf(caller), endpoint, permissions);
    }
}
