using System.Diagnostics;
using DEngine.Network.Access;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Store;
using DEngine.Threads;
using DEngine.Tracing;

namespace DEngine.Engine;

/// <content>The channel for history, transactions, leases and watches.</content>
internal sealed partial class EngineClient : IStoreClient, IStoreChannel
{
    private bool _isForRemoteCallers;

    public StoreCalls Calls { get; private set; }

    /// <summary>Set once, before the client is used.</summary>
    public StoreService Service { get; set; } = null!;

    public static InvalidRequestException NoStore() => new("This node has no key-value store: storage.state_machine is \"none\".");

    /// <summary>A client that acts as the caller, and whose watches end when this node hears no leader for long.</summary>
    public EngineClient ForRemoteCallers(Caller caller)
    {
        EngineClient remote = FencedBy(_fence);
        (remote._isForRemoteCallers, remote._caller) = (true, caller);
        return remote;
    }

    async Call<byte[]?> IStoreChannel.ExecuteAsync(CommandBuffer command, CancellationToken cancellationToken)
    {
        ThrowUnlessStore();
        using Activity? activity = StartWrite(command);
        if (Access.IsEnabled) command = await Access.AdmitAsync(_caller, command, cancellationToken).ConfigureAwait(false);
        (OperationOutcome outcome, byte[]? reply) = await SubmitAsync(command, activity, cancellationToken).ConfigureAwait(false);
        while (outcome != OperationOutcome.Unknown && AccessRefusal.In(reply) is not AccessVerdict.Allowed and var verdict)
        {
            command = await Access.ReadmitAsync(_caller, command, verdict, cancellationToken).ConfigureAwait(false);
            (outcome, reply) = await SubmitAsync(command, activity, cancellationToken).ConfigureAwait(false);
        }

        activity?.SetReply(reply);
        return outcome switch
        {
            OperationOutcome.Applied => reply,
            OperationOutcome.Malformed => null,
            _ => throw ErrorOf(outcome, "the key-value store", cancellationToken),
        };
    }

    Call<StoreAnswer> IStoreChannel.QueryAsync(StoreQuery query, ReadConsistency? consistency, CancellationToken cancellationToken) =>
        Call.Of(Service.QueryAsync(_caller, query, consistency, cancellationToken));

    IAsyncEnumerable<WatchBatch> IStoreChannel.WatchAsync(WatchRequest request, CancellationToken cancellationToken) =>
        Service.WatchAsync(_caller, request, _isForRemoteCallers, cancellationToken);
}
