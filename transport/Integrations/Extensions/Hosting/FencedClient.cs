using DEngine.Protocol.Messages;
using DEngine.Store;
using DEngine.Threads;
using Microsoft.Extensions.DependencyInjection;

namespace DEngine.DependencyInjection;

/// <summary>
/// The client that an application with elected services injects. For such a service, each change of keys is a transaction that holds only while its election does.
/// It is not disposable, so no scope ends the client behind it.
/// </summary>
/// <param name="client">The application's.</param>
/// <param name="election">Null: it is not for such a service, and only passes calls on.</param>
internal sealed class FencedClient(DEngineClient client, KeyLeadership? election) : IKeyValueClient, IStoreClient
{
    /// <summary>Without elected services, all get the client itself.</summary>
    public static ServiceDescriptor Shared { get; } = ServiceDescriptor.Singleton<IKeyValueClient>(static provider => provider.GetRequiredService<DEngineClient>());

    public StoreCalls Calls => StoreCalls.Of(client);

    public IKeyValueClient Unfenced => client;

    /// <summary>Puts this class in the place of <see cref="Shared"/>, once the application has both a client and a leader service, and no node.</summary>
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
        : Call.Map(WriteAsync(Txn.Do(Txn.Delete(key)), cancellationToken), static result => new ConditionalResult(result.Responses[0].Deleted > 0, result.Revision));

    public ValueTask<ConditionalResult> CompareAndSwapAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) => election is null
        ? client.CompareAndSwapAsync(key, expected, value, cancellationToken)
        : this.CompareAndSwapAsync(key, expected, value, PutOptions.Default, cancellationToken);

    public ValueTask<TxnResult> CommitAsync(Txn transaction, ReadConsistency? consistency = null, CancellationToken cancellationToken = default) =>
        election is null || transaction is null or { IsReadOnly: true } ? client.CommitAsync(transaction!, consistency, cancellationToken) : WriteAsync(transaction, cancellationToken);

    public ValueTask<KeyValueEntry?> GetAsync(ReadOnlyMemory<byte> key, ReadConsistency? consistency = null, CancellationToken cancellationToken = default) =>
        client.GetAsync(key, consistency, cancellationToken);

    public ValueTask<ScanPage> ScanAsync(
        ReadOnlyMemory<byte> prefix, ReadOnlyMemory<byte>? after = null, int limit = 1000, ReadConsistency? consistency = null, CancellationToken cancellationToken = default) =>
        client.ScanAsync(prefix, after, limit, consistency, cancellationToken);

    private static NoLeaderException Deposed() => new(
        "The write was rejected because this instance has lost leadership. This client belongs to a leader service, or to a task that the service started.");

    private async Call<TxnResult> WriteAsync(Txn transaction, CancellationToken cancellationToken)
    {
        // A restored cluster may have the key of an election that is over.
        if (election!.Lost.IsCancellationRequested) throw Deposed();
        TxnResult fenced = await Call.Of(client.CommitAsync(Txn.If(election.IsHeld).Then(transaction), null, cancellationToken));
        return fenced.Succeeded ? fenced.Responses[0].Nested! with { StoreRevision = fenced.StoreRevision, AreValuesUnavailable = fenced.AreValuesUnavailable } : throw Deposed();
    }
}
