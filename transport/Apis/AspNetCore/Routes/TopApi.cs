using System.Net;
using System.Text.Json;
using DEngine.Connection;
using DEngine.Engine;
using DEngine.Load;
using DEngine.Runtime.EventLoop;
using DEngine.Store;

namespace DEngine.Server.Http;

/// <summary>
/// Reports which callers and keys cause the cluster's load. The node that receives the request collects the other nodes' figures on behalf of its caller, and
/// each of them authorizes that caller again.
/// </summary>
internal sealed class TopApi(NodeHandle node)
{
    public const string Path = "/top";

    /// <summary>The timeout for another node's response. It is longer than a node without a leader takes to authorize the caller.</summary>
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(3);

    public async Task TopAsync(HttpContext context)
    {
        QueryText query = new(context.Request.QueryString.Value, "own", "data");
        (ClusterView view, NodeStore store) = (node.Require().View, node.Require().Store);
        byte[] json = query.Flag("own")
            ? JsonSerializer.SerializeToUtf8Bytes(await OwnLoadAsync(view, store, query.Flag("data")).ConfigureAwait(false), TopJson.Default.NodeLoad)
            : JsonSerializer.SerializeToUtf8Bytes(await CollectAsync(context, view, store).ConfigureAwait(false), TopJson.Default.TopResponse);
        context.Response.Headers.CacheControl = "no-store";
        await ApiResponse.WriteTextAsync(context, ApiResponse.Json, (byte[])[.. json, (byte)'\n']).ConfigureAwait(false);
    }

    private async Task<TopResponse> CollectAsync(HttpContext context, ClusterView view, NodeStore store)
    {
        EngineStatus status = await view.GetStatusAsync(context.RequestAborted).ConfigureAwait(false);

        // Every replica has all keys, so one is enough to report their sizes. A witness has neither keys nor clients.
        return TopResponse.Of(await Task.WhenAll(status.Members.Where(member => member.Role != NodeRole.Witness).Select(async member => member.Id == view.NodeId
            ? (member, await OwnLoadAsync(view, store, withData: true).ConfigureAwait(false), null)
            : await AskAsync(context, view, member, withData: !store.HasKeys).ConfigureAwait(false))).ConfigureAwait(false));
    }

    /// <summary>Returns this node's load. A witness stores no users, so it cannot identify an administrator, and reports an empty load.</summary>
    private async Task<NodeLoad> OwnLoadAsync(ClusterView view, NodeStore store, bool withData)
    {
        EngineMetrics metrics = view.Metrics;
        if (metrics.IsWitness || metrics.Requests.Sampler is not { } sampler) return new NodeLoad(Seconds: 0, IsEstimate: false, [], new PrefixTree());
        DataSizes? data = withData && store.DataSurvey is { } survey ? await survey.GetAsync().ConfigureAwait(false) : null;
        long callsMax = MemoryPlan.CallsOf(view.Options);
        if (!view.Options.Watch.HasMaxWatcherCount && node.Require().Store.Service.Loop.Heap is { } heap)
            callsMax = Math.Min(callsMax, heap.LimitOf(HeapUse.Calls, HeapUse.Streams) / MemoryPlan.CallBytes);
        NodeHoldings held = NodeHoldings.Of(
            metrics.ClientOwners, metrics.ClientConnectionsMax, store.WatchOwners, view.Options.Watch.MaxWatcherCount,
            node.Calls.Count(), callsMax, node.Require().Gateway.IdempotencyBytes);
        return NodeLoad.Of(sampler.Read()) with { Data = data, Held = held };
    }

    private static async Task<(EngineMember, NodeLoad?, string?)> AskAsync(HttpContext context, ClusterView view, EngineMember member, bool withData)
    {
        if (!NodeAddress.TryParse(member.Address, out NodeAddress address)) return (member, null, "has no known address");
        using var timeoutSource = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        timeoutSource.CancelAfter(ResponseTimeout);
        try
        {
            using HttpRequestMessage request = new(HttpMethod.Get, TcpDialer.UrlOf(address, $"{Path}?own=true&data={withData}"));
            Callers.ForwardIdentity(context, request);
            using HttpResponseMessage response = await NodeCalls.Of(view).SendAsync(request, timeoutSource.Token).ConfigureAwait(false);
            if (!response.IsSuccessStatusCode) return (member, null, ProblemOf(response.StatusCode));
            byte[] body = await response.Content.ReadAsByteArrayAsync(timeoutSource.Token).ConfigureAwait(false);
            return JsonSerializer.Deserialize(body, TopJson.Default.NodeLoad) is { Callers: not null, Keys: not null } load
                ? (member, load, null)
                : throw new JsonException();
        }
        catch (Exception error) when (error is HttpRequestException or OperationCanceledException or JsonException)
        {
            return (member, null, error switch
            {
                OperationCanceledException => $"did not respond within {ResponseTimeout.TotalSeconds} s",
                HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError } => "cannot be reached",
                _ => "returned no readable response",
            });
        }
    }

    private static string ProblemOf(HttpStatusCode status) => status switch
    {
        HttpStatusCode.NotFound or HttpStatusCode.NotImplemented => "runs an older release, or has no HTTP API",
        HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden => "rejected the credentials",
        HttpStatusCode.ServiceUnavailable => "is not ready",
        _ => $"responded with status {(int)status}",
    };
}
