using DEngine.Engine;
using DEngine.Etcd.Rpc.Rust;
using DEngine.Etcd.Serving;
using DEngine.Network.Answers;
using DEngine.Network.Limits;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using Google.Protobuf;
using Grpc.Core;
using EventKind = DEngine.Etcd.Rpc.Rust.WatchResponse.Types.Kind;
using LongResponse = DEngine.Server.Http.LongResponse;
using Policy = DEngine.Etcd.Rpc.Rust.ClientReadRequest.Types.Policy;
using WatchRequest = DEngine.Etcd.Rpc.Rust.WatchRequest;

namespace DEngine.Etcd.Rust;

/// <summary>The client service of the Rust library d-engine. Every node serves it, so no answer sends a client to the leader.</summary>
internal sealed class RustClientService(EtcdNode node) : RaftClientService.RaftClientServiceBase
{
    /// <summary>Hands the methods of both of d-engine's services to a binder.</summary>
    public static void Bind(ServiceBinderBase binder, EtcdNode node)
    {
        RaftClientService.BindService(binder, new RustClientService(node));
        ClusterManagementService.BindService(binder, new RustClusterService(node));
    }

    public override Task<ClientResponse> HandleClientWrite(ClientWriteRequest request, ServerCallContext context) => AnswerAsync(async () =>
        new ClientResponse { WriteResult = new() { Succeeded = await WriteAsync(node.Enter(context), request.Command, context.CancellationToken).ConfigureAwait(false) } });

    /// <summary>All keys are read at one revision. Those that do not exist are left out.</summary>
    public override Task<ClientResponse> HandleClientRead(ClientReadRequest request, ServerCallContext context) =>
        AnswerAsync(() => CurrentRead.RunAsync(() => ReadAsync(request, context)));

    public override Task<ScanResponse> HandleClientScan(ScanRequest request, ServerCallContext context) => CurrentRead.RunAsync(() => ScanAsync(request, context));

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
                // The first batch says that the watch has begun. Clients learn that from the headers, and then scan.
                if (revision is null)
                    await context.WriteResponseHeadersAsync([]).ConfigureAwait(false);
                else if (batch.Unread is { } unread)
                    await LongProto.WriteEachAsync(new EventList(call.Keys.Service, batch.Revision, unread), ItemMessage.RustEvent, node.Limits.Room, context.GetHttpContext(), ending.Token)
                        .ConfigureAwait(false);
                else if (batch.Events.Count == 0)
                    await responseStream.WriteAsync(new() { EventType = EventKind.Progress, Revision = (ulong)batch.Revision }, ending.Token).ConfigureAwait(false);
                foreach (KeyEvent change in batch.Events) await responseStream.WriteAsync(ItemMessage.RustEventOf(change), ending.Token).ConfigureAwait(false);
                revision = batch.Revision;
            }
        }
        catch (DEngineException lost) when (lost.Code is ErrorCodes.Compacted or ErrorCodes.HistoryChanged)
        {
            WatchResponse canceled = new() { Key = request.Key, EventType = EventKind.Canceled, Error = ErrorCode.WatchBufferOverflow, Revision = (ulong)(revision ?? 0) };
            await responseStream.WriteAsync(canceled, ending.Token).ConfigureAwait(false);
        }
    }

    public override async Task WatchMembership(WatchMembershipRequest request, IServerStreamWriter<MembershipSnapshot> responseStream, ServerCallContext context)
    {
        ClusterView view = node.Enter(context).View;
        using CancellationTokenSource ending = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, node.Stopping);
        long told = -1;
        await foreach (IReadOnlyList<MemberDescription> _ in view.MembershipChanges.WithCancellation(ending.Token).ConfigureAwait(false))
        {
            (IReadOnlyList<EngineMember> members, long index) = await view.GetCommittedMembersAsync(ending.Token).ConfigureAwait(false);
            if (index <= told) continue;
            MembershipSnapshot snapshot = new() { CommittedIndex = (ulong)(told = index) };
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
                // In d-engine a swap leaves the key's time to live as it is.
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
                // The store refuses a time beyond its limit; the bound only keeps it from overflowing first.
                TimeSpan timeToLive = TimeSpan.FromSeconds((long)Math.Min(insert.TtlSecs, (StoreLimits.TimeToLiveMsMax / 1000) + 1));
                _ = await client.PutAsync(insert.Key.Memory, insert.Value.Memory, timeToLive, cancellationToken).ConfigureAwait(false);
                return true;
            default:
                throw new InvalidRequestException("A write needs an insert, a delete or a compare-and-swap.");
        }
    }

    /// <summary>d-engine's clients expect the refusal of a read or write inside its answer. It has no code for logins, so those are gRPC's.</summary>
    private static async Task<ClientResponse> AnswerAsync(Func<Task<ClientResponse>> serve)
    {
        try
        {
            return await serve().ConfigureAwait(false);
        }
        catch (DEngineException refusal) when (refusal is not (UnauthenticatedException or PermissionDeniedException))
        {
            ErrorCode code = refusal.Code switch
            {
                ErrorCodes.UnknownOutcome => ErrorCode.ConnectionTimeout,
                ErrorCodes.NoLeader or ErrorCodes.NotReady => ErrorCode.ClusterUnavailable,
                ErrorCodes.Overloaded => ErrorCode.RateLimited,
                ErrorCodes.StorageFull => ErrorCode.DiskFull,
                _ => ErrorCode.InvalidRequest,
            };
            return new ClientResponse { Error = code, Metadata = new() { DebugMessage = refusal.Message } };
        }
    }

    private static ReadConsistency? ConsistencyOf(ClientReadRequest request) => !request.HasConsistencyPolicy ? null : request.ConsistencyPolicy switch
    {
        Policy.Lease => ReadConsistency.Lease,
        Policy.Linearizable => ReadConsistency.Linearizable,
        Policy.Eventual => ReadConsistency.Eventual,
        _ => throw new InvalidRequestException($"There is no consistency policy {request.ConsistencyPolicy}; there are 0, 1 and 2."),
    };

    /// <summary>Each chunk of keys is asked for, which checks the caller's rights. Once the entries are long, all are sent from the store.</summary>
    private async Task<ClientResponse> ReadAsync(ClientReadRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context, insistsOnConsistency: false);
        ReadConsistency? consistency = ConsistencyOf(request);
        ClientResponse response = new() { ReadData = new() };
        (RangeOptions options, bool isLong) = (new(), false);
        foreach (List<ReadOnlyMemory<byte>> keys in request.KeysInChunks(StoreLimits.OperationsMax))
        {
            isLong |= options.Revision > 0 && response.CalculateSize() > ByteBudget.FreeBytes;
            Txn reads = Txn.Do(keys.Select(key => Txn.Get(key, options)));
            TxnResult result = await call.Store.CommitAsync(reads, consistency, leavesLongUnread: true, context.CancellationToken).ConfigureAwait(false);
            options = options with { Revision = options.Revision > 0 ? options.Revision : result.Revision };
            isLong |= result.Responses.Any(static read => read.IsUnread);
            if (isLong) continue;
            KeyValueEntry[] entries = [.. result.Responses.SelectMany(static read => read.Entries)];
            AnswerMemory.Hold(node, context, entries);
            response.ReadData.Results.AddRange(entries.Select(ItemMessage.PairOf));
        }

        if (!isLong) return response;
        response.ReadData.Results.Clear();
        SendFromStore(response.ReadData, ClientResponse.Types.Read.ResultsFieldNumber, new KeyList(call.Keys.Service, options.Revision, request.KeysFrom), context);
        return response;
    }

    private async Task<ScanResponse> ScanAsync(ScanRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context, insistsOnConsistency: false);
        KeyRange keys = KeyRange.Prefix(request.Prefix.Memory);
        RangeOptions options = new() { Limit = StoreLimits.PageEntriesMax };
        RangeResult page = await call.Store.GetRangeAsync(keys, options, leavesLongUnread: true, context.CancellationToken).ConfigureAwait(false);
        AnswerMemory.Hold(node, context, page.Entries);
        ScanResponse response = new() { Revision = (ulong)page.Revision };
        if (page.More) SendFromStore(response, ScanResponse.EntriesFieldNumber, new RangeList(call.Keys.Service, new(keys, options with { Revision = page.Revision })), context);
        else response.Entries.AddRange(page.Entries.Select(ItemMessage.PairOf));
        return response;
    }

    private void SendFromStore(IMessage owner, int field, StoredList pairs, ServerCallContext context)
    {
        LongAnswer answer = new(node.Limits.Room);
        LongResponse.ReleaseAtEnd(context.GetHttpContext(), pairs);
        _ = answer.Add(owner, field, ItemMessage.Pair, pairs);
        answer.BelongTo(context, isWrite: false);
    }
}
