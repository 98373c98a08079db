using DEngine.Engine;
using DEngine.Protocol.Messages;
using DEngine.Store;
using Microsoft.Extensions.DependencyInjection;

namespace DEngine.DependencyInjection;

/// <summary>The client that is injected into the application. It can be resolved before the engine has started, and used once the engine has started.</summary>
/// <param name="host">Provides the engine.</param>
/// <param name="fence">The fence from <see cref="ServiceFences.For"/>, or 0 if the client is not fenced.</param>
internal sealed class HostedClient(EngineHost host, long fence = 0) : IKeyValueClient, IStoreClient
{
    public StoreCalls Calls => Started.Calls;

    private EngineClient Started => field ??= host.Engine.Parts.Store.ClientFencedBy(fence);

    /// <summary>
    /// Creates the client for the service that <paramref name="provider"/> is constructing. Register it as transient, because the fence depends on the scope.
    /// </summary>
    public static IKeyValueClient For(IServiceProvider provider) =>
        new HostedClient(provider.GetRequiredService<EngineHost>(), provider.GetService<ServiceFences>()?.For(provider)?.Number ?? 0);

    public ValueTask<long> PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        Started.PutAsync(key, value, cancellationToken);

    public ValueTask<KeyValueEntry?> GetAsync(
        ReadOnlyMemory<byte> key, ReadConsistency? consistency = null, CancellationToken cancellationToken = default) =>
        Started.GetAsync(key, consistency, cancellationToken);

    public ValueTask<ConditionalResult> DeleteAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default) =>
        Started.DeleteAsync(key, cancellationToken);

    public ValueTask<ConditionalResult> CompareAndSwapAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        Started.CompareAndSwapAsync(key, expected, value, cancellationToken);

    public ValueTask<ScanPage> ScanAsync(
        ReadOnlyMemory<byte> prefix,
        ReadOnlyMemory<byte>? after = null,
        int limit = 1000,
        ReadConsistency? consistency = null,
        CancellationToken cancellationToken = default) =>
        Started.ScanAsync(prefix, after, limit, consistency, cancellationToken);
}
