using System.Diagnostics.Metrics;
using DEngine.Engine;
using DEngine.Server.Metrics;
using DEngine.Server.Page;

namespace DEngine.Server.Http;

/// <summary>The node's parts as the handlers see them: not there yet, there, going away. Any thread.</summary>
internal sealed class NodeHandle : IDisposable
{
    public const string StandingHeader = "DEngine-Standing";

    /// <summary>Not disposed of: an application may still say that it stops when the node has stopped.</summary>
    private readonly CancellationTokenSource _stopping = new();

    private volatile NodeParts? _parts;
    private volatile MetricsCollector? _metrics;
    private volatile Meter? _httpMeter;

    /// <summary>Null while it is starting.</summary>
    public NodeParts? Parts => _parts;

    /// <summary>Null while it is starting.</summary>
    public MetricsCollector? Metrics => _metrics;

    public ActivityRing Activity { get; } = new();

    public CallOwners Calls { get; } = new();

    public PeerRoundTrips RoundTrips { get; } = new();

    public StartProgress Progress { get; } = new();

    /// <summary>Ends the requests that would never end by themselves.</summary>
    public CancellationToken Stopping => _stopping.Token;

    /// <summary>Once.</summary>
    public void Set(NodeParts parts)
    {
        Activity.Start(parts.View);
        parts.View.Metrics.Requests.StartSampling(parts.Logins.UserOf);
        _httpMeter = HttpMeter.Of(parts.View.Metrics);
        (_metrics, _parts) = (new MetricsCollector(parts.View.Metrics), parts);
    }

    public void Dispose()
    {
        Activity.Dispose();
        _metrics?.Dispose();
        _httpMeter?.Dispose();
    }

    /// <summary>From now on this node is not ready, so that load balancers turn away before connections are cut.</summary>
    public void SetStopping() => _ = _stopping.CancelAsync();

    /// <summary>A node that does not count still answers eventual reads, for what can be rescued from it, and says so.</summary>
    public void TellStanding(HttpContext context)
    {
        if (Parts is { View.Standing: not EngineStatus.MemberStanding and var standing }) context.Response.Headers[StandingHeader] = standing;
    }

    /// <exception cref="ApiException">The node is still starting.</exception>
    public NodeParts Require() => _parts ?? throw new ApiException(ApiError.NotReady(Progress.Reason));

    /// <exception cref="ApiException">The node is starting or stopping.</exception>
    public NodeParts RequireReady() =>
        _stopping.IsCancellationRequested ? throw new ApiException(ApiError.NotReady("this node is stopping; retry on another node")) : Require();
}
