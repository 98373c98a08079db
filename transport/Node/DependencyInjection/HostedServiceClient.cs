using DEngine.Protocol.Messages;
using DEngine.StateMachines;
using Microsoft.Extensions.DependencyInjection;

namespace DEngine.DependencyInjection;

/// <summary>
/// The client of a replicated service that is injected in a node's host. It can be resolved before the engine has started, and used once the engine has
/// started.
/// </summary>
internal sealed class HostedServiceClient(EngineHost host, string name, long fence) : IServiceClient
{
    public string Name => name;

    private IServiceClient Started => field ??= EmbeddedServiceChannel.ClientOf(host.Engine.Parts.Gateway, name, json: null, fence);

    /// <summary>Creates the client for the service that <paramref name="provider"/> is constructing. See <see cref="HostedClient.For"/>.</summary>
    public static IServiceClient For(IServiceProvider provider, string name) =>
        new HostedServiceClient(provider.GetRequiredService<EngineHost>(), name, provider.GetService<ServiceFences>()?.For(provider)?.Number ?? 0);

    public ValueTask<TReply> SendAsync<TReply>(ICommand<TReply> command, CancellationToken cancellationToken = default) =>
        Started.SendAsync(command, cancellationToken);

    public ValueTask<TReply> SendAsync<TReply>(ICommand<TReply> command, string idempotencyKey, CancellationToken cancellationToken = default) =>
        Started.SendAsync(command, idempotencyKey, cancellationToken);

    public ValueTask<TResult> QueryAsync<TResult>(IQuery<TResult> query, ReadConsistency? consistency = null, CancellationToken cancellationToken = default) =>
        Started.QueryAsync(query, consistency, cancellationToken);

    public ValueTask<EventPosition> GetNewestPositionAsync(CancellationToken cancellationToken = default) => Started.GetNewestPositionAsync(cancellationToken);

    public IAsyncEnumerable<ServiceEvent> ReadEventsAsync(EventPosition after = default, CancellationToken cancellationToken = default) =>
        Started.ReadEventsAsync(after, cancellationToken);
}
