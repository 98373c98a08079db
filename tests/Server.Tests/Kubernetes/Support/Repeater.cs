using System.Collections.Concurrent;
using System.Diagnostics;

namespace DEngine.Server.Tests.Kubernetes.Support;

/// <summary>Sends requests one after another, in the background, and keeps the failures.</summary>
internal sealed class Repeater : IAsyncDisposable
{
    private readonly ConcurrentQueue<string> _failures = new();
    private readonly Task _running;
    private volatile bool _isStopping;
    private volatile int _successes;
    private TimeSpan _longest;

    /// <param name="request">Gets a new number each time.</param>
    public Repeater(Func<int, Task> request) => _running = RunAsync(request);

    /// <summary>Completes when the given number of further requests have succeeded.</summary>
    public Task WaitForSuccessesAsync(int requests)
    {
        int goal = _successes + requests;
        return Eventually.HoldsAsync(() => _successes >= goal || _running.IsCompleted, ToString);
    }

    /// <returns>The failures.</returns>
    public async Task<string[]> StopAsync()
    {
        _isStopping = true;
        await _running;
        return [.. _failures];
    }

    public override string ToString() =>
        string.Join('\n', [$"{_successes} succeeded and {_failures.Count} failed; the longest took {_longest.TotalMilliseconds:F0} ms", .. _failures.Take(10)]);

    public async ValueTask DisposeAsync()
    {
        _isStopping = true;
        await Task.WhenAny(_running);
    }

    private async Task RunAsync(Func<int, Task> request)
    {
        for (int number = 0; !_isStopping; number++)
        {
            var clock = Stopwatch.StartNew();
            try
            {
                await request(number);
                _successes++;
            }
            catch (HttpRequestException failed)
            {
                _failures.Enqueue(failed.Message);
            }

            if (clock.Elapsed > _longest) _longest = clock.Elapsed;
        }
    }
}
