namespace DEngine.Sqlite;

/// <summary>What SQLite remembers about a connection's writes. An application's connection has no SQLite connection of its own that could do that.</summary>
internal sealed class ConnectionCounters
{
    /// <summary>Gets or sets the value of last_insert_rowid().</summary>
    public long LastRowid { get; set; }

    /// <summary>Gets or sets the value of changes().</summary>
    public long Changes { get; set; }
}
