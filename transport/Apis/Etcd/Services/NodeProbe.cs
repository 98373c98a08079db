using System.Text.Json;
using DEngine.Connection;
using DEngine.Engine;
using DEngine.Server.Http;

namespace DEngine.Etcd.Services;

/// <summary>Asks a node for its ID, which etcd's request to add a member does not contain.</summary>
internal static class NodeProbe
{
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(3);

    /// <returns>The node's ID, or null if no node with the HTTP API responds at that address.</returns>
    public static async Task<uint?> IdAtAsync(ClusterView view, NodeAddress address, CancellationToken cancellationToken)
    {
        using CancellationTokenSource timeoutSource = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeoutSource.CancelAfter(ProbeTimeout);
        try
        {
            byte[] body = await NodeCalls.Of(view).GetByteArrayAsync(TcpDialer.UrlOf(address, "/cluster?view=own"), timeoutSource.Token).ConfigureAwait(false);
            using JsonDocument response = JsonDocument.Parse(body);
            return response.RootElement.GetProperty("node_id").GetUInt32();
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException or JsonException or FormatException or KeyNotFoundException
            or InvalidOperationException)
        {
            return null;
        }
    }
}
