using DEngine.Engine;
using DEngine.Etcd.Rpc.Rust;
using DEngine.Etcd.Serving;
using DEngine.Network.Responses;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using Google.Protobuf;
using Grpc.Core;
using EventKind = DEngine.Etcd.Rpc.Rust.WatchResponse.Types.Kind;
using Policy = DEngine.Etcd.Rpc.Rust.ClientReadRequest.Types.Policy;
using WatchRequest = DEngine.Etcd.Rpc.Rust.WatchRequest;

namespace DEngine.Etcd.Rust;

/// <summary>The client service of the Rust library d-engine. Every node serves it, so no response redirects a client to the leader.</summary>
internal sealed class RustClientService(EtcdNode node) : RaftClientService.RaftClientServiceBase
{
    private static readonly RangeOptions Counting = new() { CountOnly = true };

    /// <summary>Registers the methods of both d-engine services with a binder.</summary>
    public static void Bind(ServiceBinderBase binder, EtcdNode node)
    {
        RaftClientService.BindService(binder, new RustClientService(node));
        ClusterManagementService.BindService(binder, new RustClusterService(node));
    }

    public override Task<ClientResponse> HandleClientWrite(ClientWriteRequest request, ServerCallContext context) => RespondAsync(async () =>
    {
        EtcdCall call = node.Enter(context, followsEtcd: false);
        bool succeeded = await WriteAsync(call, request.Command, context.CancellationToken).ConfigureAwait(false);
        return new ClientResponse { WriteResult = new() { Succeeded = succeeded } };
    });

    /// <summary>Reads all requested keys at one revision. Keys that do not exist are omitted.</summary>
    public override Task<ClientResponse> HandleClientRead(ClientReadRequest request, ServerCallContext context) =>
        RespondAsync(() => ReadAsync(request, context));

    public override async Task<ScanResponse> HandleClientScan(ScanRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context, followsEtcd: false);
        (ResponseScope scope, RangeOptions options) = (call.ScopeOf(context), new() { Limit = StoreLimits.PageEntriesMax });
        RangeResult page =
            await call.Store.GetRangeAsync(KeyRange.Prefix(request.Prefix.Memory), options, scope, context.CancellationToken).ConfigureAwait(false);
        ScanResponse response = new() { Revision = (ulong)page.Revision };
        if (page.Unread is { } unread) SendFromStore(response, ScanResponse.EntriesFieldNumber, new RangeList(scope, unread.Query), context);
        else response.Entries.AddRange(page.Entries.Select(ItemMessage.PairOf));
        return response;
    }

    public override async Task Watch(WatchRequest request, IServerStreamWriter<WatchResponse> responseStream, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context, mayWatch: true);
        using CancellationTokenSource ending = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, node.Stopping);
        KeyRange keys = request.Prefix ? KeyRange.Prefix(request.Key.Memory) : KeyRange.Key(request.Key.Memory);
        KeyWatchOptions options = new() { WithPrevious = request.PrevKv, WithProgress = true, LeavesLongUnread = true };
        long? revision = null;
        try
        {
            await foreach (WatchBatch batch in call.Client.WatchAsync(keys, options, ending.Token).ConfigureAwait(false))
            {
                // The first batch signals that the watch is established. Clients learn that from the response headers, and then scan.
                if (revision is null)
                    await context.WriteResponseHeadersAsync([]).ConfigureAwait(false);
                else if (batch.Unread is { } unread)
                    await SendFromStoreAsync(call, batch.Revision, unread, context, ending.Token).ConfigureAwait(false);
                else if (batch.Events.Count == 0)
                    await responseStream.WriteAsync(new() { EventType = EventKind.Progress, Revision = (ulong)batch.Revision }, ending.Token)
                        .ConfigureAwait(false);
                foreach (KeyEvent change in batch.Events) await responseStream.WriteAsync(ItemMessage.RustEventOf(change), ending.Token).ConfigureAwait(false);
                revision = batch.Revision;
            }
        }
        catch (DEngineException lost) when (lost.Code is ErrorCodes.Compacted or ErrorCodes.HistoryChanged)
        {
            WatchResponse canceled = new()
            {
                Key = request.Key,
                EventType = EventKind.Canceled,
                Error = ErrorCode.WatchBufferOverflow,
                Revision = (ulong)(revision ?? 0),
            };
            await responseStream.WriteAsync(canceled, ending.Token).ConfigureAwait(false);
        }
    }

    public override async Task WatchMembership(
        WatchMembershipRequest request, IServerStreamWriter<MembershipSnapshot> responseStream, ServerCallContext context)
    {
        ClusterView view = node.Enter(context).View;
        using CancellationTokenSource ending = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, node.Stopping);
        long reported = -1;
        await foreach (IReadOnlyList<MemberDescription> _ in view.MembershipChanges.WithCancellation(ending.Token).ConfigureAwait(false))
        {
            (IReadOnlyList<EngineMember> members, long index) = await view.GetCommittedMembersAsync(ending.Token).ConfigureAwait(false);
            if (index <= reported) continue;
            MembershipSnapshot snapshot = new() { CommittedIndex = (ulong)(reported = index) };
            foreach (EngineMember member in members) (member.IsVoter ? snapshot.Members : snapshot.Learners).Add(member.Id);
            await responseStream.WriteAsync(snapshot, ending.Token).ConfigureAwait(false);
        }

        throw EtcdErrors.Stopped();
    }

    /// <returns>False only for a swap whose comparison has failed: deleting an absent key succeeds in d-engine.</returns>
    private static async Task<bool> WriteAsync(EtcdCall call, ClientWriteRequest.Types.Command? command, CancellationToken cancellationToken)
    {
        IKeyValueClient client = call.Client;
        switch (command)
        {
            case { CompareAndSwap: { HasExpectedValue: true } swap } when call.Keys.Service.HasHistory:
                // In d-engine, a compare-and-swap leaves the key's TTL unchanged.
                Txn replace = Txn.If(Txn.Value(KeyRange.Key(swap.Key.Memory)).Is(swap.ExpectedValue.Memory))
                    .Then(Txn.Put(swap.Key.Memory, swap.NewValue.Memory, new PutOptions { KeepLease = true }));
                return (await client.CommitAsync(replace, null, cancellationToken).ConfigureAwait(false)).Succeeded;
            case { CompareAndSwap: { } swap }:
                ReadOnlyMemory<byte>? expected = (swap.HasExpectedValue ? swap.ExpectedValue : null)?.Memory;
                return (await client.CompareAndSwapAsync(swap.Key.Memory, expected, swap.NewValue.Memory, cancellationToken).ConfigureAwait(false)).Succeeded;
            case { Delete: { } delete }:
                _ = await client.DeleteAsync(delete.Key.Memory, cancellationToken).ConfigureAwait(false);
                return true;
            case { Insert: { TtlSecs: 0 } insert }:
                _ = await client.PutAsync(insert.Key.Memory, insert.Value.Memory, cancellationToken).ConfigureAwait(false);
                return true;
            case { Insert: { } insert }:
                // The store rejects a TTL above its limit. This bound only prevents an overflow before that check.
                TimeSpan timeToLive = TimeSpan.FromSeconds((long)Math.Min(insert.TtlSecs, (StoreLimits.TimeToLiveMsMax / 1000) + 1));
                _ = await client.PutAsync(insert.Key.Memory, insert.Value.Memory, timeToLive, cancellationToken).ConfigureAwait(false);
                return true;
            default:
                throw new InvalidRequestException("The write request has no operation. Specify an insert, a delete or a compare-and-swap.");
        }
    }

    /// <summary>
    /// Runs a read or write, and returns a rejection inside the response, where d-engine clients expect it. d-engine has no codes for authentication and
    /// permission errors, so those remain gRPC errors.
    /// </summary>
    private static async Task<ClientResponse> RespondAsync(Func<Task<ClientResponse>> serve)
    {
        try
        {
            return await serve().ConfigureAwait(false);
        }
        catch (DEngineException rejection) when (rejection is not (UnauthenticatedException or PermissionDeniedException))
        {
            ErrorCode code = rejection.Code switch
            {
                ErrorCodes.UnknownOutcome => ErrorCode.ConnectionTimeout,
                ErrorCodes.NoLeader or ErrorCodes.NotReady => ErrorCode.ClusterUnavailable,
                ErrorCodes.Overloaded => ErrorCode.RateLimited,
                ErrorCodes.StorageFull => ErrorCode.DiskFull,
                _ => ErrorCode.InvalidRequest,
            };
            return new ClientResponse { Error = code, Metadata = new() { DebugMessage = rejection.Message } };
        }
    }

    private static ReadConsistency? ConsistencyOf(ClientReadRequest request) => !request.HasConsistencyPolicy ? null : request.ConsistencyPolicy switch
    {
        Policy.Lease => ReadConsistency.Lease,
        Policy.Linearizable => ReadConsistency.Linearizable,
        Policy.Eventual => ReadConsistency.Eventual,
        _ => throw new InvalidRequestException(
            $"Unknown consistency policy {request.ConsistencyPolicy}. The valid values are 0 (lease), 1 (linearizable) and 2 (eventual)."),
    };

    private async Task<ClientResponse> ReadAsync(ClientReadRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context, followsEtcd: false);
        (ResponseScope scope, ReadConsistency? consistency) = (call.ScopeOf(context), ConsistencyOf(request));
        ClientResponse response = new() { ReadData = new() };
        if (request.KeysInChunks(StoreLimits.OperationsMax).Take(2).ToArray() is [var few])
        {
            TxnResult read = await call.Store.CommitAsync(Txn.Do(few.Select(static key => Txn.Get(key))),
                consistency, scope, context.CancellationToken).ConfigureAwait(false);
            if (read.Responses.Select(static get => get.Unread).OfType<UnreadPage>().FirstOrDefault() is { } unread)
                SendFromStore(response.ReadData, ClientResponse.Types.Read.ResultsFieldNumber,
                    new KeyList(scope, unread.Query.Options.Revision, request.KeysFrom), context);
            else
                response.ReadData.Results.AddRange(read.Responses.SelectMany(static get => get.Entries).Select(ItemMessage.PairOf));
            return response;
        }

        KeyList? pairs = null;

        // An initial query confirms the state before the read view is opened. The keys are queried afterwards, which checks the caller's permissions (A1).
        foreach (List<ReadOnlyMemory<byte>> keys in request.KeysInChunks(StoreLimits.OperationsMax))
        {
            if (pairs is null) _ = await call.Store.CommitAsync(Txn.Do(), consistency, context.CancellationToken).ConfigureAwait(false);
            pairs ??= KeyList.OfNewest(scope, request.KeysFrom);
            _ = await call.Store.CommitAsync(Txn.Do(keys.Select(static key => Txn.Get(key, Counting))),
                ReadConsistency.Eventual, context.CancellationToken).ConfigureAwait(false);
        }

        if (pairs is not null) SendFromStore(response.ReadData, ClientResponse.Types.Read.ResultsFieldNumber, pairs, context);
        return response;
    }

    private async Task SendFromStoreAsync(EtcdCall call, long revision, UnreadEvents events, ServerCallContext context, CancellationToken cancellationToken)
    {
        using ResponseScope scope = new(call.Keys.Service, node.Limits.ResponsePool);
        await LongProto.WriteEachAsync(new EventList(scope, revision, events), ItemMessage.RustEvent,
            scope.Pool, context.GetHttpContext(), cancellationToken).ConfigureAwait(false);
    }

    private void SendFromStore(IMessage owner, int field, StoredList pairs, ServerCallContext context)
    {
        StreamedResponse response = new(node.Limits.ResponsePool);
        _ = response.Add(owner, field, ItemMessage.Pair, pairs);
        response.AttachTo(context, isWrite: false);
    }
}
