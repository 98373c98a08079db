using System.Text;
using DEngine.Connection;
using DEngine.Engine;

namespace DEngine.Server.Http;

/// <summary>
/// Relays a request that only the leader can serve, if the caller asks for that with <see cref="Header"/>. A caller behind a tunnel or a proxy cannot reach the
/// leader's address itself.
/// </summary>
internal static class LeaderRelay
{
    public const string Header = "DEngine-Relay";

    /// <summary>
    /// Relays the request to the leader. Returns false if it was not relayed, in which case this node must respond itself. The relayed request does not carry
    /// the header, so it is relayed only once.
    /// </summary>
    /// <param name="context">The request's context, which receives the leader's response.</param>
    /// <param name="view">This node's view of the cluster.</param>
    /// <param name="json">The body of the request.</param>
    /// <exception cref="UnknownOutcomeException">The leader may have received the request, but did not respond.</exception>
    public static async Task<bool> TryRelayAsync(HttpContext context, ClusterView view, string json)
    {
        if (context.Request.Headers[Header] != "leader" || view.Leader is not { } leader || leader.NodeId == view.NodeId) return false;
        if (!NodeAddress.TryParse(leader.Address, out NodeAddress address)) return false;
        try
        {
            using StringContent body = new(json, Encoding.UTF8, ApiResponse.Json);
            using HttpRequestMessage request = new(HttpMethod.Post, TcpDialer.UrlOf(address, context.Request.Path)) { Content = body };
            Callers.ForwardIdentity(context, request);
            using HttpResponseMessage response = await NodeCalls.Of(view).SendAsync(request, context.RequestAborted).ConfigureAwait(false);
            context.Response.StatusCode = (int)response.StatusCode;
            context.Response.ContentType = ApiResponse.Json;
            await response.Content.CopyToAsync(context.Response.Body, context.RequestAborted).ConfigureAwait(false);
            return true;
        }
        catch (HttpRequestException error) when (error.HttpRequestError is HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError)
        {
            return false;
        }
        catch (HttpRequestException) when (!context.Response.HasStarted)
        {
            throw new UnknownOutcomeException(
                $"The connection to the leader (node {leader.NodeId} at {address}) was lost, so the outcome is unknown. Retry the request.");
        }
    }
}
