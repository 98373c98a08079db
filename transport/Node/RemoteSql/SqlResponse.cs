namespace DEngine.RemoteSql;

/// <summary>What follows the rows of a response.</summary>
internal enum SqlRemainder : byte
{
    Nothing,

    /// <summary>The current result may have more rows.</summary>
    Rows,

    /// <summary>The current result has ended, and the command may have another.</summary>
    Results,
}

/// <param name="Name">The name of the column in the result.</param>
/// <param name="DeclaredType">The type in the table's definition, or null for an expression.</param>
internal sealed record ResultColumn(string Name, string? DeclaredType);

/// <summary>A node's response to a <see cref="SqlRequest"/>.</summary>
internal sealed record SqlResponse
{
    /// <summary>Gets the columns of the result that the rows belong to. It is empty if there is no such result.</summary>
    public ResultColumn[] Columns { get; init; } = [];

    /// <summary>Gets the rows. Each value is null, a long, a double, a string or a byte array.</summary>
    public List<object?[]> Rows { get; init; } = [];

    public SqlRemainder Remainder { get; init; }

    /// <summary>Gets whether the node keeps the cursor until the client closes it.</summary>
    public bool KeepsCursor { get; init; }

    /// <summary>Gets the number of changed rows, or -1 if there were only queries.</summary>
    public int RecordsAffected { get; init; } = -1;

    /// <summary>Gets the reply to a proposed command, or a part of an export.</summary>
    public byte[] Reply { get; init; } = [];

    /// <summary>Gets the error that occurred after the rows, or null if there was none.</summary>
    public SqlFailure? Failure { get; init; }

    /// <summary>Gets whether the node is closing the connection. It has not run the client's current request, and rolls back its transaction.</summary>
    public bool IsClosing { get; init; }

    /// <summary>Gets the state of the connection after the request, or null if the request has not reached the database.</summary>
    public SqlConnectionState? State { get; init; }
}

/// <param name="IsInTransaction">Whether a transaction is open.</param>
/// <param name="LastRowid">The value of last_insert_rowid().</param>
/// <param name="Changes">The value of changes().</param>
internal readonly record struct SqlConnectionState(bool IsInTransaction, long LastRowid, long Changes);
