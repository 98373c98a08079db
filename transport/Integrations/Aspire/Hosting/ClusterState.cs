using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace DEngine.Aspire;

/// <summary>Derives the state and health of the cluster's resource, which is not a process, from those of its nodes.</summary>
internal sealed class ClusterState(DEngineResource cluster, ResourceNotificationService notifications) : IHealthCheck
{
    private IEnumerable<CustomResourceSnapshot> Nodes =>
        cluster.Processes.Select(node => notifications.TryGetCurrentState(node.Name, out ResourceEvent? seen) ? seen.Snapshot : null)
            .OfType<CustomResourceSnapshot>();

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        int ready = Nodes.Count(static node => IsRunning(node) && node.HealthStatus == HealthStatus.Healthy);
        return Task.FromResult(
            new HealthCheckResult(ready > 0 ? HealthStatus.Healthy : HealthStatus.Unhealthy, $"{ready} of {cluster.Processes.Count} nodes are ready."));
    }

    /// <summary>Publishes the cluster's state whenever it changes, until the application stops.</summary>
    public async Task FollowAsync(InitializeResourceEvent initializing, CancellationToken cancellationToken)
    {
        string? published = null;
        bool hasRun = false;
        await foreach (ResourceEvent change in notifications.WatchAsync(cancellationToken).ConfigureAwait(false))
        {
            if (!cluster.Processes.Contains(change.Resource)) continue;
            CustomResourceSnapshot[] nodes = [.. Nodes];
            string state = nodes.Any(IsRunning) ? KnownResourceStates.Running
                : nodes.Length < cluster.Processes.Count
                    || !nodes.All(static node => KnownResourceStates.TerminalStates.Contains(node.State?.Text)) ? KnownResourceStates.Starting
                : hasRun ? KnownResourceStates.Finished
                : KnownResourceStates.FailedToStart;
            if (state == published) continue;
            if (state == KnownResourceStates.Running && !hasRun)
                await initializing.Eventing.PublishAsync(new ConnectionStringAvailableEvent(cluster, initializing.Services), cancellationToken)
                    .ConfigureAwait(false);
            (published, hasRun) = (state, hasRun || state == KnownResourceStates.Running);
            await notifications.PublishUpdateAsync(cluster, snapshot => snapshot with { State = state }).ConfigureAwait(false);
        }
    }

    private static bool IsRunning(CustomResourceSnapshot node) => node.State?.Text == KnownResourceStates.Running;
}
