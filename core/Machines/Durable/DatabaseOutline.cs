namespace DEngine.Core.StateMachine.Durable;

/// <summary>The schema of a replicated database, as the web UI shows it. It contains no rows of the application.</summary>
/// <param name="Tables">The tables and views, ordered by name.</param>
/// <param name="Migrations">The IDs of the migrations that EF Core has applied, oldest first.</param>
internal sealed record DatabaseOutline(IReadOnlyList<TableOutline> Tables, IReadOnlyList<string> Migrations);

/// <summary>A table or a view of a replicated database.</summary>
/// <param name="Name">The name.</param>
/// <param name="Type">SQLite's word for the type: "table", "view" or "virtual".</param>
/// <param name="Columns">The names of the columns of an ordinary table. The list is empty for the other types.</param>
internal sealed record TableOutline(string Name, string Type, IReadOnlyList<string> Columns)
{
    /// <summary>Gets the number of rows and the total length of their values as of a recent scan, or null if no scan has measured the table.</summary>
    public (long Rows, long Bytes)? Size { get; init; }
}
