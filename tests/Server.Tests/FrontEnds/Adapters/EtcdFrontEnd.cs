using System.Runtime.CompilerServices;
using DEngine.Etcd.Rpc;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using Google.Protobuf;
using Grpc.Core;
using Bytes = System.ReadOnlyMemory<byte>;
using Rpc = DEngine.Etcd.Rpc;

namespace DEngine.Server.Tests.FrontEnds.Adapters;

/// <summary>Adapts etcd's API, over gRPC or JSON. Like etcd's clients, it recognizes an error by its status and its full text.</summary>
internal sealed class EtcdFrontEnd(IEtcdWire wire, string? user, string? password) : IKeyValueClient
{
    private static readonly Dictionary<(StatusCode Status, string Text), string> Codes = new()
    {
        [(StatusCode.InvalidArgument, "etcdserver: key is not provided")] = ErrorCodes.InvalidRequest,
        [(StatusCode.InvalidArgument, "etcdserver: too many operations in txn request")] = ErrorCodes.InvalidRequest,
        [(StatusCode.InvalidArgument, "etcdserver: duplicate key given in txn request")] = ErrorCodes.InvalidRequest,
        [(StatusCode.OutOfRange, "etcdserver: too large lease TTL")] = ErrorCodes.InvalidRequest,
        [(StatusCode.InvalidArgument, "etcdserver: request is too large")] = ErrorCodes.TooLarge,
        [(StatusCode.InvalidArgument, "etcdserver: key not found")] = ErrorCodes.KeyNotFound,
        [(StatusCode.NotFound, "etcdserver: requested lease not found")] = ErrorCodes.LeaseNotFound,
        [(StatusCode.FailedPrecondition, "etcdserver: lease already exists")] = ErrorCodes.LeaseExists,
        [(StatusCode.OutOfRange, "etcdserver: mvcc: required revision has been compacted")] = ErrorCodes.Compacted,
        [(StatusCode.OutOfRange, "etcdserver: mvcc: required revision is a future revision")] = ErrorCodes.FutureRevision,
        [(StatusCode.ResourceExhausted, "etcdserver: too many requests")] = ErrorCodes.Overloaded,
        [(StatusCode.ResourceExhausted, "etcdserver: mvcc: database space exceeded")] = ErrorCodes.StorageFull,
        [(StatusCode.Unavailable, "etcdserver: no leader")] = ErrorCodes.NoLeader,
        [(StatusCode.Unavailable, "etcdserver: server stopped")] = ErrorCodes.NotReady,
        [(StatusCode.Unavailable, "etcdserver: request timed out")] = ErrorCodes.UnknownOutcome,
        [(StatusCode.InvalidArgument, "etcdserver: user name is empty")] = ErrorCodes.Unauthenticated,
        [(StatusCode.InvalidArgument, "etcdserver: authentication failed, invalid user ID or password")] = ErrorCodes.Unauthenticated,
        [(StatusCode.Unauthenticated, "etcdserver: invalid auth token")] = ErrorCodes.Unauthenticated,
        [(StatusCode.PermissionDenied, "etcdserver: permission denied")] = ErrorCodes.PermissionDenied,
    };

    private string? _token;

    public async ValueTask<long> PutAsync(Bytes key, Bytes value, CancellationToken cancellationToken = default) =>
        (await CallAsync<PutResponse>(("KV", "Put", "kv/put"), new PutRequest { Key = Of(key), Value = Of(value) })).Header.Revision;

    public async ValueTask<KeyValueEntry?> GetAsync(Bytes key, ReadConsistency? consistency = null, CancellationToken cancellationToken = default)
    {
        RangeRequest request = new() { Key = Of(key), Serializable = consistency == ReadConsistency.Eventual };
        return (await CallAsync<RangeResponse>(("KV", "Range", "kv/range"), request)).Kvs is [var entry] ? EntryOf(entry) : null;
    }

    public async ValueTask<ConditionalResult> DeleteAsync(Bytes key, CancellationToken cancellationToken = default)
    {
        DeleteRangeResponse response = await CallAsync<DeleteRangeResponse>(("KV", "DeleteRange", "kv/deleterange"), new DeleteRangeRequest { Key = Of(key) });
        return new ConditionalResult(response.Deleted > 0, response.Header.Revision);
    }

    public async ValueTask<ConditionalResult> CompareAndSwapAsync(Bytes key, Bytes? expected, Bytes value, CancellationToken cancellationToken = default)
    {
        TxnResult result =
            await CommitAsync(Txn.If(expected is { } known ? Txn.Value(key).Is(known) : Txn.Absent(key)).Then(Txn.Put(key, value)), null, cancellationToken);
        return new ConditionalResult(result.Succeeded, result.Revision);
    }

    public async ValueTask<ScanPage> ScanAsync(
        Bytes prefix, Bytes? after = null, int limit = 1000, ReadConsistency? consistency = null, CancellationToken cancellationToken = default)
    {
        KeyRange keys = after is { IsEmpty: false } last ? KeyRange.Between((byte[])[.. last.Span, 0], KeyRange.Prefix(prefix).End) : KeyRange.Prefix(prefix);
        RangeResult page = await GetRangeAsync(keys, new() { Limit = limit, Consistency = consistency }, cancellationToken);
        return new ScanPage(page.Entries, page.Revision, page.More);
    }

    public async ValueTask<RangeResult> GetRangeAsync(KeyRange keys, RangeOptions? options = null, CancellationToken cancellationToken = default)
    {
        RangeResponse page = await CallAsync<RangeResponse>(("KV", "Range", "kv/range"), Of(keys, options ?? new(), options?.Consistency));
        return new RangeResult([.. page.Kvs.Select(EntryOf)], page.More, page.Count, page.Header.Revision);
    }

    public async ValueTask<TxnResult> CommitAsync(Txn transaction, ReadConsistency? consistency = null, CancellationToken cancellationToken = default)
    {
        Rpc.TxnResponse response = await CallAsync<Rpc.TxnResponse>(("KV", "Txn", "kv/txn"), Of(transaction, consistency));
        return ResultOf(response, response.Header.Revision);
    }

    /// <summary>Returns the requested revision, because etcd's response does not contain the oldest one.</summary>
    public async ValueTask<long> CompactAsync(long revision, CancellationToken cancellationToken = default)
    {
        await CallAsync<CompactionResponse>(("KV", "Compact", "kv/compaction"), new CompactionRequest { Revision = revision });
        return revision;
    }

    public async IAsyncEnumerable<WatchBatch> WatchAsync(
        KeyRange keys, KeyWatchOptions? options = null, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        options ??= new();
        WatchCreateRequest request = new() { Key = StartOf(keys), RangeEnd = EndOf(keys), StartRevision = options.FromRevision, PrevKv = options.WithPrevious };
        if (options.SkipPuts) request.Filters.Add(WatchCreateRequest.Types.FilterType.Noput);
        if (options.SkipDeletes) request.Filters.Add(WatchCreateRequest.Types.FilterType.Nodelete);
        await using IAsyncEnumerator<WatchResponse> responses = wire
            .CallAsync<WatchResponse>(("Watch", "Watch", "watch"), new Rpc.WatchRequest { CreateRequest = request },
                await AuthenticateAsync(), cancellationToken).GetAsyncEnumerator(cancellationToken);
        while (await TranslatedAsync(responses.MoveNextAsync()))
        {
            WatchResponse response = responses.Current;
            if (response.CompactRevision > 0) throw new RevisionCompactedException(response.CompactRevision);
            if (response.Canceled) throw new InvalidRequestException(response.CancelReason, CodeOfCancellation(response.CancelReason));
            if (response.Events.Count == 0) yield return new WatchBatch(response.Header.Revision, []);
            else Assert.InRange(response.Events[^1].Kv.ModRevision, 1, response.Header.Revision);

            // A response of etcd's API may have several revisions.
            foreach (var events in response.Events.GroupBy(change => change.Kv.ModRevision))
            {
                yield return new WatchBatch(events.Key, [.. events.Select(change => new KeyEvent(
                    Enum.Parse<KeyEventType>(change.Type.ToString()), EntryOf(change.Kv), change.PrevKv is null ? null : EntryOf(change.PrevKv)))]);
            }
        }

        throw new InvalidRequestException("the stream has ended", Cases.Unreachable);
    }

    public async ValueTask<LeaseInfo> GrantLeaseAsync(TimeSpan timeToLive, long id = 0, CancellationToken cancellationToken = default)
    {
        LeaseGrantResponse lease =
            await CallAsync<LeaseGrantResponse>(("Lease", "LeaseGrant", "lease/grant"), new LeaseGrantRequest { ID = id, TTL = (long)timeToLive.TotalSeconds });
        return LeaseOf(lease.ID, lease.TTL, lease.TTL);
    }

    public async ValueTask<LeaseInfo?> RenewLeaseAsync(long id, CancellationToken cancellationToken = default) =>
        await CallAsync<LeaseKeepAliveResponse>(("Lease", "LeaseKeepAlive", "lease/keepalive"), new LeaseKeepAliveRequest { ID = id }) is { TTL: > 0 } lease
            ? LeaseOf(lease.ID, lease.TTL, lease.TTL)
            : null;

    public async ValueTask<bool> RevokeLeaseAsync(long id, CancellationToken cancellationToken = default)
    {
        Task<LeaseRevokeResponse> call = CallAsync<LeaseRevokeResponse>(("Lease", "LeaseRevoke", "lease/revoke"), new LeaseRevokeRequest { ID = id });
        return await call.OutcomeAsync() != ErrorCodes.LeaseNotFound && await call is not null;
    }

    public async ValueTask<LeaseInfo?> GetLeaseAsync(long id, bool withKeys = false, CancellationToken cancellationToken = default) =>
        await CallAsync<LeaseTimeToLiveResponse>(("Lease", "LeaseTimeToLive", "lease/timetolive"),
            new LeaseTimeToLiveRequest { ID = id, Keys = withKeys }) is { TTL: >= 0 } lease
            ? LeaseOf(lease.ID, lease.GrantedTTL, lease.TTL) with { Keys = [.. lease.Keys.Select(key => key.Memory)] }
            : null;

    /// <summary>etcd lists ids only.</summary>
    public async IAsyncEnumerable<LeaseInfo> ListLeasesAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        LeaseLeasesResponse list = await CallAsync<LeaseLeasesResponse>(("Lease", "LeaseLeases", "lease/leases"), new LeaseLeasesRequest());
        foreach (LeaseStatus lease in list.Leases) yield return LeaseOf(lease.ID, 0, 0);
    }

    private static ByteString Of(Bytes bytes) => UnsafeByteOperations.UnsafeWrap(bytes);

    /// <summary>Encodes the start of a range. A single zero byte means unbounded.</summary>
    private static ByteString StartOf(KeyRange keys) => keys is { IsSingleKey: false, Start.IsEmpty: true } ? ByteString.CopyFrom(0) : Of(keys.Start);

    private static ByteString EndOf(KeyRange keys) => keys is { IsSingleKey: false, End.IsEmpty: true } ? ByteString.CopyFrom(0) : Of(keys.End);

    // The store's enums for sort orders, targets and results have the same values as etcd's.
    private static RangeRequest Of(KeyRange keys, RangeOptions options, ReadConsistency? consistency) => new()
    {
        Key = StartOf(keys),
        RangeEnd = EndOf(keys),
        Limit = options.Limit,
        Revision = options.Revision,
        SortTarget = (RangeRequest.Types.SortTarget)options.OrderBy,
        SortOrder = options.Descending ? RangeRequest.Types.SortOrder.Descend : RangeRequest.Types.SortOrder.None,
        Serializable = consistency == ReadConsistency.Eventual,
        KeysOnly = options.KeysOnly,
        CountOnly = options.CountOnly,
        MinModRevision = options.MinRevision,
        MaxModRevision = options.MaxRevision,
        MinCreateRevision = options.MinCreateRevision,
        MaxCreateRevision = options.MaxCreateRevision,
    };

    private static TxnRequest Of(Txn transaction, ReadConsistency? consistency) => new()
    {
        Compare = { transaction.Conditions.Select(Of) },
        Success = { transaction.Success.Select(operation => RequestOf(operation, consistency)) },
        Failure = { transaction.Failure.Select(operation => RequestOf(operation, consistency)) },
    };

    private static Compare Of(TxnCondition condition)
    {
        Compare compare = condition.Target switch
        {
            CompareTarget.Version => new() { Version = condition.Number },
            CompareTarget.CreateRevision => new() { CreateRevision = condition.Number },
            CompareTarget.Revision => new() { ModRevision = condition.Number },
            CompareTarget.Lease => new() { Lease = condition.Number },
            _ => new() { Value = Of(condition.Value) },
        };
        (compare.Key, compare.RangeEnd) = (StartOf(condition.Keys), EndOf(condition.Keys));
        (compare.Target, compare.Result) = ((Compare.Types.CompareTarget)condition.Target, (Compare.Types.CompareResult)condition.Result);
        return compare;
    }

    private static RequestOp RequestOf(TxnOperation operation, ReadConsistency? consistency) => operation switch
    {
        PutOperation { Options: { TimeToLive: null } options } put => new()
        {
            RequestPut = new()
            {
                Key = Of(put.Key),
                Value = Of(put.Value),
                Lease = options.Lease,
                PrevKv = options.WithPrevious,
                IgnoreLease = options.KeepLease,
                IgnoreValue = options.KeepValue,
            },
        },
        DeleteOperation delete =>
            new() { RequestDeleteRange = new() { Key = StartOf(delete.Keys), RangeEnd = EndOf(delete.Keys), PrevKv = delete.WithPrevious } },
        GetOperation get => new() { RequestRange = Of(get.Keys, get.Options, consistency) },
        Txn nested => new() { RequestTxn = Of(nested, consistency) },
        _ => throw new NotSupportedException("etcd has no put with a time to live"),
    };

    private static KeyValueEntry EntryOf(KeyValue entry) =>
        new(entry.Key.Memory, entry.Value.Memory, entry.ModRevision) { CreateRevision = entry.CreateRevision, Version = entry.Version, Lease = entry.Lease };

    private static TxnResult ResultOf(Rpc.TxnResponse result, long revision) =>
        new(result.Succeeded, revision, [.. result.Responses.Select(response => response switch
    {
        { ResponsePut: { } put } => new TxnResponse(TxnResponseKind.Put, put.PrevKv is null ? [] : [EntryOf(put.PrevKv)]),
        { ResponseDeleteRange: { } delete } => new TxnResponse(TxnResponseKind.Delete, [.. delete.PrevKvs.Select(EntryOf)]) { Deleted = delete.Deleted },
        { ResponseRange: { } get } => new TxnResponse(TxnResponseKind.Get, [.. get.Kvs.Select(EntryOf)]) { More = get.More, Count = get.Count },
        _ => new TxnResponse(TxnResponseKind.Txn, []) { Nested = ResultOf(response.ResponseTxn, revision) },
    })]);

    private static LeaseInfo LeaseOf(long id, long seconds, long secondsLeft) => new(id, TimeSpan.FromSeconds(seconds), TimeSpan.FromSeconds(secondsLeft));

    /// <summary>Maps a cancel reason to an error code. A watch is rejected in a response, which has a text but no status.</summary>
    private static string CodeOfCancellation(string reason) =>
        Codes.Where(known => reason == $"rpc error: code = {known.Key.Status} desc = {known.Key.Text}").Select(known => known.Value).FirstOrDefault()
        ?? (reason.Contains("max_watcher_count", StringComparison.Ordinal) ? ErrorCodes.Overloaded : reason);

    private static async Task<T> TranslatedAsync<T>(ValueTask<T> step)
    {
        try
        {
            return await step;
        }
        catch (RpcException error)
        {
            (StatusCode status, string text) = (error.StatusCode, error.Status.Detail);
            throw new InvalidRequestException(text,
                Codes.GetValueOrDefault((status, text)) ?? (status, text.StartsWith("dengine: ", StringComparison.Ordinal)) switch
                {
                    (StatusCode.InvalidArgument, true) => ErrorCodes.InvalidRequest,
                    (StatusCode.Unavailable, true) => ErrorCodes.NotReady,
                    _ => error.Status.DebugException is null ? $"{status}: {text}" : Cases.Unreachable,
                });
        }
    }

    private async Task<T> CallAsync<T>((string Service, string Method, string Path) route, IMessage request)
        where T : class, IMessage<T>, new() =>
            await TranslatedAsync(wire.CallAsync<T>(route, request, await AuthenticateAsync(), CancellationToken.None).SingleAsync());

    private async Task<string?> AuthenticateAsync() => user is null ? null : _token ??= (await TranslatedAsync(wire.CallAsync<AuthenticateResponse>(
        ("Auth", "Authenticate", "auth/authenticate"), new AuthenticateRequest { Name = user, Password = password }, null, CancellationToken.None)
            .SingleAsync())).Token;
}
