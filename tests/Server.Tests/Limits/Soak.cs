using System.Diagnostics;
using System.Net;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Limits;

/// <summary>
/// Implements <c>make soak</c>: 1,000 operations a second, and a kill -9 each minute. Nodes 1 and 2 are killed in turn, as leader and as follower.
/// Node 3 runs throughout, so that a leak would show. Responses are checked by <c>make torture</c>, not here.
/// </summary>
internal sealed class Soak : IDisposable
{
    private const int Callers = 40;
    private const int KeysEach = 50;

    private static readonly TimeSpan Pace = TimeSpan.FromSeconds(Callers / 1000.0);

    /// <summary>The nodes keep two minutes of history. With the default, history would grow for an hour and look like a leak.</summary>
    private readonly RealCluster _cluster = new(RealCluster.DefaultTimeouts + "[store]\nkeep_minutes = 2");
    private long _done;
    private long _notDone;

    /// <summary>Writes a value, or reads the key if the value is null.</summary>
    private delegate Task WriteMethod(string key, string? value);

    public void Dispose() => _cluster.Dispose();

    /// <exception cref="FindingException">Memory, descriptors or disk usage grew.</exception>
    public async Task RunAsync(int minutes)
    {
        using NodeInspector inspector = new(_cluster);
        for (int node = 1; node <= 3; node++) _cluster.Start(node);
        await _cluster.PutAsync("first", "1");
        await using DEngineClient native = new(new DEngineClientOptions { Endpoints = _cluster.Addresses, RequestTimeout = TimeSpan.FromSeconds(5) });
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(8) };
        WriteMethod[] ways = [(key, value) =>
            PutOrGetAsync(native, key, value), .. _cluster.Addresses.Select(
                address => new WriteMethod((key, value) => PutOrGetAsync(http, address, key, value)))];
        using CancellationTokenSource stop = new();
        Task[] callers = [.. Enumerable.Range(0, Callers).Select(caller => CallAsync(caller, ways, stop.Token))];
        List<long[]> samples = [];
        using PeriodicTimer timer = new(TimeSpan.FromMinutes(1));
        for (int minute = 1; minute <= minutes && await timer.WaitForNextTickAsync() && !callers.Any(caller => caller.IsFaulted); minute++)
        {
            long[][] now = [Measure(1), Measure(2), Measure(3)];
            samples.Add([.. now.SelectMany(node => node)]);
            Console.WriteLine($"minute {minute}: {_done} done, {_notDone} failed or unknown; MB of memory/descriptors/MB on disk: "
                + string.Join(", ", now.Select(node => string.Join('/', node))));
            int victim = (minute % 2) + 1;
            await _cluster.Run("transfer", $"{(minute % 4 < 2 ? victim : 3)}");
            await _cluster[victim].KillAsync();
            _cluster.Start(victim);
            await inspector.ReadyAsync(victim);
        }

        await stop.CancelAsync();
        await Task.WhenAll(callers);
        CheckGrowth(samples);
    }

    /// <summary>Log and memory rise and fall with snapshots, so the peaks of the second and last thirds are compared. The first is warmup.</summary>
    private static void CheckGrowth(List<long[]> samples)
    {
        int third = samples.Count / 3;
        double growth = samples[0].Select((_, at) => (double)samples[^third..].Max(one => one[at]) / samples[third..^third].Max(one => one[at])).Max();
        Console.WriteLine($"Memory, descriptors and disk of the last third are at most {growth:0.00} times those of the second.");
        if (growth > 1.25) throw new FindingException("that is not flat");
    }

    private static async Task PutOrGetAsync(DEngineClient native, string key, string? value)
    {
        if (value is null) await native.GetAsync(key);
        else await native.PutAsync(key, value);
    }

    private static async Task PutOrGetAsync(HttpClient http, string address, string key, string? value)
    {
        using HttpResponseMessage response = await (value is null
            ? http.GetAsync(new Uri($"http://{address}/get?key={key}"))
            : http.PostAsJsonAsync(new Uri($"http://{address}/put"), new { key, value }));
        if (response.StatusCode != HttpStatusCode.NotFound) response.EnsureSuccessStatusCode();
    }

    private long[] Measure(int node)
    {
        long peak = _cluster[node].PeakMemory!.Value;
        _cluster[node].ResetPeakMemory();
        long disk = new DirectoryInfo(_cluster.DataOf(node)).EnumerateFiles().Sum(file => file.Exists ? file.Length : 0);
        return [peak / 1_000_000, _cluster[node].Descriptors, disk / 1_000_000];
    }

    /// <summary>Alternates between writes and reads.</summary>
    private async Task CallAsync(int caller, WriteMethod[] ways, CancellationToken stop)
    {
        long start = Stopwatch.GetTimestamp();
        for (int step = 0; !stop.IsCancellationRequested; step++)
        {
            if ((Pace * step) - Stopwatch.GetElapsedTime(start) is { Ticks: > 0 } early) await Task.Delay(early, CancellationToken.None);
            string key = $"soak/{caller}/{step / 2 % KeysEach}";
            Exception? failure = await Record.ExceptionAsync(() => ways[Random.Shared.Next(ways.Length)](key, step % 2 == 0 ? $"{step}".PadRight(200) : null));
            if (failure is not (null or DEngineException or HttpRequestException or TaskCanceledException or IOException)) throw failure;
            Interlocked.Increment(ref failure is null ? ref _done : ref _notDone);
        }
    }
}
