using System.Globalization;

namespace DEngine.Server.Tests.Metrics;

/// <summary>One reading of a node's <c>/metrics</c>.</summary>
internal sealed record Scrape(string Text)
{
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    public static async Task<Scrape> OfAsync(string address) => new(await Http.GetStringAsync(new Uri($"http://{address}/metrics")));

    /// <summary>Waits until the sum has the expected value, because a request is counted shortly after its caller has the response.</summary>
    public static async Task UntilAsync(string address, double expected, string name, params string[] labels)
    {
        Scrape last = new("");
        await Waiting.UntilAsync(
            async () => (last = await OfAsync(address)).Sum(name, labels) == expected,
            () => $"{name} with {string.Join(' ', labels)} is not {expected}:\n{string.Join('\n', last.LinesOf(name))}");
    }

    /// <summary>Sums the series that have all these labels, each given as <c>name=value</c>.</summary>
    public double Sum(string name, params string[] labels) => LinesOf(name)
        .Where(line => labels.All(label => line.Contains($"{label.Replace("=", "=\"", StringComparison.Ordinal)}\"", StringComparison.Ordinal)))
        .Sum(line => double.Parse(line[(line.LastIndexOf(' ') + 1)..].Replace("+Inf", "Infinity", StringComparison.Ordinal), CultureInfo.InvariantCulture));

    public IEnumerable<string> LinesOf(string name) => Text.Split('\n').Where(line => line.Split('{', ' ')[0] == name);
}
