using System.Diagnostics;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Store;

namespace DEngine.Engine;

/// <content>The channel for history, transactions, leases and watches.</content>
internal sealed partial class EngineClient : IStoreClient, IStoreChannel
{
    private bool _isForRemoteCallers;

    public StoreCalls Calls { get; private set; }

    /// <summary>Set once, before the client is used.</summary>
    public StoreService Service { get; set; } = null!;

    public static InvalidRequestException NoStore() => new("This node has no key-value store: storage.state_machine is \"none\".");

    /// <summary>A client whose watches end when this node hears no leader for long.</summary>
    public EngineClient ForRemoteCallers()
    {
        EngineClient remote = FencedBy(_fence);
        remote._isForRemoteCallers = true;
        return remote;
    }

    async ValueTask<byte[]?> IStoreChannel.ExecuteAsync(CommandBuffer command, CancellationToken cancellationToken)
    {
        ThrowUnlessStore();
        using Activity? activity = EngineActivities.Start("dengine.write");
        (OperationOutcome outcome, byte[]? reply) = await SubmitAsync(command, activity, cancellationToken).ConfigureAwait(false);
        return outcome switch
        {
            OperationOutcome.Applied => reply,
            OperationOutcome.Malformed => null,
            _ => throw ErrorOf(outcome, "the key-value store", cancellationToken),
        };
    }

    ValueTask<StoreAnswer> IStoreChannel.QueryAsync(StoreQuery query, ReadConsistency? consistency, CancellationToken cancellationToken) =>
        Service.QueryAsync(query, consistency, cancellationToken);

    IAsyncEnumerable<WatchBatch> IStoreChannel.WatchAsync(WatchRequest request, CancellationToken cancellationToken) =>
        Service.WatchAsync(request, _isForRemoteCallers, cancellationToken);
}
