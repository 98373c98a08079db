using DEngine.Engine;
using DEngine.Network.Service;
using DEngine.Protocol.Members;
using DEngine.Threads;
using Microsoft.Extensions.Logging;

namespace DEngine;

public sealed partial class EmbeddedEngine
{
    internal LeaderServices LeaderServices { get; } = new();

    internal ILogger Log => _log;

    /// <summary>The store, for a service that may write only while this node leads in <paramref name="term"/>; 0: no fence.</summary>
    internal EngineClient ClientFencedBy(long term) => term == 0 ? _client : new(Service, RequestContext.Embedded with { Fence = term });

    /// <summary>The term in which a service may run, and for how much longer at least; null: it may not.</summary>
    /// <param name="service">May hold up a hand-over from now on, whatever the answer, until <see cref="OnServiceEnded"/>.</param>
    /// <param name="cancellationToken">Gives null.</param>
    internal async Call<(long Term, TimeSpan Left)?> RenewServiceAsync(object service, CancellationToken cancellationToken)
    {
        if (!IsLeader || LeaderServices.IsClosed) return null;
        try
        {
            (long term, TimeSpan? until) = await Call.WaitAsync(_loop.RenewServiceAsync(service).AsTask(), cancellationToken);
            return until - _clock.Now is { Ticks: > 0 } left ? (term, left) : null;
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }

    internal void OnServiceEnded(object service) => _loop.PostServiceEnded(service);

    /// <summary>Hands leadership over if this node has it, and goes on serving. Waits a second at most, and never throws.</summary>
    internal async Task StepDownAsync(CancellationToken cancellationToken)
    {
        if (!IsLeader) return;
        Task order = OrderAsync(by: null, MemberOrder.StepDown(new(NodeId)), cancellationToken);
        await order.WaitAsync(_services.HandOverTimeout, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
