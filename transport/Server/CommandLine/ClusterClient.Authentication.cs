using System.Net;
using System.Text.Json;
using DEngine.Server.CommandLine.Access;

namespace DEngine.Server.CommandLine;

/// <content>Authenticates before the first request, and again when the token has expired.</content>
internal sealed partial class ClusterClient
{
    private const string LoginPath = "/login";

    private string? _token;
    private bool _hasLoggedIn;

    /// <summary>The credentials, or null to send requests without a token.</summary>
    public UserCredentials? Credentials { get; set; }

    /// <inheritdoc cref="SendCoreAsync"/>
    private async Task<ClusterReply> SendAsync(
        HttpMethod method, string path, byte[]? json, bool mayRetry, Action<ReadOnlyMemory<byte>>? receive, CancellationToken cancellationToken)
    {
        if (Credentials is not null && !_hasLoggedIn && await LogInAsync(Credentials, cancellationToken).ConfigureAwait(false) is { } rejection)
            return rejection;

        // A request that is rejected because of its token has had no effect.
        ClusterReply reply = await SendCoreAsync(method, path, json, mayRetry, receive, cancellationToken).ConfigureAwait(false);
        if (Credentials is null || reply.Status != HttpStatusCode.Unauthorized) return reply;
        return await LogInAsync(Credentials, cancellationToken).ConfigureAwait(false)
            ?? await SendCoreAsync(method, path, json, mayRetry, receive, cancellationToken).ConfigureAwait(false);
    }

    /// <returns>The error response, or null if authentication succeeded or is not required.</returns>
    private async Task<ClusterReply?> LogInAsync(UserCredentials credentials, CancellationToken cancellationToken)
    {
        byte[] json = JsonSerializer.SerializeToUtf8Bytes(credentials, ApiJson.Default.UserCredentials);
        ClusterReply reply = await SendCoreAsync(HttpMethod.Post, LoginPath, json, mayRetry: true, receive: null, cancellationToken).ConfigureAwait(false);
        (_hasLoggedIn, _token) = (true, reply.Status == HttpStatusCode.OK ? TokenIn(reply) : null);

        // A node of a release without authentication does not know the path.
        return _token is not null || ReadError(reply).Error is ErrorCodes.AuthNotEnabled or "not_found" ? null
            : reply with { Status = reply.Status == HttpStatusCode.OK ? HttpStatusCode.BadGateway : reply.Status };
    }

    private static string? TokenIn(ClusterReply reply)
    {
        try
        {
            return JsonSerializer.Deserialize(reply.Body, ApiJson.Default.LoginResponseBody)?.Token;
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
