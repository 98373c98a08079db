using System.Globalization;
using System.Text.Json;
using DEngine.Connection;
using DEngine.Engine;
using DEngine.Server.Http;

namespace DEngine.Etcd.Services;

/// <summary>
/// Finds the addresses at which clients reach the members. Only a node itself knows its <c>advertise_address</c>, so each member is asked for its member list,
/// in which every release with the etcd API reports its own address. Thread-safe.
/// </summary>
internal sealed class ClientAddresses
{
    /// <summary>Marks a member list request from another node, so that the receiving node does not query further nodes.</summary>
    private const string AskedByNodeHeader = "DEngine-Asked-By-Node";

    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();

    /// <summary>The latest query to each member. Callers share it, so a flood of member list requests does not cause a flood of queries.</summary>
    private Dictionary<(uint Id, string Address), MemberQuery> _queries = [];

    /// <summary>
    /// Returns HOST:PORT for each member that serves clients, by member ID. For a member that does not respond, it returns the address that the member last
    /// reported, or else its peer address.
    /// </summary>
    public async Task<Dictionary<uint, string>> FindAsync(ClusterView view, IEnumerable<EngineMember> members, HttpContext context)
    {
        EngineMember[] serving = [.. members.Where(member => view.ServesClients(member.Id))];
        Dictionary<uint, string> found = serving.ToDictionary(
            member => member.Id, member => (member.Id == view.NodeId ? view.Options.Cluster.AdvertiseAddress : null) ?? member.Address);
        if (context.Request.Headers.ContainsKey(AskedByNodeHeader)) return found;
        foreach (((uint id, _), MemberQuery question) in Ask(view, serving.Where(member => member.Id != view.NodeId)))
            found[id] = question.WasSilent ? question.Known : await question.Response.ConfigureAwait(false) ?? question.Known;
        return found;
    }

    /// <returns>The member's client address, or null if it did not respond.</returns>
    private static async Task<string?> AskAsync(ClusterView view, EngineMember member)
    {
        if (!NodeAddress.TryParse(member.Address, out NodeAddress address)) return null;
        using CancellationTokenSource timeoutSource = new(ResponseTimeout);
        try
        {
            using HttpRequestMessage request = new(HttpMethod.Post, TcpDialer.UrlOf(address, "/v3/cluster/member/list"))
            {
                Headers = { { AskedByNodeHeader, "true" } },
            };
            using HttpResponseMessage response = await NodeCalls.Of(view).SendAsync(request, timeoutSource.Token).ConfigureAwait(false);
            using JsonDocument list = JsonDocument.Parse(await response.Content.ReadAsByteArrayAsync(timeoutSource.Token).ConfigureAwait(false));
            return OwnAddressIn(list.RootElement, view.History.Root, member.Id);
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException or JsonException or KeyNotFoundException or InvalidOperationException)
        {
            return null;
        }
    }

    /// <returns>The member's client address, or null if it is invalid or a different node responded at the member's address.</returns>
    private static string? OwnAddressIn(JsonElement list, ulong cluster, uint id)
    {
        JsonElement header = list.GetProperty("header");
        if (!Is(header.GetProperty("cluster_id"), cluster) || !Is(header.GetProperty("member_id"), id)) return null;
        JsonElement own = list.GetProperty("members").EnumerateArray().First(member => Is(member.GetProperty("ID"), id));
        return own.GetProperty("clientURLs").EnumerateArray().First().GetString()?.Split("://", 2) is [_, var address] && NodeAddress.TryParse(address, out _)
            ? address
            : null;

        static bool Is(JsonElement text, ulong number) => text.ValueEquals(number.ToString(CultureInfo.InvariantCulture));
    }

    private Dictionary<(uint Id, string Address), MemberQuery> Ask(ClusterView view, IEnumerable<EngineMember> others)
    {
        lock (_gate)
        {
            return _queries = others.ToDictionary(member => (member.Id, member.Address),
                member => _queries.GetValueOrDefault((member.Id, member.Address)) switch
            {
                { Response.IsCompleted: false } underWay => underWay,
                { Response.IsCompletedSuccessfully: true } last =>
                    new MemberQuery(AskAsync(view, member), last.Response.Result ?? last.Known, WasSilent: last.Response.Result is null),
                _ => new MemberQuery(AskAsync(view, member), member.Address, WasSilent: false),
            });
        }
    }

    /// <param name="Response">The member's response.</param>
    /// <param name="Known">The address to use if there is no response.</param>
    /// <param name="WasSilent">Whether the member did not respond to the previous query, in which case no caller waits for this one.</param>
    private sealed record MemberQuery(Task<string?> Response, string Known, bool WasSilent);
}
