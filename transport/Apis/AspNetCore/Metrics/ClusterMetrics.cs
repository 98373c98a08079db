using System.Reflection;
using DEngine.Engine;

namespace DEngine.Server.Metrics;

/// <summary>Writes the metrics that require a query to the node: whether it is ready and, if it is the leader, what it knows about the members.</summary>
internal static class ClusterMetrics
{
    /// <summary>The timeout of the status query, so that a hung event loop loses only these metrics and not the whole page.</summary>
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromMilliseconds(500);

    public static async Task WriteToAsync(
        PrometheusText page, ClusterView view, NodeReadiness nodeReadiness, PeerRoundTrips roundTrips, CancellationToken cancellationToken)
    {
        using CancellationTokenSource timeoutSource = new(StatusTimeout);
        Task<EngineStatus> asked = view.GetStatusAsync(timeoutSource.Token);
        Readiness readiness = await nodeReadiness.GetReadinessAsync(cancellationToken).ConfigureAwait(false);
        KeyValuePair<string, object?> node = new("node_id", view.NodeId);
        string? version = typeof(EngineMetrics).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion;
        page.WriteGauges("dengine_build_info", "Always 1; the version label is the release", [(PrometheusText.Labels([node, new("version", version)]), 1)]);
        page.WriteGauges("dengine_is_ready", "1 while /readyz returns 200", [(PrometheusText.Labels([node]), readiness.IsReady ? 1 : 0)]);
        await ((Task)asked).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!asked.IsCompletedSuccessfully) return;
        EngineStatus status = await asked.ConfigureAwait(false);
        roundTrips.Observe(status);
        if (status.Role != NodeRole.Leader) return;
        Write("dengine_member_is_well", "0 while this leader knows of a problem with the member", member => member.Problem is null ? 1 : 0);
        Write("dengine_member_lag_entries", "Number of the leader's log entries that the member has not acknowledged", member => member.Lag);
        Write("dengine_member_last_heard_seconds", "Time since the member last responded to this leader", member => member.LastHeard?.TotalSeconds);
        Write("dengine_member_round_trip_seconds", "Round-trip time of the last acknowledged heartbeat", member => member.RoundTrip?.TotalSeconds);

        void Write(string name, string help, Func<EngineMember, double?> read) => page.WriteGauges(name, help,
            [.. status.Members.Where(member => read(member) is not null).Select(member => (LabelsOf(member), read(member)!.Value))]);

        string LabelsOf(EngineMember member) => PrometheusText.Labels([node, new("member", member.Id)]);
    }
}
