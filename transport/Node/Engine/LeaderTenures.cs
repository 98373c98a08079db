using DEngine.DependencyInjection;
using DEngine.Protocol.Members;
using DEngine.Runtime.EventLoop;
using DEngine.Threads;

namespace DEngine.Engine;

/// <summary>
/// Tells the node's leader services when they may run, a period that is called a tenure, and transfers leadership on their behalf. Thread-safe.
/// </summary>
internal sealed class LeaderTenures(NodeContext context, NodeLoop loop, ClusterView view, MembershipAdmin admin, HostedLeaderServices services)
{
    public NodeContext Context => context;

    public ClusterView View => view;

    /// <summary>The services that are running or hung.</summary>
    public HostedLeaderServices Services => services;

    /// <summary>Returns the fence under which a service may run and the minimum time that it has left, or null if it may not run.</summary>
    /// <param name="service">
    /// The service. Whatever the result, it may delay a leadership transfer from now until <see cref="OnServiceEnded"/> is called.
    /// </param>
    /// <param name="cancellationToken">Cancellation makes the method return null.</param>
    public async Call<(Fence Fence, TimeSpan Left)?> RenewServiceAsync(object service, CancellationToken cancellationToken)
    {
        if (!view.IsLeader || services.IsClosed) return null;
        try
        {
            (long term, long token, TimeSpan? until) = await Call.WaitAsync(loop.RenewServiceAsync(service).AsTask(), cancellationToken);
            return until - context.Clock.Now is { Ticks: > 0 } left ? (new Fence(term) { Token = token }, left) : null;
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }

    public void OnServiceEnded(object service) => loop.PostServiceEnded(service);

    /// <summary>
    /// Transfers leadership if this node is the leader. The node continues to serve requests. Waits at most for the handover timeout, and never throws.
    /// </summary>
    public async Task StepDownAsync(CancellationToken cancellationToken)
    {
        if (!view.IsLeader) return;
        Task transfer = admin.ExecuteAsync(by: null, AdminRequest.StepDown(new(context.NodeId)), cancellationToken);
        await transfer.WaitAsync(context.Services.HandOverTimeout, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
