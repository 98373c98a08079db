using DEngine.Protocol.Messages;
using DEngine.Sqlite;
using Microsoft.Data.Sqlite;

namespace DEngine;

/// <summary>
/// Provides extension methods that send commands to a <see cref="ReplicatedDatabase"/> and query it, through any node. They are thread-safe, and also throw
/// the same exceptions as <see cref="IKeyValueClient"/>.
/// </summary>
public static class ReplicatedDatabaseExtensions
{
    /// <summary>
    /// Sends a command, which runs on every node, and returns its reply. The command is retried across leader changes, and is applied only once.
    /// </summary>
    /// <param name="database">The replicated database.</param>
    /// <param name="command">
    /// The command. Its JSON must not exceed <c>raft.limits.max_value_bytes</c>. A member with <c>[JsonIgnore]</c> is not sent, and one of type
    /// <c>object</c> arrives as a <c>JsonElement</c>. A command that would lose any other value as JSON is invalid.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait for the reply. The command may still be applied.</param>
    /// <exception cref="SqlCommandException">A statement failed, for example on a constraint. The command was rolled back.</exception>
    /// <exception cref="ApplyFailedException">The handler threw an exception. The command was rolled back.</exception>
    /// <exception cref="InvalidRequestException">The command is not registered, is invalid, or requires a newer version. It had no effect.</exception>
    /// <exception cref="UnknownOutcomeException">The command may have been applied, or may still be.</exception>
    public static async ValueTask<TReply> SendAsync<TReply>(
        this IReplicated<ReplicatedDatabase> database, ICommand<TReply> command, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(database);
        ArgumentNullException.ThrowIfNull(command);
        CommandTable commands = database.Local.Commands;
        byte[] bytes = commands.Write(command);
        using CallerQueue.Admission admission = database.Local.Files.Callers.Writes.Enter(CallerQueue.TypedBytes + CallerQueue.BytesOf(bytes));
        ReadOnlyMemory<byte> result = await database.ProposeCheckedAsync(bytes, blocks: false, cancellationToken).ConfigureAwait(false);
        return commands.ReadReply<TReply>(result.Span);
    }

    /// <summary>Runs a query on a read-only connection to this node's copy of the database. All statements of the query see the same state.</summary>
    /// <remarks>
    /// <para>
    /// A query cannot attach a database, create temporary tables, begin a transaction, or call <c>last_insert_rowid()</c>, <c>changes()</c> or
    /// <c>total_changes()</c>. It can use only <c>integrity_check</c>, <c>quick_check</c>, <c>foreign_key_check</c> and the pragmas that describe the schema.
    /// Like a handler, it runs under the invariant culture.
    /// </para>
    /// <para>
    /// A query can register functions and collations. Queries reuse connections, but the functions, collations and open readers of one query end with it. A
    /// query that replaces a built-in function or collation, or loads an extension, makes the node open a new connection. If you change a setting through the
    /// connection's raw <c>Handle</c>, restore it. Do not register one function name with a fixed number of arguments in one query, and with a variable
    /// number in another.
    /// </para>
    /// </remarks>
    /// <param name="database">The replicated database.</param>
    /// <param name="query">Runs SQL, for example with Dapper or EF Core. It must read all its results, because the connection is closed when it ends.</param>
    /// <param name="consistency">The read consistency, or null for the node's configured default.</param>
    /// <param name="cancellationToken">Cancels the wait, and interrupts the SQL.</param>
    /// <exception cref="ArgumentException">The query returns a <see cref="ValueTask"/> or a nested task instead of awaiting it.</exception>
    /// <exception cref="SqliteException">A statement failed, or tried to write.</exception>
    /// <exception cref="OverloadedException">Too many queries are waiting, or this one kept SQLite's write-ahead log from being truncated.</exception>
    /// <exception cref="StateMachineHaltedException">The replica on this node has halted, or the query found its database corrupted.</exception>
    public static ValueTask<TResult> QueryAsync<TResult>(
        this IReplicated<ReplicatedDatabase> database, Func<SqliteConnection, TResult> query, ReadConsistency? consistency = null,
        CancellationToken cancellationToken = default)
    {
        VerifyQuery<TResult>(database, query);
        return QueryRunner.RunAsync(database, query, static (run, connection) => new ValueTask<TResult>(run(connection)), consistency, cancellationToken);
    }

    /// <inheritdoc cref="QueryAsync{TResult}(IReplicated{ReplicatedDatabase}, Func{SqliteConnection, TResult}, ReadConsistency?, CancellationToken)"/>
    public static ValueTask<TResult> QueryAsync<TResult>(
        this IReplicated<ReplicatedDatabase> database, Func<SqliteConnection, Task<TResult>> query, ReadConsistency? consistency = null,
        CancellationToken cancellationToken = default)
    {
        VerifyQuery<TResult>(database, query);
        return QueryRunner.RunAsync(database, query, static (run, connection) => new ValueTask<TResult>(run(connection)), consistency, cancellationToken);
    }

    /// <inheritdoc cref="QueryAsync{TResult}(IReplicated{ReplicatedDatabase}, Func{SqliteConnection, TResult}, ReadConsistency?, CancellationToken)"/>
    public static async ValueTask QueryAsync(
        this IReplicated<ReplicatedDatabase> database, Func<SqliteConnection, Task> query, ReadConsistency? consistency = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(query);
        await database.QueryAsync<bool>(RunAsync, consistency, cancellationToken).ConfigureAwait(false);

        async Task<bool> RunAsync(SqliteConnection connection)
        {
            await query(connection).ConfigureAwait(false);
            return true;
        }
    }

    /// <summary>
    /// Runs the migrations that the schema still lacks, up to the version that the cluster uses. Raising the version already runs them, so call this method
    /// afterward to confirm that they have succeeded, or to retry a migration that was rolled back.
    /// </summary>
    /// <remarks>
    /// This method waits for up to an hour instead of <see cref="EngineServices.RequestTimeout"/>. That timeout still applies
    /// while a majority of the voters is unreachable.
    /// </remarks>
    /// <param name="database">The replicated database.</param>
    /// <param name="cancellationToken">Cancels the wait. The migrations may still run.</param>
    /// <returns>The version of the schema, which is still the old one if the version has not been raised.</returns>
    /// <exception cref="SqlCommandException">A statement failed. The schema is unchanged.</exception>
    /// <exception cref="ApplyFailedException">A migration threw an exception. The schema is unchanged.</exception>
    /// <exception cref="UnknownOutcomeException">The migrations may have run, or may still run. It is safe to call this method again.</exception>
    public static async ValueTask<int> MigrateAsync(this IReplicated<ReplicatedDatabase> database, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(database);
        return Reply.ReadVersion((await database.ProposeCheckedAsync(CommandFormat.Migrate, blocks: false, cancellationToken).ConfigureAwait(false)).Span);
    }

    /// <summary>
    /// Writes a consistent copy of the database to an ordinary SQLite file on this node's machine, while the cluster keeps running. The file appears only when
    /// it is complete, and only its owner can read it. See docs/guides/sqlite-import.md.
    /// </summary>
    /// <param name="database">The replicated database.</param>
    /// <param name="path">The path of the new file. Its directory must exist, and needs twice the size of the database free.</param>
    /// <param name="consistency">How up to date the copy must be. By default, it contains every command that completed before this call.</param>
    /// <param name="cancellationToken">Cancels the export, which then leaves nothing behind.</param>
    /// <exception cref="IOException">The file already exists, or cannot be written.</exception>
    /// <exception cref="StateMachineHaltedException">The replica on this node has halted.</exception>
    public static Task ExportAsync(
        this IReplicated<ReplicatedDatabase> database, string path, ReadConsistency consistency = ReadConsistency.Linearizable,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(database);
        ArgumentException.ThrowIfNullOrEmpty(path);
        return DatabaseExport.RunAsync(database, Path.GetFullPath(path), consistency, cancellationToken);
    }

    private static void VerifyQuery<TResult>(IReplicated<ReplicatedDatabase> database, Delegate query)
    {
        ArgumentNullException.ThrowIfNull(database);
        ArgumentNullException.ThrowIfNull(query);
        if (IsTask(typeof(TResult)))
            throw new ArgumentException(
                "The query's result is a task, which would outlive the connection. Await it inside the query: async db => await ...", nameof(query));
    }

    private static bool IsTask(Type type) =>
        type.IsAssignableTo(typeof(Task)) || type == typeof(ValueTask) || (type.IsGenericType && type.GetGenericTypeDefinition() == typeof(ValueTask<>));
}
