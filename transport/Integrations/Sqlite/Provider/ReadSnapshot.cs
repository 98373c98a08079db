namespace DEngine.Sqlite;

/// <summary>A read transaction on this node's replica, which the open queries of one context share.</summary>
internal sealed class ReadSnapshot(QueryConnection connection)
{
    private bool _hasFunctions;

    public QueryConnection Connection => connection;

    public int Readers { get; set; }

    public void RegisterFunctionsFor(string sql)
    {
        if (_hasFunctions || !ProviderFunctions.MayBeUsedBy(sql)) return;
        ProviderFunctions.RegisterForQueries(connection);
        _hasFunctions = true;
    }
}
