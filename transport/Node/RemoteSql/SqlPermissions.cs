using DEngine.Core.Service;
using DEngine.Network.Access;
using DEngine.Protocol.Access;

namespace DEngine.RemoteSql;

/// <summary>
/// Authorizes one remote caller's SQL on one database, and audits its writes. Every check uses the current roles, so a revocation also applies to open
/// connections. A method that rejects the caller throws a <see cref="DEngineException"/>.
/// </summary>
internal sealed class SqlPermissions(AccessGate access, Caller caller, string database, SqlEndpoint endpoint)
{
    /// <summary>A permission that is limited to another of the database's messages must not allow SQL.</summary>
    private const string Message = "sql";

    private readonly StoreRequest _read = endpoint.AllowsUsers
        ? StoreRequest.OfService(database, ServiceAccess.Queries, Message) with { Operation = "sql_query" }
        : StoreRequest.OfRoot($"SQL on the database \"{database}\", which the application has not opened to other users (RemoteSqlOptions.Access)");

    private readonly StoreRequest _write = StoreRequest.OfService(database, ServiceAccess.Commands, Message) with { Operation = "sql_write" };
    private readonly StoreRequest _schema = StoreRequest.OfService(database, ServiceAccess.All, message: "") with { Operation = "sql_schema" };

    /// <summary>Gets the caller's address.</summary>
    public string Origin => caller.Origin;

    /// <summary>Authorizes a new connection.</summary>
    public async Task DemandConnectionAsync(CancellationToken cancellationToken)
    {
        // A lagging node may not know yet that authentication was enabled.
        if (!await access.CatchUpAsync(cancellationToken).ConfigureAwait(false) && !access.IsEnabled)
            _ = await access.DemandRootAsync(caller, "sql", isAuthorizedAgainByLeader: false, cancellationToken).ConfigureAwait(false);
        _ = await access.DemandAsync(caller, _read, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Authorizes a query. Call it again after the query has its snapshot, so that the permissions are never older than the rows.</summary>
    public void DemandRead() => _ = access.Demand(caller, _read);

    public void DemandExport() => _ = access.Demand(caller, StoreRequest.OfRoot($"an export of the database \"{database}\""));

    /// <summary>
    /// Waits until this node knows every change of permissions that has been committed. The log does not check a SQL write again, so every write outside a
    /// transaction begins with this call. A transaction's commit fails by itself on a node that is cut off.
    /// </summary>
    public void CatchUp(CancellationToken cancellationToken)
    {
        if (!access.CatchUpAsync(cancellationToken).GetResult())
            throw new NoLeaderException("This node cannot reach a leader, so it cannot confirm the caller's permissions. Nothing was written.");
    }

    public bool MayWrite() => endpoint.AllowsWrites && Admission.Of(access.State, caller, _write).IsAllowed;

    public void DemandWrite(bool changesSchema)
    {
        StoreRequest request = changesSchema ? _schema : _write;
        if (endpoint.AllowsWrites)
        {
            _ = access.Demand(caller, request);
            return;
        }

        _ = access.Reject(caller, AccessCheckResult.Denied, request);
        throw new PermissionDeniedException(
            $"The database \"{database}\" does not accept remote writes. Nothing was written. To allow them, set RemoteSqlOptions.Access to ReadWrite for this "
            + "database in the application. A database with typed commands never accepts them. See docs/guides/remote-sql.md.");
    }

    /// <summary>Records a write before it runs.</summary>
    /// <param name="sql">Its statements, without their values.</param>
    /// <param name="changesSchema">Whether it needs the permission for a schema change.</param>
    /// <param name="cancellationToken">Cancels the wait for the audit log.</param>
    public void Audit(string sql, bool changesSchema, CancellationToken cancellationToken)
    {
        access.Audit.WaitForCapacity(cancellationToken);
        string? user = access.IsEnabled ? caller.UserIn(access.State)?.Name : null;
        access.Audit.OnSqlWrite(caller.Origin, user, (changesSchema ? _schema : _write).Operation!, database, sql);
    }
}
