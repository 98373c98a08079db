using System.Net;
using System.Text.Json;
using DEngine.Connection;
using DEngine.Engine;

namespace DEngine.Server.Http;

/// <summary>Asks another member for the part of a report that only it knows, on behalf of the request's caller.</summary>
internal static class MemberRequest
{
    /// <returns>The JSON object, or null if the member has not sent one in time.</returns>
    public static async Task<JsonElement?> TryGetAsync(HttpContext context, ClusterView view, string? memberAddress, string path, TimeSpan timeout)
    {
        if (!NodeAddress.TryParse(memberAddress ?? "", out NodeAddress address)) return null;
        using var timeoutSource = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        timeoutSource.CancelAfter(timeout);
        try
        {
            using HttpRequestMessage request = new(HttpMethod.Get, TcpDialer.UrlOf(address, path));
            Callers.ForwardIdentity(context, request);
            using HttpResponseMessage response = await NodeCalls.Of(view).SendAsync(request, timeoutSource.Token).ConfigureAwait(false);
            if (response.StatusCode != HttpStatusCode.OK) return null;
            byte[] body = await response.Content.ReadAsByteArrayAsync(timeoutSource.Token).ConfigureAwait(false);
            JsonElement root = JsonElement.Parse(body, new JsonDocumentOptions { MaxDepth = ExcerptJson.ResponseDepthMax });
            return root.ValueKind == JsonValueKind.Object ? root : null;
        }
        catch (Exception failure) when (failure is HttpRequestException or OperationCanceledException or JsonException)
        {
            return null;
        }
    }
}
