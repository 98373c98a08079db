using System.Text.Json;
using DEngine.Connection;

namespace DEngine.Server.Http;

/// <summary>Asks the leader for the members: only it knows how far each one is.</summary>
internal static class LeaderView
{
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(500);

    /// <summary>The leader's <c>members</c> as JSON; null: it does not answer in time, or leads no more.</summary>
    public static async Task<string?> MembersAsync(EmbeddedEngine engine, LeaderInfo leader, CancellationToken cancellationToken)
    {
        if (!NodeAddress.TryParse(leader.Address, out NodeAddress address)) return null;
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        patience.CancelAfter(Patience);
        try
        {
            byte[] body = await NodeCalls.Of(engine).GetByteArrayAsync(TcpDialer.UrlOf(address, "/cluster?view=own"), patience.Token).ConfigureAwait(false);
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
