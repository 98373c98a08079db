namespace ThreeNodesEmbedded;

/// <summary>
/// Delays shutdown. Health checks fail as soon as SIGTERM arrives, but the instance keeps serving briefly, so that the load balancer sends no requests to a
/// closed port.
/// </summary>
internal sealed class Drain : IHostedLifecycleService
{
    /// <summary>Longer than the load balancer needs to detect the shutdown: haproxy.cfg uses three checks, 200 ms apart.</summary>
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(1);

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.Delay(Duration, cancellationToken);

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
