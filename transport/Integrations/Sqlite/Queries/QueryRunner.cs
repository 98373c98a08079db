using System.Globalization;
using System.Runtime.ExceptionServices;
using DEngine.Core.Persistence;
using DEngine.Protocol.Messages;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>Runs an application's query on a state that satisfies the requested consistency.</summary>
internal static class QueryRunner
{
    public static async ValueTask<TResult> RunAsync<TResult>(
        IReplicated<ReplicatedDatabase> database, Func<SqliteConnection, Task<TResult>> query, ReadConsistency? consistency,
        CancellationToken cancellationToken)
    {
        using var slot = new QuerySlot(database.Local.Files.QueryLimit);
        using QueryConnection connection = await OpenAsync(database, slot, consistency, cancellationToken).ConfigureAwait(false);
        return await RunAsync(connection, query, cancellationToken).ConfigureAwait(false);
    }

    private static async Task<TResult> RunAsync<TResult>(
        QueryConnection connection, Func<SqliteConnection, Task<TResult>> query, CancellationToken cancellationToken)
    {
        using CancellationTokenRegistration interruption = cancellationToken.Register(connection.Interrupt);
        try
        {
            // SQLite blocks its thread even in asynchronous methods, and the node needs the thread pool.
            TResult result = await Task.Factory.StartNew(Run, cancellationToken, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                .Unwrap().ConfigureAwait(false);
            if (!connection.IsAborted) return result;
        }
        catch (SqliteException failure) when (SqliteErrors.IsCorruption(failure))
        {
            connection.File.Fail(failure);
            throw Halted(connection.File);
        }
        catch (SqliteException) when (cancellationToken.IsCancellationRequested || connection.IsAborted)
        {
            cancellationToken.ThrowIfCancellationRequested();
        }
        catch (SqliteException failure) when (failure.SqliteErrorCode > byte.MaxValue)
        {
            throw ExceptionDispatchInfo.SetRemoteStackTrace(SqliteErrors.WithPrimaryCode(failure), failure.StackTrace ?? "");
        }
        catch (SqliteException failure) when (failure.SqliteErrorCode == raw.SQLITE_FULL)
        {
            // A query writes only temporary files, for sorts and recursions. SQLite's message would blame the database's disk.
            throw new SqliteException(SqliteErrors.TemporaryDirectoryFull(failure).Message, raw.SQLITE_FULL);
        }

        throw new OverloadedException(
            "The query was aborted, because it kept SQLite's write-ahead log from being truncated. "
                + "Retry it, split it into shorter queries, or increase MaxWalBytes.");

        Task<TResult> Run()
        {
            // EF Core's collation for decimals parses text in the current culture. This culture also flows across the query's awaits, but not to its caller.
            CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;
            return query(connection);
        }
    }

    private static async Task<QueryConnection> OpenAsync(
        IReplicated<ReplicatedDatabase> database, QuerySlot slot, ReadConsistency? consistency, CancellationToken cancellationToken)
    {
        var timeout = new QueryTimeout(cancellationToken);
        while (true)
        {
            QueryConnection? connection = null;
            try
            {
                // The engine calls the delegate again if the replica has halted in the meantime.
                QueryObstacle? obstacle = await database.ReadAsync(
                    consistency,
                    local =>
                    {
                        connection?.Dispose();

                        // The slot is taken only now, so that queries that wait for a leader do not block eventual ones.
                        return slot.TryTake() ? TryOpen(local.Files, out connection) : null;
                    },
                    cancellationToken).ConfigureAwait(false);
                if (connection is not null) return connection;
                if (!slot.IsTaken)
                {
                    await timeout.WaitForSlotAsync(slot).ConfigureAwait(false);
                    continue;
                }

                if (obstacle is not null)
                {
                    await timeout.WaitForAsync(obstacle).ConfigureAwait(false);
                    continue;
                }

                // This node has no schema. If a linearizable read shows that it is not just lagging, the cluster is new, and a first command creates it.
                if (consistency == Consistency.Linearizable) await database.MigrateAsync(cancellationToken).ConfigureAwait(false);
                consistency = Consistency.Linearizable;
            }
            catch
            {
                connection?.Dispose();
                throw;
            }
        }
    }

    /// <returns>What to wait for before trying again. It is null if there is a connection, or if the database has no schema yet.</returns>
    private static QueryObstacle? TryOpen(FileSlot files, out QueryConnection? connection)
    {
        connection = null;
        if (files.IsDisposed) throw new NotReadyException("The database is closed, because the node has stopped.");
        if (files.Existing is not { } file) return null;
        if (file.Failure is StorageDamagedException && !file.Readers.IsClosed) throw Halted(file);

        var candidate = new QueryConnection(file);
        try
        {
            if (file.Readers.TryAdd(candidate) is { } obstacle) return obstacle;
            if (candidate.Begin() > 0) connection = candidate;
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
        finally
        {
            if (connection is null) candidate.Dispose();
        }
    }

    private static StateMachineHaltedException Halted(DatabaseFile file) =>
        new($"{file.Failure!.Message} This replica halts, and copies the database from a peer. Query another node in the meantime.");
}
