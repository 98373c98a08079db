using DEngine.Protocol.Messages;
using DEngine.Store;
using DEngine.Threads;
using Microsoft.Extensions.DependencyInjection;

namespace DEngine.DependencyInjection;

/// <summary>
/// The client that is injected in an application with elected leader services. For such a service, each change of keys is a transaction that succeeds only
/// while the service's election is held. It is not disposable, so disposing a scope does not dispose the underlying client.
/// </summary>
/// <param name="client">The application's client.</param>
/// <param name="election">The election that fences the writes, or null if this client is not for a leader service and only forwards calls.</param>
internal sealed class FencedClient(DEngineClient client, KeyLeadership? election) : IKeyValueClient, IStoreClient
{
    /// <summary>The registration for an application without elected leader services, in which every consumer gets the client itself.</summary>
    public static ServiceDescriptor Shared { get; } =
        ServiceDescriptor.Singleton<IKeyValueClient>(static provider => provider.GetRequiredService<DEngineClient>());

    public StoreCalls Calls => StoreCalls.Of(client);

    public IKeyValueClient Unfenced => client;

    /// <summary>Replaces <see cref="Shared"/> with this class, once the application has both a client and a leader service, and no node.</summary>
    public static IServiceCollection Arrange(IServiceCollection services)
    {
        if (!Has<ServiceFences>() || Has<IEmbeddedNode>()) return services;
        for (int at; (at = services.IndexOf(Shared)) >= 0;)
        {
            services[at] = ServiceDescriptor.Transient<IKeyValueClient>(static provider =>
                new FencedClient(provider.GetRequiredService<DEngineClient>(), provider.GetRequiredService<ServiceFences>().For(provider)?.Election));
        }

        return services;

        bool Has<T>() => services.Any(static service => service.ServiceType == typeof(T));
    }

    public ValueTask<long> PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) => election is null
        ? client.PutAsync(key, value, cancellationToken)
        : Call.Map(WriteAsync(Txn.Do(Txn.Put(key, value)), cancellationToken), static result => result.Revision);

    public ValueTask<ConditionalResult> DeleteAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default) => election is null
        ? client.DeleteAsync(key, cancellationToken)
        : Call.Map(WriteAsync(Txn.Do(Txn.Delete(key)), cancellationToken),
            static result => new ConditionalResult(result.Responses[0].Deleted > 0, result.Revision));

    public ValueTask<ConditionalResult> CompareAndSwapAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) => election is null
        ? client.CompareAndSwapAsync(key, expected, value, cancellationToken)
        : this.CompareAndSwapAsync(key, expected, value, PutOptions.Default, cancellationToken);

    public ValueTask<TxnResult> CommitAsync(Txn transaction, ReadConsistency? consistency = null, CancellationToken cancellationToken = default) =>
        election is null || transaction is null or { IsReadOnly: true }
            ? client.CommitAsync(transaction!, consistency, cancellationToken)
            : WriteAsync(transaction, cancellationToken);

    public ValueTask<KeyValueEntry?> GetAsync(ReadOnlyMemory<byte> key, ReadConsistency? consistency = null, CancellationToken cancellationToken = default) =>
        client.GetAsync(key, consistency, cancellationToken);

    public ValueTask<ScanPage> ScanAsync(
        ReadOnlyMemory<byte> prefix, ReadOnlyMemory<byte>? after = null, int limit = 1000,
        ReadConsistency? consistency = null, CancellationToken cancellationToken = default) =>
        client.ScanAsync(prefix, after, limit, consistency, cancellationToken);

    private static NoLeaderException LeadershipLostError() => new(
        "The write was rejected because this instance has lost leadership. This client belongs to a leader service, or to a task that the service started.");

    private async Call<TxnResult> WriteAsync(Txn transaction, CancellationToken cancellationToken)
    {
        // This is checked locally too, because a restored cluster may still have the key of an election that is over.
        if (election!.Lost.IsCancellationRequested) throw LeadershipLostError();
        TxnResult fenced = await Call.Of(client.CommitAsync(Txn.If(election.IsHeld).Then(transaction), null, cancellationToken));
        return fenced.Succeeded
            ? fenced.Responses[0].Nested! with { StoreRevision = fenced.StoreRevision, AreValuesUnavailable = fenced.AreValuesUnavailable }
            : throw LeadershipLostError();
    }
}
