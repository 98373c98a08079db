using System.Diagnostics;
using DEngine.Configuration;
using DEngine.Extensions;
using DEngine.Protocol.Messages;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// Gives connections access to one database of this process's node. Thread-safe. See <see cref="DatabaseCalls"/> for the parameter <c>blocks</c>.
/// </summary>
/// <param name="services">Provides the node.</param>
/// <param name="name">The name of the database.</param>
/// <param name="database">The handle that has the fence of a leader service, or null to resolve one at the first use.</param>
internal sealed partial class DatabaseClient(IServiceProvider services, string name, IReplicated<ReplicatedDatabase>? database = null)
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromHours(1), RetryInterval = TimeSpan.FromSeconds(1);

    public string Name => name;

    /// <summary>Gets the data source. There is only one, because a container keeps each disposable service that it has created until its scope ends.</summary>
    public DEngineDataSource Source => field ??= new(this);

    /// <summary>Gets whether the node is a temporary one for tests. This does not start it.</summary>
    public bool IsTemporary => services.GetService<IOptions<DEngineOptions>>()?.Value.Temporary == true;

    /// <summary>Gets the node, and starts it if necessary, because applications usually migrate before they start their host.</summary>
    public EmbeddedEngine Engine => field ??= services.GetService<EmbeddedEngine>()
        ?? throw new InvalidOperationException($"The database \"{name}\" needs a DEngine node in this process. Call AddDEngine on the services.");

    public IReplicated<ReplicatedDatabase> Database
    {
        get
        {
            _ = Engine;
            return database ??= services.GetRequiredKeyedService<IReplicated<EntityFrameworkDatabase>>(name);
        }
    }

    private WaitingCallers Callers => Database.Local.Files.Callers;

    /// <summary>Returns a client for the service that a provider is constructing, with that service's fence. It can outlive the provider's scope.</summary>
    public DatabaseClient For(IServiceProvider provider) =>
        provider == services || provider.GetService<IServiceProviderIsService>()?.IsService(typeof(EmbeddedEngine)) == false ? this
        : new(services, name, provider.GetRequiredKeyedService<IReplicated<EntityFrameworkDatabase>>(name));

    public async ValueTask<QueryConnection> OpenAsync(ReadConsistency consistency, bool blocks, CancellationToken cancellationToken)
    {
        using CallerQueue.Admission admission = Callers.Queries(consistency).Enter(CallerQueue.ConnectionBytes);
        return await QueryRunner.OpenAsync(Database, consistency, blocks, cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc cref="OpenTransaction.BeginAsync"/>
    public async ValueTask<OpenTransaction> BeginAsync(TimeSpan timeout, bool blocks, CancellationToken cancellationToken)
    {
        using CallerQueue.Admission admission = Callers.Writes.Enter(CallerQueue.ConnectionBytes);
        return await OpenTransaction.BeginAsync(Database, timeout, blocks, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Commits a transaction. Any number of commits can wait for the cluster, so they count as waiting writes, but are never rejected.</summary>
    public async ValueTask CommitAsync(OpenTransaction transaction, bool blocks, CancellationToken cancellationToken)
    {
        using CallerQueue.Admission admission = Callers.Writes.EnterAlways(CallerQueue.ConnectionBytes);
        await transaction.CommitAsync(blocks, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Runs the statements on every node, and returns the series of the reply.</summary>
    /// <exception cref="SqliteException">A statement failed, whose step may be in the exception's data, or the command is too large.</exception>
    /// <exception cref="RowCountException">A statement did not affect its row.</exception>
    public async ValueTask<List<object?>[]> SendAsync(StatementList list, bool blocks, CancellationToken cancellationToken, TimeSpan? lockTimeout = null)
    {
        try
        {
            byte[] command = StatementCommandType.Write(list);
            using CallerQueue.Admission admission = Callers.Writes.Enter(CallerQueue.ConnectionBytes + CallerQueue.BytesOf(command));
            return SeriesJson.Read((await Database.ProposeCheckedAsync(command, blocks, cancellationToken, lockTimeout).ConfigureAwait(false)).Span);
        }
        catch (SqlCommandException failure)
        {
            string advice = list.Kind != ListKind.Schema || failure.SqliteErrorCode != raw.SQLITE_AUTH ? ""
                : " If this SQL is from an EF Core migration, correct that migration, even if it is deployed. A database that has applied it is not affected.";
            throw new SqliteException((failure.InnerException ?? failure).Message + advice, failure.SqliteErrorCode, failure.SqliteExtendedErrorCode)
            {
                Data = { [StatementCommandType.StepKey] = failure.InnerException?.Data[StatementCommandType.StepKey] },
            };
        }
        catch (InvalidRequestException failure) when (failure.Code == ErrorCodes.TooLarge)
        {
            string advice = list.Kind == ListKind.Schema ? "Split the migration into several, or insert its rows with SaveChanges."
                : "Save fewer rows at a time, for example 1,000 with Chunk. Split a large value over several rows, and save each separately.";
            throw new SqliteException($"Nothing was saved, because the changes are too large for one command. {advice} {failure.Message}", raw.SQLITE_TOOBIG);
        }
        catch (ApplyFailedException failure) when (failure.ExceptionType == nameof(NotSupportedException))
        {
            throw new SqliteException(
                "Nothing was saved, because the values that the database generated exceed 32 KiB. Save fewer rows at a time, for example 200 with Chunk. "
                + "Consecutive integer keys and repeated values take no space.", raw.SQLITE_TOOBIG);
        }
    }

    /// <summary>Waits for the lock that lets only one program at a time run an EF Core seeder.</summary>
    public ValueTask<KeyLock> LockSeedingAsync(CancellationToken cancellationToken) => Engine.Client.LockAsync($"dengine/ef-core/{name}", cancellationToken);

    /// <summary>
    /// Retries a request while the cluster cannot serve it. An application that gave up at startup would stop its node, which the cluster may need to form,
    /// to copy the database, or to accept an operator's repair.
    /// </summary>
    public async ValueTask<T> RetryAsync<T>(Func<ValueTask<T>> request, bool retriesWhileHalted, bool blocks, CancellationToken cancellationToken)
    {
        for (long start = Stopwatch.GetTimestamp(); ;)
        {
            try
            {
                return await request().WaitIf(blocks).ConfigureAwait(false);
            }
            catch (DEngineException failure) when (IsTransient(failure) || (retriesWhileHalted && failure is StateMachineHaltedException))
            {
                if (Engine.Completion.IsCompleted || Stopwatch.GetElapsedTime(start) > MaxWait) throw;
                if (services.GetService<ILoggerFactory>() is { } loggers)
                    LogWaiting(loggers.CreateLogger("DEngine.EntityFrameworkCore"), name, failure.Message);
            }

            if (blocks) Thread.Sleep(RetryInterval);
            else await Task.Delay(RetryInterval, cancellationToken).ConfigureAwait(false);
        }
    }

    private static bool IsTransient(DEngineException failure) =>
        failure is NoLeaderException or NotReadyException or OverloadedException or UnknownOutcomeException or KeyLockLostException;

    [LoggerMessage(1410, LogLevel.Warning, "The migration of the database \"{Name}\" is waiting for the cluster. {Problem}")]
    private static partial void LogWaiting(ILogger logger, string name, string problem);
}
