namespace DEngine.Sqlite;

/// <summary>Determines where a connection runs a statement.</summary>
internal enum StatementRole
{
    /// <summary>Reads rows. Text that is not SQL has this role too, so that the local replica reports the syntax error.</summary>
    Query,

    /// <summary>EXPLAIN, or a pragma that describes the database. It is a query that a log entry cannot contain.</summary>
    Inspection,

    /// <summary>Changes rows or the schema.</summary>
    Write,

    /// <summary>One of the <see cref="IgnoredPragmas"/>.</summary>
    IgnoredPragma,
    ForeignKeysOn,
    ForeignKeysOff,
    Begin,
    Commit,
    Rollback,
    Savepoint,
    Release,
    RollbackTo,
}
