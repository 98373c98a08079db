using System.Buffers;
using System.Text.Json;

namespace DEngine.Server.Http;

/// <summary>
/// Exchanges a user's password for a token. It is the same token that etcd's Authenticate returns, but this route works without the etcd API.
/// </summary>
internal sealed class LoginApi(NodeHandle node, HttpRequestLimits limits)
{
    /// <summary>The size limit of a body, which allows for the longest name and password written with escapes.</summary>
    private const int BodyBytesMax = 8 << 10;

    public async Task LoginAsync(HttpContext context)
    {
        (string user, string password) =
            await RequestReader.ReadAsync(context, limits, BodyBytesMax, 0, static (json, _, _) => Parse(json)).ConfigureAwait(false);
        string token = await Callers.LoginAsync(context, node.Require().Authentication, user, password, context.RequestAborted).ConfigureAwait(false);
        context.Response.Headers.CacheControl = "no-store";
        await ApiResponse.WriteAsync(context, token, static (json, token) => json.WriteString("token"u8, token)).ConfigureAwait(false);
    }

    /// <summary>Parses the credentials. The error message quotes nothing from the body, because it is logged.</summary>
    private static (string User, string Password) Parse(ReadOnlySequence<byte> json)
    {
        ApiError error = ApiError.InvalidRequest("""expected {"user":"NAME","password":"PASSWORD"}""");
        try
        {
            using JsonDocument body = JsonDocument.Parse(json);
            return (TextOf(body.RootElement, "user"), TextOf(body.RootElement, "password"));
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            throw new ApiException(error);
        }

        string TextOf(JsonElement body, string name) => body.GetProperty(name).GetString() ?? throw new ApiException(error);
    }
}
