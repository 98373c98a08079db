namespace DEngine.Sqlite;

/// <summary>The only command of an <see cref="EntityFrameworkDatabase"/>: statements that run in order, and atomically.</summary>
/// <param name="Kind">Determines the name of the command in the log.</param>
/// <param name="Statements">The distinct statements.</param>
/// <param name="Steps">The executions of those statements.</param>
internal sealed record StatementList(ListKind Kind, IReadOnlyList<SqlStatement> Statements, IReadOnlyList<StatementStep> Steps) : ICommand<List<object?>[]>
{
    /// <summary>Gets the number of series in the reply. A series holds the values that the steps have returned for one column, in order.</summary>
    public int SeriesCount => Statements.Count == 0 ? 0 : Statements.Max(static statement => statement.Series is [] ? 0 : statement.Series.Max() + 1);
}

internal enum ListKind
{
    Write,

    /// <summary>All statements delete or read rows, so the command is accepted when disk space is low.</summary>
    Delete,

    /// <summary>The command runs under the rules of a migration.</summary>
    Schema,
}

/// <summary>What the state machine does with a statement. The names are stored in the log.</summary>
internal enum StatementAction
{
    /// <summary>Runs it, and ignores its result.</summary>
    Run,

    /// <summary>Adds the number of changed rows to a total, which is the only value of its series.</summary>
    Count,

    /// <summary>Rolls the command back unless it returns the number 1, as EF Core's statements do if they have affected their row.</summary>
    Check,

    /// <summary>Adds each value of its first row to a series. Rolls the command back if there is no row.</summary>
    Return,

    /// <summary>If it returns a row, adds a 1 to its series, and skips the remaining steps.</summary>
    Stop,

    /// <summary>Enables foreign keys in a schema command. It has no SQL.</summary>
    ForeignKeysOn,

    /// <summary>Disables foreign keys in a schema command. It has no SQL.</summary>
    ForeignKeysOff,
}

/// <param name="Action">What to do with the result.</param>
/// <param name="Sql">The SQL, whose parameters are ?1, ?2 and so on.</param>
/// <param name="Series">The series of the reply that receives each value of the result.</param>
internal sealed record SqlStatement(StatementAction Action, string Sql, int[] Series);

/// <param name="Statement">The position of the statement in its list.</param>
/// <param name="Values">Each is null, a long, a double, a string, a byte array or a <see cref="ReturnedValue"/>.</param>
internal readonly record struct StatementStep(int Statement, object?[] Values);

/// <summary>Stands for a value that an earlier step of the command has returned, such as a generated key.</summary>
internal sealed record ReturnedValue(int Step, int Column);
