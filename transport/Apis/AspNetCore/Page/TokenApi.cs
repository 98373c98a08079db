using DEngine.Engine;
using DEngine.Server.Http;

namespace DEngine.Server.Page;

/// <summary>Gives an open web UI a new token in exchange for one that is still valid, so that it need not keep the password.</summary>
internal sealed class TokenApi(NodeHandle node)
{
    public async Task RenewAsync(HttpContext context)
    {
        NodeParts parts = node.Require();

        // A node without a leader would not learn that the token has been revoked.
        if (parts.View.Leader is null) throw new ApiException(ApiError.NotReady("cannot renew the token while this node has no leader"));
        if (!parts.Authentication.Access.IsEnabled && !await parts.Authentication.Access.CatchUpAsync(context.RequestAborted).ConfigureAwait(false))
            throw new ApiException(ApiError.NotReady("cannot renew the token until this node has caught up with the leader"));
        (string Token, TimeSpan Lifetime) renewed =
            (parts.Authentication.Access.RenewToken(Callers.Of(context), parts.Authentication.TokenLifetime), parts.Authentication.TokenLifetime);
        context.Response.Headers.CacheControl = "no-store";
        await ApiResponse.WriteAsync(context, renewed, static (json, renewed) =>
        {
            json.WriteString("token"u8, renewed.Token);
            json.WriteNumber("lifetime_ms"u8, (long)renewed.Lifetime.TotalMilliseconds);
        }).ConfigureAwait(false);
    }
}
