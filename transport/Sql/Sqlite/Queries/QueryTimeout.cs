using System.Diagnostics;

namespace DEngine.Sqlite;

/// <summary>
/// Limits the total time that one query waits for a slot and for the database. Waits for the cluster are not counted, because the node's request timeout
/// limits them.
/// </summary>
internal sealed class QueryTimeout(CancellationToken cancellationToken)
{
    private const int LimitSeconds = 10;

    private TimeSpan _left = TimeSpan.FromSeconds(LimitSeconds);

    /// <exception cref="OverloadedException">No slot became free in time.</exception>
    public async Task WaitForSlotAsync(QuerySlot slot)
    {
        long start = Stopwatch.GetTimestamp();
        if (!await slot.TryTakeAsync(_left, cancellationToken).ConfigureAwait(false))
            throw TimedOut(
                "this node is running as many queries as it allows. The likely cause is a call of QueryAsync inside another query, which keeps its slot while "
                + "it waits. Pass the outer query's connection instead. Otherwise, look for slow queries.");
        Spend(start);
    }

    /// <exception cref="OverloadedException">The obstacle did not end in time.</exception>
    public async Task WaitForAsync(QueryObstacle obstacle, bool blocks)
    {
        long start = Stopwatch.GetTimestamp();
        try
        {
            if (_left == TimeSpan.Zero || (blocks && !obstacle.End.Wait(_left, cancellationToken))) throw TimedOut(obstacle.Cause);
            await obstacle.End.WaitAsync(_left, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw TimedOut(obstacle.Cause);
        }

        Spend(start);
    }

    private static OverloadedException TimedOut(string cause) => new($"The query could not start within {LimitSeconds} seconds, because {cause}");

    private void Spend(long start) => _left = TimeSpan.FromTicks(Math.Max(0, (_left - Stopwatch.GetElapsedTime(start)).Ticks));
}
