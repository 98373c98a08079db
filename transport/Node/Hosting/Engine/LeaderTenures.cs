using DEngine.Protocol.Members;
using DEngine.Runtime.EventLoop;
using DEngine.Threads;

namespace DEngine.Engine;

/// <summary>Tells the node's leader services when they may run, and hands leadership over for them. Any thread.</summary>
internal sealed class LeaderTenures(NodeContext context, NodeLoop loop, ClusterView view, MemberOrders orders, LeaderServices services)
{
    public NodeContext Context => context;

    public ClusterView View => view;

    /// <summary>Those that run or hang.</summary>
    public LeaderServices Services => services;

    /// <summary>The term in which a service may run, and for how much longer at least; null: it may not.</summary>
    /// <param name="service">May hold up a hand-over from now on, whatever the answer, until <see cref="OnServiceEnded"/>.</param>
    /// <param name="cancellationToken">Gives null.</param>
    public async Call<(long Term, TimeSpan Left)?> RenewServiceAsync(object service, CancellationToken cancellationToken)
    {
        if (!view.IsLeader || services.IsClosed) return null;
        try
        {
            (long term, TimeSpan? until) = await Call.WaitAsync(loop.RenewServiceAsync(service).AsTask(), cancellationToken);
            return until - context.Clock.Now is { Ticks: > 0 } left ? (term, left) : null;
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }

    public void OnServiceEnded(object service) => loop.PostServiceEnded(service);

    /// <summary>Hands leadership over if this node has it, and goes on serving. Waits a second at most, and never throws.</summary>
    public async Task StepDownAsync(CancellationToken cancellationToken)
    {
        if (!view.IsLeader) return;
        Task order = orders.OrderAsync(by: null, MemberOrder.StepDown(new(context.NodeId)), cancellationToken);
        await order.WaitAsync(context.Services.HandOverTimeout, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
