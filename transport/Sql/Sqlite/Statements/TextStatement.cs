namespace DEngine.Sqlite;

/// <summary>One statement of a command's text, as <see cref="TextParser"/> has classified it.</summary>
internal sealed record TextStatement(StatementRole Role, string Sql)
{
    /// <summary>Gets the name of the savepoint or the pragma.</summary>
    public string Name { get; init; } = "";

    /// <summary>Gets the value that a pragma sets, or null if it only reads the setting.</summary>
    public string? Argument { get; init; }

    /// <summary>Gets whether it is an INSERT, an UPDATE or a DELETE.</summary>
    public bool ChangesRows { get; init; }

    public bool HasReturningClause { get; init; }

    /// <summary>Gets whether only the rules for a migration allow it.</summary>
    public bool ChangesSchema { get; init; }

    /// <summary>Gets whether it is a write that calls last_insert_rowid() or changes().</summary>
    public bool ReadsCounters { get; init; }

    public bool IsQuery => Role is StatementRole.Query or StatementRole.Inspection;

    public bool ControlsTransaction =>
        Role is StatementRole.Begin or StatementRole.Commit or StatementRole.Rollback or StatementRole.Savepoint or StatementRole.Release
            or StatementRole.RollbackTo;

    /// <summary>Removes BEGIN and COMMIT from statements that will run atomically anyway.</summary>
    /// <returns>Null unless each BEGIN has its COMMIT, and no other statement controls a transaction.</returns>
    public static List<TextStatement>? WithoutTransactions(List<TextStatement> statements)
    {
        bool isOpen = false;
        foreach (TextStatement statement in statements)
        {
            if (!statement.ControlsTransaction) continue;
            if (statement.Role != (isOpen ? StatementRole.Commit : StatementRole.Begin)) return null;
            isOpen = !isOpen;
        }

        return isOpen ? null : statements.FindAll(static statement => !statement.ControlsTransaction);
    }
}
