using System.Globalization;
using System.Runtime.ExceptionServices;
using DEngine.Core.Persistence;
using DEngine.Protocol.Messages;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>Runs an application's query on a state that satisfies the requested consistency.</summary>
/// <remarks>
/// The engine confirms that a file is recent enough. The published state of an open file only advances, so the transaction can begin later, when a thread is
/// ready to run the query. Waiting queries therefore hold neither a connection nor a slot.
/// </remarks>
internal static class QueryRunner
{
    public static async ValueTask<TResult> RunAsync<TQuery, TResult>(
        IReplicated<ReplicatedDatabase> database, TQuery query, Func<TQuery, SqliteConnection, ValueTask<TResult>> run, ReadConsistency? consistency,
        CancellationToken cancellationToken)
    {
        using CallerQueue.Admission admission = database.Local.Files.Callers.Queries(consistency).Enter(CallerQueue.TypedBytes);
        var slot = new QuerySlot(database.Local.Files.QueryLimit);
        QueryConnection? connection = null;
        try
        {
            QueryTimeout? timeout = null;
            while (connection is null)
            {
                QueryObstacle? obstacle = null;
                if (await database.ReadAsync(consistency, FindFile, cancellationToken).ConfigureAwait(false) is { } file)
                {
                    await QueryThreads.Enter();
                    if (!slot.TryTake())
                    {
                        await (timeout ??= new QueryTimeout(cancellationToken)).WaitForSlotAsync(slot).ConfigureAwait(false);
                        await QueryThreads.Enter();
                    }

                    cancellationToken.ThrowIfCancellationRequested();
                    obstacle = TryOpen(file, isForProvider: false, out connection);
                }

                if (obstacle is not null)
                {
                    await (timeout ??= new QueryTimeout(cancellationToken)).WaitForAsync(obstacle, blocks: false).ConfigureAwait(false);
                }
                else if (connection is null)
                {
                    slot.Dispose();
                    consistency = await CreateSchemaAsync(database, consistency, blocks: false, cancellationToken).ConfigureAwait(false);
                }
            }

            return await RunAsync(connection, query, run, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            using (slot) connection?.Dispose();

            // The caller's own code must not occupy a query thread, because nothing would limit their number.
            if (QueryThreads.IsCurrent) await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        }
    }

    /// <summary>
    /// Opens a connection for a caller that runs SQL on its own thread, and disposes of the connection. It takes no slot, because it needs no query thread.
    /// </summary>
    public static async ValueTask<QueryConnection> OpenAsync(
        IReplicated<ReplicatedDatabase> database, ReadConsistency consistency, bool blocks, CancellationToken cancellationToken)
    {
        for (QueryTimeout? timeout = null; ;)
        {
            QueryConnection? connection = null;
            DatabaseFile? file = await database.ReadAsync(consistency, FindFile, blocks, cancellationToken).ConfigureAwait(false);
            if (file is not null && TryOpen(file, isForProvider: true, out connection) is { } obstacle)
            {
                await (timeout ??= new QueryTimeout(cancellationToken)).WaitForAsync(obstacle, blocks).ConfigureAwait(false);
                continue;
            }

            if (connection is not null) return connection;
            consistency = await CreateSchemaAsync(database, consistency, blocks, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Returns the exception that the application should get for a failed statement, or null if that is the original one.</summary>
    public static Exception? Translate(QueryConnection connection, SqliteException failure, CancellationToken cancellationToken)
    {
        if (SqliteErrors.IsCorruption(failure))
        {
            connection.File.Fail(failure);
            return Halted(connection.File);
        }

        if (cancellationToken.IsCancellationRequested) return new OperationCanceledException(cancellationToken);
        if (connection.IsAborted) return Aborted();
        if (failure.SqliteErrorCode > byte.MaxValue)
            return ExceptionDispatchInfo.SetRemoteStackTrace(SqliteErrors.WithPrimaryCode(failure), failure.StackTrace ?? "");

        // A query writes only temporary files, for sorts and recursions.
        return failure.SqliteErrorCode == raw.SQLITE_FULL ? SqliteErrors.QueryOutOfSpace() : null;
    }

    /// <summary>
    /// Handles a node that has no schema. If a linearizable read has shown that it is not just lagging, the cluster is new, and a command creates it.
    /// </summary>
    /// <returns>The consistency of the next attempt.</returns>
    private static async ValueTask<ReadConsistency> CreateSchemaAsync(
        IReplicated<ReplicatedDatabase> database, ReadConsistency? consistency, bool blocks, CancellationToken cancellationToken)
    {
        if (consistency == Consistency.Linearizable) await database.ProposeCheckedAsync(CommandFormat.Migrate, blocks, cancellationToken).ConfigureAwait(false);
        return Consistency.Linearizable;
    }

    private static async ValueTask<TResult> RunAsync<TQuery, TResult>(
        QueryConnection connection, TQuery query, Func<TQuery, SqliteConnection, ValueTask<TResult>> run, CancellationToken cancellationToken)
    {
        using CancellationTokenRegistration interruption = cancellationToken.UnsafeRegister(static open => ((QueryConnection)open!).Interrupt(), connection);
        try
        {
            // EF Core's collation for decimals parses text in the current culture. This culture also flows across the query's awaits, but not to its caller.
            CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;
            TResult result = await run(query, connection).ConfigureAwait(false);
            if (!connection.IsAborted) return result;
        }
        catch (SqliteException failure)
        {
            if (Translate(connection, failure, cancellationToken) is { } translated) throw translated;
            throw;
        }

        throw Aborted();
    }

    /// <returns>Null if the database has no file yet.</returns>
    private static DatabaseFile? FindFile(ReplicatedDatabase local) =>
        local.Files.IsDisposed ? throw new NotReadyException("The database is closed, because the node has stopped.") : local.Files.Existing;

    /// <returns>What to wait for before trying again. It is null if there is a connection, or if the database has no schema yet.</returns>
    public static QueryObstacle? TryOpen(DatabaseFile file, bool isForProvider, out QueryConnection? connection)
    {
        connection = null;
        if (file.Failure is StorageDamagedException && !file.Readers.IsClosed) throw Halted(file);

        var candidate = new QueryConnection(file, isForProvider);
        try
        {
            if (file.Readers.TryAdd(candidate) is { } obstacle) return obstacle;
            bool hasSchema = candidate.Begin();

            // The node can reuse a closed file's directory for a state that it does not serve yet.
            if (file.Readers.IsClosed) return QueryObstacle.Replacement();
            if (hasSchema) connection = candidate;
            return null;
        }
        catch (SqliteException) when (file.Readers.IsClosed)
        {
            // The database has just been replaced, and its files may be gone.
            return QueryObstacle.Replacement();
        }
        catch (SqliteException failure) when (SqliteErrors.IsCorruption(failure) || !File.Exists(file.Directory.DatabasePath))
        {
            file.Fail(failure);
            throw Halted(file);
        }
        catch (SqliteException failure)
        {
            throw SqliteErrors.WithPrimaryCode(failure);
        }
        finally
        {
            if (connection is null) candidate.Dispose();
        }
    }

    public static OverloadedException Aborted() => new(
        "The query was aborted, because it kept SQLite's write-ahead log from being truncated. "
            + "Retry it, split it into shorter queries, or increase MaxWalBytes.");

    private static StateMachineHaltedException Halted(DatabaseFile file) =>
        new($"{file.Failure!.Message} This replica halts, and copies the database from a peer. Query another node in the meantime.");
}
