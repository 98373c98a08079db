using System.Diagnostics;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>Runs the statements of one command in a transaction of their own, and commits it.</summary>
internal static class ImplicitTransaction
{
    /// <summary>Tries again if the node has lost the lock, because nothing was written, and the caller has not seen that attempt's results.</summary>
    /// <param name="session">The caller's session.</param>
    /// <param name="lockTimeout">How long all attempts together may wait for the write lock.</param>
    /// <param name="attempt">Runs the statements. It must not depend on what an earlier call has left behind.</param>
    /// <param name="blocks">Whether the caller is synchronous.</param>
    /// <param name="cancellationToken">Cancels the waits.</param>
    public static async Task<T> RunAsync<T>(
        LocalSession session, TimeSpan lockTimeout, Func<OpenTransaction, T> attempt, bool blocks, CancellationToken cancellationToken)
    {
        session.EndSharing();
        long start = Stopwatch.GetTimestamp();
        for (TimeSpan left = lockTimeout; ;)
        {
            OpenTransaction writer = await session.Client.BeginAsync(left, blocks, cancellationToken).ConfigureAwait(false);
            try
            {
                T result = attempt(writer);
                await session.Client.CommitAsync(writer, blocks, cancellationToken).ConfigureAwait(false);
                return result;
            }
            catch (SqliteException failure) when (failure.SqliteErrorCode == raw.SQLITE_BUSY)
            {
                if (lockTimeout != Timeout.InfiniteTimeSpan && (left = lockTimeout - Stopwatch.GetElapsedTime(start)) <= TimeSpan.Zero) throw;
            }
            finally
            {
                writer.RollBack();
            }
        }
    }
}
