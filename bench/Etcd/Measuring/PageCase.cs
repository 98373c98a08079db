using System.Text.Json;
using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Etcd.Measuring;

/// <summary>What the live page costs the writers. It makes the page's requests without a browser, which would take the nodes' processors.</summary>
internal static class PageCase
{
    /// <summary>The page lists keys every two seconds.</summary>
    private const int PollsPerList = 4;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>The rate without the page is measured before and after, so that a drift of the machine cancels out.</summary>
    public static async Task<Sample> MeasureAsync(LoadOrder order, Callers callers)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri($"http://{order.Endpoint}/ui/") };
        LoadOrder half = order with { Window = order.Window / 2 };
        Sample before = await half.MeasureAsync(callers.Put);
        Task<Sample> open = order.MeasureAsync(callers.Put);
        string known = "";
        for (int polls = 0; !open.IsCompleted; polls++)
        {
            using var state = JsonDocument.Parse(await http.GetStringAsync($"state{known}"));
            known = $"?run={state.RootElement.GetProperty("run")}&from={state.RootElement.GetProperty("now_ms")}";
            if (polls % PollsPerList == 1) await http.GetByteArrayAsync("keys");
            await Task.WhenAny(open, Task.Delay(PollInterval));
        }

        return (await open).Beside(Figure.PerSecond, Figure.PerSecondWithout, before, await half.MeasureAsync(callers.Put));
    }
}
