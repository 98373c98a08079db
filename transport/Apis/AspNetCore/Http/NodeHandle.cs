using System.Diagnostics.Metrics;
using DEngine.Engine;
using DEngine.Server.Metrics;
using DEngine.Server.Page;

namespace DEngine.Server.Http;

/// <summary>Gives handlers access to the node's components, and tracks whether the node is starting, running or stopping. Thread-safe.</summary>
internal sealed class NodeHandle : IDisposable
{
    public const string StandingHeader = "DEngine-Standing";

    /// <summary>Never disposed, because an application may still signal its shutdown after the node has stopped.</summary>
    private readonly CancellationTokenSource _stopping = new();

    private volatile NodeParts? _parts;
    private volatile MetricsCollector? _metrics;
    private volatile Meter? _httpMeter;

    /// <summary>The node's components, or null while the node is starting.</summary>
    public NodeParts? Parts => _parts;

    /// <summary>The node's metrics collector, or null while the node is starting.</summary>
    public MetricsCollector? Metrics => _metrics;

    public ActivityRing Activity { get; } = new();

    public CallOwners Calls { get; } = new();

    public PeerRoundTrips RoundTrips { get; } = new();

    public StartupProgress Progress { get; } = new();

    /// <summary>Canceled when the node begins to stop, to end the requests that would never end by themselves.</summary>
    public CancellationToken Stopping => _stopping.Token;

    /// <summary>Publishes the node's components. Call it only once.</summary>
    public void SetParts(NodeParts parts)
    {
        Activity.Start(parts.View);
        parts.View.Metrics.Requests.StartSampling(parts.Authentication.UserOf);
        _httpMeter = HttpMeter.Of(parts.View.Metrics);
        (_metrics, _parts) = (new MetricsCollector(parts.View.Metrics), parts);
    }

    public void Dispose()
    {
        Activity.Dispose();
        _metrics?.Dispose();
        _httpMeter?.Dispose();
    }

    /// <summary>Marks the node as not ready, so that load balancers stop sending requests before connections are closed.</summary>
    public void SetStopping() => _ = _stopping.CancelAsync();

    /// <summary>
    /// Adds a header with the node's membership state if the node does not count as a member. A former member still serves eventual reads, so that data
    /// can be rescued from it.
    /// </summary>
    public void AddMembershipHeader(HttpContext context)
    {
        if (Parts is { View.Standing: not EngineStatus.MemberStanding and var standing }) context.Response.Headers[StandingHeader] = standing;
    }

    /// <exception cref="ApiException">The node is still starting.</exception>
    public NodeParts Require() => _parts ?? throw new ApiException(ApiError.NotReady(Progress.Reason));

    /// <exception cref="ApiException">The node is starting or stopping.</exception>
    public NodeParts RequireReady() =>
        _stopping.IsCancellationRequested ? throw new ApiException(ApiError.NotReady("this node is stopping; retry on another node")) : Require();
}
