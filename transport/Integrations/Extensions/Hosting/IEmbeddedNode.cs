using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace DEngine.DependencyInjection;

/// <summary>Is registered by <c>AddDEngine</c>. A node knows its health and its leadership itself, where a client has to ask and to campaign.</summary>
internal interface IEmbeddedNode
{
    IHealthCheck CreateHealthCheck();

    /// <summary>Runs the service whenever the node leads, until the token is cancelled.</summary>
    Task SuperviseAsync(LeaderRuns service, CancellationToken stoppingToken);
}
