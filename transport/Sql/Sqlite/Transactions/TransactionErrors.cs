using System.Globalization;
using DEngine.Core.StateMachine.Locks;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>The errors of transactions and of waits for the write lock. SQLITE_BUSY always means that nothing was written, and that a retry is safe.</summary>
internal static class TransactionErrors
{
    private const string SafeToRetry = "Nothing was written, and it is safe to retry.";

    /// <summary>Returns the error for a user that has ended without committing.</summary>
    public static Exception Of(LockWaiter user, LockOptions options) => user.Outcome switch
    {
        LockOutcome.Unknown => new UnknownOutcomeException(
            "The transaction may have been committed, or may still be. The node has lost contact with the cluster or has stopped, or its replica has halted or "
            + "was replaced by a snapshot. Check the data before you retry the transaction."),
        LockOutcome.TimedOut => Busy($"The wait for the write lock has timed out. {user.Obstacle} {SafeToRetry}"),
        LockOutcome.Idle => Busy(
            $"The transaction was rolled back, because it ran no statement for {Seconds(options.IdleLimit)} s while another write waited. It began "
            + $"{((PendingTransaction)user).Origin}. Commit or dispose of every transaction, and do not write through a second context or connection while one "
            + "is open."),
        LockOutcome.LostLock => LostLock(),
        LockOutcome.Rejected when user.Cause is UnknownOutcomeException =>
            new NoLeaderException($"The cluster has not responded to a request for the write lock. {SafeToRetry}"),
        LockOutcome.Rejected => user.Cause!,
        LockOutcome.Stopped => new NotReadyException("The database is closed, because the node has stopped."),
        _ => new InvalidOperationException("The transaction has completed, and can no longer be used."),
    };

    public static SqliteException LostLock() => Busy(
        "The transaction was rolled back, because this node has lost the write lock, or an earlier transaction whose changes it could read has failed. The "
        + $"node may have been paused or cut off. {SafeToRetry}");

    public static SqliteException NotRepeatable() =>
        Busy($"The transaction was rolled back, because a write had another result when it ran again. {SafeToRetry}");

    public static InvalidRequestException NeedsUpgrade() => new(
        "Transactions, remote writes, and writes that return rows require feature level 0.9 (the cluster's data format version). Update every node, "
        + "then run `dengine upgrade` (UpgradeAsync).", ErrorCodes.UpgradeRequired);

    public static SqliteException TooLarge(int commandBytesMax) => new(
        $"The statement failed, because the writes of its transaction would exceed {commandBytesMax} bytes (raft.limits.max_value_bytes). Split the work into "
        + "several transactions or saves.", raw.SQLITE_TOOBIG);

    public static SqliteException TooSlow(TimeSpan limit) => new(
        $"The statement was stopped, because the writes of its transaction took more than {Seconds(limit)} s, which is a third of the database's "
        + "CommandTimeout. Split the work into several transactions.", raw.SQLITE_ABORT);

    public static SqliteException Canceled() => new(
        "SQLite Error 9: 'interrupted'. The transaction was rolled back, because an operator or the database's CommandTimeout has canceled its commit. "
        + "Nothing was written.", raw.SQLITE_INTERRUPT);

    public static SqliteException OutOfSpace() => new(
        "SQLite Error 13: 'database or disk is full'. The transaction was rolled back, because its changes would fill this node's disk. Free some space, or "
        + "split the work into several transactions.", raw.SQLITE_FULL);

    public static string Seconds(TimeSpan time) => time.TotalSeconds.ToString("0.#", CultureInfo.InvariantCulture);

    private static SqliteException Busy(string details) => new($"SQLite Error 5: 'database is locked'. {details}", raw.SQLITE_BUSY);
}
