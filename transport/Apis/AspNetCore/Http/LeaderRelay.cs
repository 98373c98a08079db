using System.Text;
using DEngine.Connection;
using DEngine.Engine;

namespace DEngine.Server.Http;

/// <summary>
/// Passes on a request that only the leader can serve, if the caller asks for that by <see cref="Header"/>. A caller behind a tunnel or a proxy cannot reach
/// the leader's address itself.
/// </summary>
internal static class LeaderRelay
{
    public const string Header = "DEngine-Relay";

    /// <summary>False: nothing was passed on, and this node answers itself. The request leaves without the header, so it is passed on only once.</summary>
    /// <param name="context">Gets the leader's answer.</param>
    /// <param name="view">Of this node.</param>
    /// <param name="json">The body of the request.</param>
    /// <exception cref="UnknownOutcomeException">The leader may have the request, and has not answered.</exception>
    public static async Task<bool> TryAsync(HttpContext context, ClusterView view, string json)
    {
        if (context.Request.Headers[Header] != "leader" || view.Leader is not { } leader || leader.NodeId == view.NodeId) return false;
        if (!NodeAddress.TryParse(leader.Address, out NodeAddress address)) return false;
        try
        {
            using StringContent body = new(json, Encoding.UTF8, ApiResponse.Json);
            using HttpRequestMessage request = new(HttpMethod.Post, TcpDialer.UrlOf(address, context.Request.Path)) { Content = body };
            Callers.PassOn(context, request);
            using HttpResponseMessage answer = await NodeCalls.Of(view).SendAsync(request, context.RequestAborted).ConfigureAwait(false);
            context.Response.StatusCode = (int)answer.StatusCode;
            context.Response.ContentType = ApiResponse.Json;
            await answer.Content.CopyToAsync(context.Response.Body, context.RequestAborted).ConfigureAwait(false);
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
