using System.Data;

namespace DEngine.Sqlite;

/// <summary>A read transaction on this node's replica, which the open queries of one connection share.</summary>
internal sealed class ReadSnapshot(QueryConnection connection)
{
    public QueryConnection Connection => connection;

    public bool IsOpen => connection.State == ConnectionState.Open;

    public int Readers { get; set; }

    /// <summary>Adds a reader, which must call <see cref="LocalSession.EndRead"/>.</summary>
    public ReadSnapshot Share()
    {
        Readers++;
        return this;
    }
}
