using System.Net;
using System.Text.Json;
using DEngine.Protocol.Client;
using DEngine.Server.CommandLine.Cluster;

namespace DEngine.Server.CommandLine;

/// <summary>The result of one request to one endpoint.</summary>
/// <param name="Reply">The response, or null if there was none.</param>
/// <param name="Failure">Why there was no response, including the endpoint.</param>
/// <param name="End">How the attempt ended, which says whether the request may have been executed.</param>
internal readonly record struct Attempt(ClusterReply? Reply, string Failure, AttemptEnd End);

/// <summary>
/// Asks all endpoints in parallel whether they are ready. A survey changes nothing, so a command that ends after it has certainly had no effect.
/// </summary>
internal sealed class ClusterSurvey
{
    private readonly IReadOnlyList<NodeAddress> _endpoints;
    private readonly Task<ProbeResult>[] _probes;

    /// <param name="endpoints">The endpoints, in the order that the user gave.</param>
    /// <param name="get">Requests a path from an endpoint, with a short timeout.</param>
    public ClusterSurvey(IReadOnlyList<NodeAddress> endpoints, Func<NodeAddress, string, Task<Attempt>> get)
    {
        _endpoints = endpoints;
        _probes = [.. endpoints.Select(endpoint => AskAsync(endpoint, get))];
    }

    /// <summary>
    /// Returns whether an endpoint is worth sending the request to. A ready endpoint always is. Any other endpoint must have responded, and is skipped
    /// if another endpoint is ready. It is also skipped if it reports that it is not a member, or responds with 503, while another endpoint reports that
    /// it is a member.
    /// </summary>
    public async Task<bool> IsWorthAskingAsync(int endpoint)
    {
        ProbeResult probe = await _probes[endpoint].ConfigureAwait(false);
        return probe.IsReady || (probe.Attempt.Reply is not null && IsAmongBest(probe, await AllAsync().ConfigureAwait(false)));
    }

    /// <summary>Returns whether the endpoint would keep a request waiting for a leader.</summary>
    public async Task<bool> LacksLeaderAsync(int endpoint) =>
        (await _probes[endpoint].ConfigureAwait(false)).View is { Standing: EngineStatus.MemberStanding } view
        && (view.Leader is null || DescribeMissingVoters(view, await AllAsync().ConfigureAwait(false)) is not null);

    /// <summary>Returns whether no process accepts a connection at any endpoint.</summary>
    public async Task<bool> AreAllUnreachableAsync() => (await AllAsync().ConfigureAwait(false)).All(probe => probe.Attempt.End == AttemptEnd.NotSent);

    public async Task<bool> IsSilentAsync() => (await AllAsync().ConfigureAwait(false)).All(probe => probe.Attempt.Reply is null);

    /// <summary>Returns whether every endpoint that accepts a connection reports that it does not count as a member.</summary>
    public async Task<bool> HasNoMemberAsync() =>
        (await AllAsync().ConfigureAwait(false)).All(probe => probe.IsNonMember || probe.Attempt.End == AttemptEnd.NotSent);

    /// <summary>Returns the machine-readable error code that says why a request was not served.</summary>
    public async Task<string> ErrorCodeAsync() =>
        await IsSilentAsync().ConfigureAwait(false) ? UnreachableException.Unreachable
        : await MissingMajorityAsync().ConfigureAwait(false) is not null ? ErrorCodes.NoLeader
        : await HasNoMemberAsync().ConfigureAwait(false) ? ErrorCodes.NotReady : "timeout";

    /// <summary>
    /// Returns a message that names the voters missing from a majority and says what to do, if every node that responds lacks a majority. Otherwise, returns
    /// null. A node that is not a member is ignored. The members close their connections to it, so it misses a majority even if the cluster is healthy, and
    /// recovering from it would create a second cluster.
    /// </summary>
    public async Task<string?> MissingMajorityAsync()
    {
        ProbeResult[] probes = await AllAsync().ConfigureAwait(false);
        string?[] missing = [.. probes.Where(probe => probe.Attempt.Reply is not null && !probe.IsOutside && IsAmongBest(probe, probes))
            .Select(probe => probe.View is { } view ? DescribeMissingVoters(view, probes) : null)];
        return missing.Contains(null) ? null : missing.FirstOrDefault();
    }

    /// <summary>Returns a line for each endpoint that is not ready, each preceded by a line break.</summary>
    public async Task<string> DescribeAsync() => string.Concat((await AllAsync().ConfigureAwait(false)).Select((probe, place) => probe switch
    {
        { IsReady: true } => "",
        { Attempt.Reply: { } reply } =>
            $"{Environment.NewLine}  {_endpoints[place]}{(probe.View is { } view ? $" (node {view.NodeId})" : "")} responded: "
                + ClusterClient.ReadError(reply).Message,
        _ => $"{Environment.NewLine}  {probe.Attempt.Failure}",
    }));

    private static bool IsAmongBest(ProbeResult probe, ProbeResult[] probes) =>
        probe.IsReady || !probes.Any(
            other => other.IsReady || ((probe.IsNonMember || probe.IsUnavailable) && other is { View: not null, IsNonMember: false }));

    private Task<ProbeResult[]> AllAsync() => Task.WhenAll(_probes);

    /// <summary>
    /// Describes the missing voters, or returns null if a majority is available. A voter that has just frozen is still connected to the others, so it also
    /// counts as missing if it did not respond to this survey.
    /// </summary>
    private string? DescribeMissingVoters(ClusterResponseBody view, ProbeResult[] probes)
    {
        MemberResponseBody[] voters = [.. view.Members.Where(member => member.Voter)];
        MemberResponseBody[] unavailable = [.. voters.Where(voter => IsDown(voter) || LacksDirectory(voter))];
        string advice = unavailable.All(LacksDirectory) ? "Restore their original data directories"
            : unavailable.Any(LacksDirectory) ? "Start those that are down" : "Start them";
        string ifRunning = unavailable.All(LacksDirectory) ? "" : ". If they are running, check their logs for a listen address that is bound to loopback";
        int majority = (voters.Length / 2) + 1;
        return voters.Length - unavailable.Length >= majority
            ? null
            : $"the cluster has no quorum: {majority} of {voters.Length} voters must be running, and node {view.NodeId} is missing "
                + string.Join(", ", unavailable.Select(voter => string.IsNullOrEmpty(voter.Address)
                    ? $"node {voter.Id} (no address: list it in initial_cluster)"
                    : $"node {voter.Id} at {voter.Address}"))
                + $". {advice}; if they are permanently lost, see `dengine recover`{ifRunning}";

        bool IsDown(MemberResponseBody voter) => voter.Problem == EngineMember.Unreachable || ProbeOf(voter)?.Attempt.End == AttemptEnd.Broken;

        bool LacksDirectory(MemberResponseBody voter) => voter.Problem == EngineMember.Replaced || ProbeOf(voter) is { IsNonMember: true };

        ProbeResult? ProbeOf(MemberResponseBody voter) => probes.Where((_, place) => IsSameAddress(_endpoints[place], voter.Address)).FirstOrDefault();
    }

    private static bool IsSameAddress(NodeAddress endpoint, string? member)
    {
        return NodeAddress.TryParse(member, out NodeAddress address) && Dialled(address) == Dialled(endpoint);

        static NodeAddress Dialled(NodeAddress named) => named.Host is "0.0.0.0" or "::" or "::1" or "localhost" ? named with { Host = "127.0.0.1" } : named;
    }

    private static async Task<ProbeResult> AskAsync(NodeAddress endpoint, Func<NodeAddress, string, Task<Attempt>> get)
    {
        Attempt ready = await get(endpoint, "/readyz").ConfigureAwait(false);
        if (ready.Reply is not { Status: HttpStatusCode.ServiceUnavailable } rejection || ClusterClient.ReadError(rejection).Error != ErrorCodes.NotReady)
            return new ProbeResult(ready, null);
        Attempt view = await get(endpoint, "/cluster?view=own").ConfigureAwait(false);
        return new ProbeResult(ready, view.Reply is { Status: HttpStatusCode.OK } seen
            ? JsonSerializer.Deserialize(seen.Body, ApiJson.Default.ClusterResponseBody)
            : null)
        {
            IsUnavailable = view.Reply is { Status: HttpStatusCode.ServiceUnavailable },
        };
    }

    /// <param name="Attempt">The result of the request to /readyz.</param>
    /// <param name="View">The node's own view of the cluster, if the node is not ready.</param>
    private sealed record ProbeResult(Attempt Attempt, ClusterResponseBody? View)
    {
        /// <summary>Whether the node cannot even report its view, for example because it is starting or has no users to check the caller against.</summary>
        public bool IsUnavailable { get; init; }

        public bool IsReady => Attempt.Reply is { Status: HttpStatusCode.OK };

        public bool IsNonMember => View is { Standing: not EngineStatus.MemberStanding };

        /// <summary>Whether the node is not a member, or has its removal in its log and has not learned that it is committed.</summary>
        public bool IsOutside => IsNonMember || (View is { } view && view.Members.All(member => member.Id != view.NodeId));
    }
}
