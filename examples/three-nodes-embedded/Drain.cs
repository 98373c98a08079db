namespace ThreeNodesEmbedded;

/// <summary>The health checks fail from SIGTERM on. The instance keeps serving a little longer, so that the balancer sends nothing to a closed port.</summary>
internal sealed class Drain : IHostedLifecycleService
{
    /// <summary>Longer than the balancer needs: three checks, 200 ms apart, in haproxy.cfg.</summary>
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(1);

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.Delay(Duration, cancellationToken);

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
