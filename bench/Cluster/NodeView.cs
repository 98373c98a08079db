using System.Text.Json;

namespace DEngine.Bench.Cluster;

/// <summary>A node's own status, as reported by <c>GET /cluster</c>.</summary>
internal sealed record NodeView(long FirstIndex, long CommitIndex, long AppliedIndex, long SnapshotIndex, bool Leads, long Voters, long Term)
{
    /// <summary>Requests a node's status. Returns null if the node does not respond.</summary>
    public static async Task<NodeView?> AskAsync(HttpClient http, string endpoint, CancellationToken cancellationToken)
    {
        try
        {
            using JsonDocument response = JsonDocument.Parse(await http.GetStringAsync(new Uri($"http://{endpoint}/cluster"), cancellationToken));
            JsonElement root = response.RootElement;
            return new NodeView(
                Number(root, "first_index"), Number(root, "commit_index"), Number(root, "applied_index"), Number(root, "snapshot_index"),
                root.GetProperty("role").GetString() == "leader", Number(root, "voters"), Number(root, "term"));
        }
        catch (Exception error) when (error is HttpRequestException or TaskCanceledException && !cancellationToken.IsCancellationRequested)
        {
            return null;
        }
    }

    private static long Number(JsonElement root, string name) => root.GetProperty(name).GetInt64();
}
