using DEngine.Core.StateMachine.Durable;
using DEngine.Extensions;
using DEngine.Protocol.Messages;
using DEngine.StateMachines;
using DEngine.Threads;

namespace DEngine.Sqlite;

/// <summary>
/// Sends commands and confirms reads. With <c>blocks</c>, a method waits on the caller's thread and returns a completed task, so that synchronous callers
/// make progress even if they occupy the whole thread pool. Only a migration needs a thread of the pool.
/// </summary>
internal static class DatabaseCalls
{
    /// <summary>Sends a command, and returns its result as JSON. If the command was rolled back, it throws the cause.</summary>
    /// <exception cref="Microsoft.Data.Sqlite.SqliteException">Transactions have kept the write lock for longer than the timeout.</exception>
    public static async ValueTask<ReadOnlyMemory<byte>> ProposeCheckedAsync(
        this IReplicated<ReplicatedDatabase> database, byte[] command, bool blocks, CancellationToken cancellationToken, TimeSpan? lockTimeout = null)
    {
        DatabaseLock writeLock = database.Local.Files.Lock;
        TimeSpan deadline = writeLock.DeadlineAfter(lockTimeout ?? DatabaseLock.DefaultTimeout);
        CommandRejection? rejection = null;
        do
        {
            LockWaiter? waiter = rejection is null && writeLock.View.Lock.AdmitsWrites ? null
                : new LockWaiter(isTransaction: false, (IWriteLockSender)database) { Deadline = deadline, BlockedBy = rejection?.Index ?? 0 };
            if (waiter is not null) await writeLock.EnterAsync(waiter, blocks, cancellationToken).ConfigureAwait(false);
            try
            {
                ReadOnlyMemory<byte> reply = await Call.Of(database.ProposeBytesAsync(command, cancellationToken).WaitIf(blocks)).ContinueDirectly();
                if ((rejection = Reply.ReadRejection(reply.Span)) is null) return Reply.ResultOf(reply);
            }
            finally
            {
                if (waiter is not null) writeLock.Leave(waiter);
            }
        }
        while (rejection.Kind == RejectionKind.Busy);

        if (rejection.Kind == RejectionKind.RowCount) throw rejection.ToException(local: null);

        RecentFailures failures = database.Local.Runner.Failures;
        LocalFailure? local = failures.Find(rejection.Index);
        try
        {
            // A follower can receive the reply before it has run the command itself.
            local ??= await database.ReadAsync(Consistency.Linearizable, _ => failures.Find(rejection.Index), blocks, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception error) when (error is DEngineException or OperationCanceledException)
        {
            // The outcome is known, and only its details are missing.
        }

        // A migration is safe to repeat, and its own check of the FTS5 indexes fails with the same code.
        if (rejection.MayBeLocal && local?.Migration is null && !DatabaseCommand.IsMigration(command))
        {
            throw new UnknownOutcomeException(
                "The command failed on the leader, because an FTS5 or R*Tree index is outdated or corrupted. If only that node's copy is corrupted, the other "
                + "nodes have applied the command, so check its result. If the error persists, run FTS5's 'rebuild' command.", local?.Cause);
        }

        throw rejection.ToException(local, isMigration: command == CommandFormat.Migrate);
    }

    public static ValueTask<TResult> ReadAsync<TResult>(
        this IReplicated<ReplicatedDatabase> database, ReadConsistency? consistency, Func<ReplicatedDatabase, TResult> query, bool blocks,
        CancellationToken cancellationToken) =>
        blocks ? new(((IBlockingReads<ReplicatedDatabase>)database).Read(consistency, query)) : database.ReadAsync(consistency, query, cancellationToken);
}
