using System.Data;

namespace DEngine.Sqlite;

/// <summary>A read transaction on this node's replica, which the open queries of one connection share.</summary>
/// <param name="connection">The open connection.</param>
/// <param name="isRemote">Whether the caller has a time limit, which cannot interrupt the match of a regular expression.</param>
internal sealed class ReadSnapshot(QueryConnection connection, bool isRemote)
{
    private bool _hasFunctions;

    public QueryConnection Connection => connection;

    public bool IsOpen => connection.State == ConnectionState.Open;

    public int Readers { get; set; }

    /// <summary>Adds a reader, which must call <see cref="LocalSession.EndRead"/>.</summary>
    public ReadSnapshot Share()
    {
        Readers++;
        return this;
    }

    /// <summary>Returns the connection, with the functions that a query needs.</summary>
    public QueryConnection Prepare(string sql, ConnectionCounters counters)
    {
        connection.UseCounters(counters);
        if (_hasFunctions || !ProviderFunctions.MayBeUsedBy(sql)) return connection;
        ProviderFunctions.RegisterForQueries(connection, limitsMatches: isRemote);
        _hasFunctions = true;
        return connection;
    }
}
