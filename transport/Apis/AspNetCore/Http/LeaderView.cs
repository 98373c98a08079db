using System.Text.Json;
using DEngine.Engine;

namespace DEngine.Server.Http;

/// <summary>Gets the member list from the leader, because only the leader knows each member's progress.</summary>
internal static class LeaderView
{
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>Returns the leader's <c>members</c> as JSON, or null if that node does not respond in time or is no longer the leader.</summary>
    public static async Task<string?> MembersAsync(HttpContext context, ClusterView view, LeaderInfo leader) =>
        (await AskAsync(context, view, leader, "/cluster?view=own").ConfigureAwait(false))?.GetProperty("members").GetRawText();

    /// <summary>
    /// Returns the leader's whole response, which contains <c>members</c>, or null if that node does not respond in time or is no longer the leader.
    /// </summary>
    public static async Task<JsonElement?> AskAsync(HttpContext context, ClusterView view, LeaderInfo leader, string path)
    {
        if (await MemberRequest.TryGetAsync(context, view, leader.Address, path, ResponseTimeout).ConfigureAwait(false) is not { } root) return null;
        try
        {
            bool leads = root.GetProperty("role").ValueEquals("leader"u8) && root.GetProperty("node_id").GetUInt32() == leader.NodeId;
            return leads && root.TryGetProperty("members", out _) ? root : null;
        }
        catch (Exception e) when (e is FormatException or KeyNotFoundException or InvalidOperationException)
        {
            return null;
        }
    }
}
