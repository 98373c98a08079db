using System.Buffers;
using System.Text.Json;

namespace DEngine.Server.Http;

/// <summary>Gives a token for a user's password. It is the token of etcd's Authenticate, at a node that need not serve etcd's API.</summary>
internal sealed class LoginApi(NodeHandle node, RequestLimits limits)
{
    /// <summary>The longest name and password, written in escapes.</summary>
    private const int BodyBytesMax = 8 << 10;

    public async Task LoginAsync(HttpContext context)
    {
        (string user, string password) = await RequestReader.ReadAsync(context, limits, BodyBytesMax, 0, static (json, _, _) => Parse(json)).ConfigureAwait(false);
        string token = await Callers.LoginAsync(context, node.Require().Logins, user, password, context.RequestAborted).ConfigureAwait(false);
        context.Response.Headers.CacheControl = "no-store";
        await ApiResponse.WriteAsync(context, token, static (json, token) => json.WriteString("token"u8, token)).ConfigureAwait(false);
    }

    /// <summary>The error repeats nothing of the body, for it is logged.</summary>
    private static (string User, string Password) Parse(ReadOnlySequence<byte> json)
    {
        ApiError mistake = ApiError.InvalidRequest("""expected {"user":"NAME","password":"PASSWORD"}""");
        try
        {
            using JsonDocument body = JsonDocument.Parse(json);
            return (TextOf(body.RootElement, "user"), TextOf(body.RootElement, "password"));
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            throw new ApiException(mistake);
        }

        string TextOf(JsonElement body, string name) => body.GetProperty(name).GetString() ?? throw new ApiException(mistake);
    }
}
