using System.Diagnostics;

namespace DEngine.Bench.Sqlite;

/// <summary>What a <see cref="Bystander"/> has seen since its previous report.</summary>
/// <param name="Puts">The number of puts that have ended.</param>
/// <param name="FailedPuts">The number of those that have failed.</param>
/// <param name="SlowestPut">The longest time that one of them took.</param>
/// <param name="HasLostLock">Whether the lock was lost.</param>
/// <param name="Term">The node's current Raft term.</param>
internal sealed record BystanderReport(int Puts, int FailedPuts, TimeSpan SlowestPut, bool HasLostLock, long Term);

/// <summary>A part of an application that never uses the database. It holds a lock, and keeps putting a key. Use it from one thread at a time.</summary>
internal sealed class Bystander(EmbeddedEngine engine)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(10), TimeToLive = TimeSpan.FromSeconds(3);

    private Task<BystanderReport>? _period;
    private volatile bool _isPeriodOver;

    public async Task StartAsync()
    {
        _isPeriodOver = false;
        _period = RunPeriodAsync(await engine.Client.LockAsync($"job/{engine.NodeId}", new KeyLockOptions { TimeToLive = TimeToLive }));
    }

    /// <summary>Waits for the put that is in flight, so that a stalled one is counted, and begins the next period.</summary>
    public async Task<BystanderReport> ReportAsync()
    {
        _isPeriodOver = true;
        BystanderReport report = await _period!;
        await StartAsync();
        return report;
    }

    private async Task<BystanderReport> RunPeriodAsync(KeyLock taken)
    {
        await using KeyLock held = taken;
        (int puts, int failed, TimeSpan slowest) = (0, 0, TimeSpan.Zero);
        for (; !_isPeriodOver; puts++)
        {
            long began = Stopwatch.GetTimestamp();
            try
            {
                await engine.Client.PutAsync($"beat/{engine.NodeId}", "x");
            }
            catch (DEngineException)
            {
                failed++;
            }

            TimeSpan took = Stopwatch.GetElapsedTime(began);
            if (took > slowest) slowest = took;
            await Task.Delay(Pause);
        }

        return new BystanderReport(puts, failed, slowest, held.Lost.IsCancellationRequested, engine.Metrics.Term);
    }
}
