using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>What a <see cref="ReplicatedDatabase"/> can set in its constructor. The limits concern only this node, so nodes may differ in them.</summary>
internal sealed class DatabaseSettings
{
    public long MaxWalBytes { get; set; } = 256 << 20;

    public TimeSpan CommandTimeout { get; set; } = Timeout.InfiniteTimeSpan;

    public TimeSpan MigrationTimeout { get; set; } = Timeout.InfiniteTimeSpan;

    /// <inheritdoc cref="Core.StateMachine.Replicas.IThreadedStateMachine.IsInterrupted"/>
    public Func<bool>? IsInterrupted { get; set; }

    /// <summary>Gets or sets where a database that has no node keeps its files, or null for the system's temporary directory.</summary>
    public string? ScratchDirectory { get; set; }

    /// <summary>Gets the log that receives the times of statements.</summary>
    public StatementLog Statements { get; } = new();

    /// <summary>Gets or sets the identity of the SQLite library. Only a test sets it, because a process can load only one.</summary>
    public string Library { get; set; } = SqliteLibrary.Identity;

    /// <summary>
    /// Gets or sets what registers further SQL functions for commands. Its second argument returns whether the running statement is a query in a transaction.
    /// The schema cannot use the functions, because a restore does not have them.
    /// </summary>
    public Action<SqliteConnection, Func<bool>>? AddFunctions { get; set; }

    /// <summary>Returns the time limit that the application has set, or null if it has set none.</summary>
    public TimeSpan? TimeLimitOf(bool isMigration) => (isMigration ? MigrationTimeout : CommandTimeout) is { Ticks: > 0 } limit ? limit : null;
}
