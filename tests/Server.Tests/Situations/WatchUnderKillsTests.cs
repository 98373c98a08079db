using System.Diagnostics;
using System.Globalization;
using DEngine.Server.Tests.Limits;
using DEngine.Server.Tests.Processes;
using Xunit.Abstractions;

namespace DEngine.Server.Tests.Situations;

/// <summary>
/// Writers and watchers with a client each, while the leader is killed every 10 s. DENGINE_KILL_SECONDS sets the duration, by default 30.
/// </summary>
[Trait("Size", "Long")]
[Collection(nameof(Flood))]
public sealed class WatchUnderKillsTests(ITestOutputHelper output)
{
    private const int Writers = 50, Watchers = 50;

    /// <summary>A writer waits for watchers that lag by this many of its transactions, or compaction would overtake and rightly end them.</summary>
    private const int LagMax = 20;

    private static readonly TimeSpan KillInterval = TimeSpan.FromSeconds(10);

    [Fact]
    public async Task Every_watcher_sees_every_acknowledged_transaction_once_atomically_and_in_order()
    {
        int seconds = int.Parse(Environment.GetEnvironmentVariable("DENGINE_KILL_SECONDS") ?? "30", CultureInfo.InvariantCulture);
        using RealCluster cluster = await RealCluster.StartAsync(3, RealCluster.DefaultTimeouts);
        using NodeInspector inspector = new(cluster);
        using CancellationTokenSource enough = new();
        DEngineClient[] clients =
            [.. Enumerable.Range(0, Writers + Watchers).Select(i => cluster.ClientOf([(i % 3) + 1, .. StoreCluster.OthersThan((i % 3) + 1)]))];
        Observer[] observers = [.. Enumerable.Range(0, Watchers).Select(_ => new Observer())];
        RunningWatch[] watches =
            [.. observers.Select((observer, i) => new RunningWatch(clients[Writers + i], "w/", new() { WithProgress = true }, observer.OnBatch))];
        try
        {
            await Task.WhenAll(watches.Select(watch => watch.UntilAsync(1)));
            Ledger[] acknowledged = [.. Enumerable.Range(0, Writers).Select(_ => new Ledger())];
            Task[] writing = [.. acknowledged.Select((ledger, writer) => Task.Run(() => WriteAsync(clients[writer], writer, ledger, watches, enough.Token)))];
            int kills = 0;
            for (var clock = Stopwatch.StartNew(); (kills + 1) * KillInterval.TotalSeconds <= seconds; kills++)
            {
                if (((kills + 1) * KillInterval) - clock.Elapsed is { Ticks: > 0 } early) await Task.Delay(early);
                int leader = await cluster.LeaderAsync();
                await cluster[leader].KillAsync();
                cluster.Start(leader);
                await UntilAllHaveWrittenAsync(acknowledged, writing);
                await inspector.ReadyAsync(leader);
                output.WriteLine(
                    $"{clock.Elapsed.TotalSeconds:0} s: node {leader} was killed and is back; {acknowledged.Sum(ledger => ledger.Count):N0} transactions");
            }

            await enough.CancelAsync();
            await Task.WhenAll(writing);

            // Progress beyond a later write shows that no event is still to come.
            long end = await clients[0].PutAsync("end", "1");
            await Task.WhenAll(watches.Select(watch => watch.UntilAsync(end)));
            foreach (Observer observer in observers)
                Assert.Equal(acknowledged.Select(ledger => ledger.Summary), observer.Seen.Select(ledger => ledger.Summary));
            Assert.Null(await inspector.FindDifferenceAsync());
            output.WriteLine($"{kills} kills, {acknowledged.Sum(ledger => ledger.Count):N0} acknowledged transactions of {Writers} writers, "
                + $"{observers.Sum(observer => observer.Events):N0} events at {Watchers} watchers: none lost, doubled, torn or out of order.");
        }
        finally
        {
            await enough.CancelAsync();
            foreach (RunningWatch watch in watches) await watch.DisposeAsync();
            await Task.WhenAll(clients.Select(client => client.DisposeAsync().AsTask()));
        }
    }

    /// <summary>Returns the events of a writer's transaction with this number, counted from 1.</summary>
    private static string[] EventsOf(int writer, long number) =>
        [$"Put w/{writer}/a={number}", $"Put w/{writer}/b={number}", number % 2 == 1 ? $"Put w/{writer}/c={number}" : $"Delete w/{writer}/c="];

    /// <summary>
    /// Writes numbered transactions. No request may fail, because the client retries it at the next leader. A transaction that was applied twice
    /// would take its Else branch the second time, and the watchers would see that put.
    /// </summary>
    private static async Task WriteAsync(DEngineClient client, int writer, Ledger ledger, RunningWatch[] watches, CancellationToken enough)
    {
        (string a, string b, string c) = ($"w/{writer}/a", $"w/{writer}/b", $"w/{writer}/c");
        Queue<long> recent = new();
        for (long number = 1; !enough.IsCancellationRequested; number++)
        {
            string value = $"{number}";
            Txn transaction = Txn.If(Txn.Version(a).Is(number - 1))
                .Then(Txn.Put(a, value), Txn.Put(b, value), number % 2 == 1 ? Txn.Put(c, value) : Txn.Delete(c))
                .Else(Txn.Put(a, $"{number} again"));
            TxnResult result = await client.CommitAsync(transaction, cancellationToken: CancellationToken.None);
            Assert.True(result.Succeeded, $"transaction {number} of writer {writer} did not find the one before it");
            ledger.Add(result.Revision);
            recent.Enqueue(result.Revision);
            if (recent.Count <= LagMax) continue;
            long due = recent.Dequeue();
            foreach (RunningWatch watch in watches) await watch.UntilAsync(due);
        }
    }

    /// <summary>Waits until each writer has written twice, because the first response may be from before the kill.</summary>
    private static Task UntilAllHaveWrittenAsync(Ledger[] ledgers, Task[] writing)
    {
        long[] before = [.. ledgers.Select(ledger => ledger.Count)];
        return RealCluster.UntilAsync(async () =>
        {
            if (writing.FirstOrDefault(task => task.IsCompleted) is { } failed) await failed;
            return ledgers.Zip(before).All(pair => pair.First.Count >= pair.Second + 2);
        });
    }

    /// <summary>The revisions of one writer's transactions, as a count and a hash, so that memory does not grow with the run.</summary>
    private sealed class Ledger
    {
        private ulong _hash;
        private long _count;

        public long Count => Volatile.Read(ref _count);

        public (long Count, ulong Hash) Summary => (Count, _hash);

        public void Add(long revision)
        {
            _hash = unchecked((_hash + (ulong)revision) * 0x9E3779B97F4A7C15);
            Interlocked.Increment(ref _count);
        }
    }

    /// <summary>Checks each batch of one watcher. Revisions increase, so watchers with equal ledgers have seen the same sequence.</summary>
    private sealed class Observer
    {
        private long _revision;

        public Ledger[] Seen { get; } = [.. Enumerable.Range(0, Writers).Select(_ => new Ledger())];

        public long Events { get; private set; }

        public void OnBatch(WatchBatch batch)
        {
            if (batch.Revision < _revision + Math.Sign(batch.Events.Count))
                Assert.Fail($"{batch.Events.Count} events of revision {batch.Revision} came after {_revision}");
            _revision = batch.Revision;
            if (batch.Events.Count == 0) return;
            int writer = int.Parse(batch.Events[0].Entry.KeyText.Split('/')[1], CultureInfo.InvariantCulture);
            string[] expected = EventsOf(writer, Seen[writer].Count + 1);
            string[] events = [.. batch.Events.Select(change => $"{change.Type} {change.Entry.KeyText}={change.Entry.ValueText}")];
            if (!events.SequenceEqual(expected) || batch.More || batch.Events.Any(change => change.Entry.Revision != batch.Revision))
                Assert.Fail($"revision {batch.Revision} should have [{string.Join(", ", expected)}] and no more, and has [{string.Join(", ", events)}]");
            Seen[writer].Add(batch.Revision);
            Events += events.Length;
        }
    }
}
