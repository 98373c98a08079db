using System.Text.Json;

namespace DEngine.Server.Tests.Processes;

/// <summary>Inspects individual nodes over HTTP.</summary>
internal sealed class NodeInspector(RealCluster cluster) : IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(10) };

    public void Dispose() => _http.Dispose();

    /// <summary>Completes when a node serves.</summary>
    public async Task ReadyAsync(int node)
    {
        DateTime deadline = DateTime.UtcNow + RealCluster.WaitLimit;
        string last = "nothing";
        while (DateTime.UtcNow < deadline)
        {
            try
            {
                using HttpResponseMessage response = await _http.GetAsync(UriOf(node, "/readyz"));
                if (response.IsSuccessStatusCode) return;
                last = await response.Content.ReadAsStringAsync();
            }
            catch (Exception error) when (error is HttpRequestException or TaskCanceledException)
            {
                // The node is not listening yet, or is paused.
                last = error.Message;
            }

            if (cluster[node].HasExited) throw new FindingException($"node {node} has ended and said: {cluster[node].Output}");
            await Task.Delay(20);
        }

        throw new FindingException(
            $"node {node} is not ready after {RealCluster.WaitLimit.TotalSeconds} s; asked, it answers: {last}; it said: {cluster[node].Output}");
    }

    /// <summary>Returns every key with the prefix, as read through one node.</summary>
    public async Task<IReadOnlyDictionary<string, string>> ScanAsync(int node, string prefix)
    {
        Dictionary<string, string> found = new(StringComparer.Ordinal);
        string after = "";
        while (true)
        {
            using JsonDocument response = JsonDocument.Parse(await GetAsync(node, $"/scan?prefix={prefix}&limit=1000{after}"));
            foreach (JsonElement entry in response.RootElement.GetProperty("entries").EnumerateArray())
            {
                string key = entry.GetProperty("key").GetString()!;
                found.Add(key, entry.GetProperty("value").GetString()!);
                after = $"&after={key}";
            }
            if (!response.RootElement.GetProperty("more").GetBoolean()) return found;
        }
    }

    /// <summary>Waits until all nodes have the same applied index, and compares their digests. Returns null if they are equal.</summary>
    public async Task<string?> FindDifferenceAsync()
    {
        DateTime deadline = DateTime.UtcNow + RealCluster.WaitLimit;
        while (true)
        {
            List<(long Applied, string? Digest)> states = [];
            for (int node = 1; node <= cluster.Addresses.Count; node++)
            {
                using JsonDocument response = JsonDocument.Parse(await GetAsync(node, "/cluster"));
                states.Add((response.RootElement.GetProperty("applied_index").GetInt64(), response.RootElement.GetProperty("digest").GetString()));
            }

            if (states.Distinct().Count() == 1) return null;
            bool areLevel = states.DistinctBy(state => state.Applied).Count() == 1;
            if (areLevel || DateTime.UtcNow > deadline)
                return "applied and digest of the nodes: " + string.Join(", ", states.Select((state, i) => $"node {i + 1} {state.Applied} {state.Digest}"));
            await Task.Delay(50);
        }
    }

    /// <summary>Retries a failed GET, because a node that has just started may not know a leader yet.</summary>
    private async Task<string> GetAsync(int node, string path)
    {
        for (int attempt = 0; ; attempt++)
        {
            using HttpResponseMessage response = await _http.GetAsync(UriOf(node, path));
            if (response.IsSuccessStatusCode) return await response.Content.ReadAsStringAsync();
            if (attempt == 20)
                throw new TimeoutException($"node {node} answers {(int)response.StatusCode} to {path}: {await response.Content.ReadAsStringAsync()}");
            await Task.Delay(250);
        }
    }

    private Uri UriOf(int node, string path) => new($"http://{cluster.Addresses[node - 1]}{path}");
}
