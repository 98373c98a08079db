namespace DEngine.Sqlite;

/// <summary>A state of the database in which no query can start.</summary>
/// <param name="End">Completes when the query should try again.</param>
/// <param name="Cause">Explains the state and what to do about it, for the error of a query that has timed out.</param>
internal sealed record QueryObstacle(Task End, string Cause)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(10);

    public static QueryObstacle Truncation(Task end) => new(
        end, "queries are paused while SQLite's write-ahead log is copied into the database. The disk is probably slow. Retry, or query another node.");

    public static QueryObstacle Replacement() => new(
        Task.Delay(RetryInterval), "this node is reopening its database, or replacing it with a peer's copy. Retry, or query another node.");
}
