using System.Diagnostics;
using System.Text.Json;

namespace DEngine.Bench.Etcd.Measuring;

/// <summary>Sends the requests of a node's live web page without a browser, which would take processor time from the nodes.</summary>
internal sealed class OpenPage(string endpoint) : IDisposable
{
    /// <summary>The page lists keys every two seconds.</summary>
    private const int PollsPerList = 4;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri($"http://{endpoint}/ui/") };

    /// <summary>A clock that runs only during turns.</summary>
    private readonly Stopwatch _clock = new();

    private string _known = "";
    private int _polls;

    public async Task PollDuringAsync(Task turn)
    {
        _clock.Start();
        while (true)
        {
            await turn.WaitAsync(TimeSpan.FromTicks(Math.Max(0, ((_polls * PollInterval) - _clock.Elapsed).Ticks)))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (turn.IsCompleted) break;
            using var state = JsonDocument.Parse(await _http.GetStringAsync($"state{_known}"));
            _known = $"?run={state.RootElement.GetProperty("run")}&from={state.RootElement.GetProperty("now_ms")}";
            if (_polls++ % PollsPerList == 1) await _http.GetByteArrayAsync("keys");
        }

        _clock.Stop();
    }

    public void Dispose() => _http.Dispose();
}
