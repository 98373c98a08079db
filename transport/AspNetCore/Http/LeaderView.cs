using System.Text.Json;
using DEngine.Connection;

namespace DEngine.Server.Http;

/// <summary>Asks the leader for the members: only it knows how far each one is.</summary>
internal static class LeaderView
{
    private static readonly HttpClient Http = new(LeaderRelay.CreateHandler())
    {
        Timeout = TimeSpan.FromMilliseconds(500),
        MaxResponseContentBufferSize = 1 << 20,
    };

    /// <summary>The leader's <c>members</c> as JSON; null: it does not answer in time, or leads no more.</summary>
    public static async Task<string?> MembersAsync(LeaderInfo leader, CancellationToken cancellationToken)
    {
        if (!NodeAddress.TryParse(leader.Address, out NodeAddress address)) return null;
        try
        {
            byte[] body = await Http.GetByteArrayAsync(TcpDialer.UrlOf(address, "/cluster?view=own"), cancellationToken).ConfigureAwait(false);
            using JsonDocument answer = JsonDocument.Parse(body);
            JsonElement root = answer.RootElement;
            bool leads = root.GetProperty("role").ValueEquals("leader"u8) && root.GetProperty("node_id").GetUInt32() == leader.NodeId;
            return leads ? root.GetProperty("members").GetRawText() : null;
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException or JsonException or FormatException or KeyNotFoundException
            or InvalidOperationException)
        {
            return null;
        }
    }
}
