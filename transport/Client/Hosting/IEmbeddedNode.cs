using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace DEngine.DependencyInjection;

/// <summary>
/// The embedded node, as registered by <c>AddDEngine</c>. A node knows its own health and leadership, whereas a client has to query the cluster and campaign in
/// an election.
/// </summary>
internal interface IEmbeddedNode
{
    IHealthCheck CreateHealthCheck();

    /// <summary>Runs the service whenever the node leads, until the token is cancelled.</summary>
    Task SuperviseAsync(LeaderRuns service, CancellationToken stoppingToken);
}
