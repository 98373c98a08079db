namespace DEngine.Sqlite;

/// <summary>A call of a function in the schema.</summary>
/// <param name="Name">The name of the function, in lowercase.</param>
/// <param name="Arguments">The tokens of each argument.</param>
/// <param name="IsRepeatable">Whether the call is in an index, a generated column or a check, and so must give the same result at any later time.</param>
internal sealed record FunctionCall(string Name, List<SqlToken[]> Arguments, bool IsRepeatable)
{
    /// <summary>Gets the arguments that are time values, if this calls a date function.</summary>
    public IEnumerable<SqlToken[]> Times => Arguments.Where((_, position) => DateFunctions.RoleOf(Name, position) == DateArgument.Time);

    /// <summary>Gets the arguments that are modifiers, if this calls a date function.</summary>
    public IEnumerable<SqlToken[]> Modifiers => Arguments.Where((_, position) => DateFunctions.RoleOf(Name, position) == DateArgument.Modifier);
}
