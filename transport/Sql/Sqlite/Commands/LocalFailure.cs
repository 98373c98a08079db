namespace DEngine.Sqlite;

/// <summary>The details of a <see cref="CommandRejection"/> that only a node that has run the command knows.</summary>
/// <param name="Cause">The exception that was thrown on this node.</param>
/// <param name="Migration">The versions of the migration that threw it, or null if a handler did.</param>
internal sealed record LocalFailure(Exception Cause, (int From, int To)? Migration = null);
