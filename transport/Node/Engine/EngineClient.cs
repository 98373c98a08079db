using DEngine.Core.Service;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Requests;
using DEngine.Network.Responses;
using DEngine.Network.Service;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Store;
using DEngine.Threads;

namespace DEngine.Engine;

/// <summary>
/// The in-process client of the store, used by the application and on behalf of HTTP and gRPC callers. It only translates calls into requests for the
/// <see cref="StoreService"/>.
/// </summary>
internal sealed class EngineClient(StoreService service, RequestContext context) : IKeyValueClient, IStoreClient, IStoreChannel
{
    private static readonly ReplyForm<long> Revision = new(static reply => Simple(reply).Revision);
    private static readonly ReplyForm<ConditionalResult> Conditional =
        new(static reply => Simple(reply) is var read ? new(read.Succeeded, read.Revision) : default);
    private static readonly ReplyForm<byte[]?> Raw = new(static reply => reply.IsEmpty ? null : reply.ToArray()) { IsRaw = true };

    private readonly RequestContext _context = context;

    public StoreCalls Calls => field ??= new StoreCalls(this, service.Limits.Rules);

    public HistoryId History => service.Loop.Counters.Members.History;

    bool IStoreChannel.HasStopped => service.Loop.IsClosed;

    private KeyValueRequests Requests => service.Store is null ? throw RequestErrors.NoStore() : service.Limits;

    public ValueTask<long> PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default)
    {
        try
        {
            return service.ExecuteAsync(_context, Requests.Put(key.Span, value.Span), Revision, cancellationToken);
        }
        catch (DEngineException error)
        {
            return Reject<long>(StoreMethods.Embedded.Put, key, error);
        }
    }

    public ValueTask<ConditionalResult> DeleteAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default)
    {
        try
        {
            return service.ExecuteAsync(_context, Requests.Delete(key.Span), Conditional, cancellationToken);
        }
        catch (DEngineException error)
        {
            return Reject<ConditionalResult>(StoreMethods.Embedded.Delete, key, error);
        }
    }

    public ValueTask<ConditionalResult> CompareAndSwapAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default)
    {
        try
        {
            return service.ExecuteAsync(_context, Requests.CompareAndSwap(key.Span, expected, value.Span), Conditional, cancellationToken);
        }
        catch (DEngineException error)
        {
            return Reject<ConditionalResult>(StoreMethods.Embedded.Swap, key, error);
        }
    }

    public ValueTask<KeyValueEntry?> GetAsync(ReadOnlyMemory<byte> key, ReadConsistency? consistency = null, CancellationToken cancellationToken = default)
    {
        // Without a try block, the entry is built in place instead of being copied three times.
        if (service.Store is null || !service.Limits.Rules.IsKeyLength(key.Length) || !service.TryGet(_context, key, consistency, out KeyValueRecord? found))
            return QueryKeyAsync(key, consistency, cancellationToken);
        if (found is null) return default;
        return new(found.ToEntry());
    }

    /// <summary>Reads a key for a caller that streams the response. Whatever <paramref name="scope"/> does not hold is sent directly from the store.</summary>
    public ValueTask<ReadResult> GetAsync(ReadOnlyMemory<byte> key, ResponseScope scope, ReadConsistency? consistency, CancellationToken cancellationToken)
    {
        Requests.CheckKey(key.Span);
        return service.QueryInScopeAsync(_context, StoreRequest.Get(key), scope, consistency, static read => read, cancellationToken);
    }

    /// <summary>
    /// Scans a prefix for a caller that streams the response. Whatever <paramref name="scope"/> does not hold is sent directly from the store.
    /// </summary>
    public ValueTask<RangeResult> ScanAsync(
        ReadOnlyMemory<byte> prefix, ReadOnlyMemory<byte> after, int limit,
        ResponseScope scope, ReadConsistency? consistency, CancellationToken cancellationToken)
    {
        Requests.CheckScan(prefix.Span, after.Span, limit);
        var scan = new StoreQuery.Scan(prefix, after, limit, KeyValueRequests.ScanBytesMax) { Memory = scope };
        return service.QueryAsync(_context, StoreRequest.Of(scan), consistency, static read => read.Response!.Pages[0], cancellationToken);
    }

    public ValueTask<ScanPage> ScanAsync(
        ReadOnlyMemory<byte> prefix,
        ReadOnlyMemory<byte>? after = null,
        int limit = 1000,
        ReadConsistency? consistency = null,
        CancellationToken cancellationToken = default)
    {
        try
        {
            Requests.CheckScan(prefix.Span, after.GetValueOrDefault().Span, limit);
            var scan = new StoreQuery.Scan(prefix, after.GetValueOrDefault(), limit, KeyValueRequests.ScanBytesMax);
            return service.QueryAsync(_context, StoreRequest.Of(scan), consistency, static read => PageOf(read.Response!.Pages[0]), cancellationToken);
        }
        catch (DEngineException error)
        {
            return Reject<ScanPage>(StoreMethods.Embedded.Scan, prefix, error);
        }
    }

    Call<byte[]?> IStoreChannel.ExecuteAsync(CommandBuffer command, CancellationToken cancellationToken) =>
        service.Store is null ? Call.Failed<byte[]?>(RequestErrors.NoStore()) : service.ExecuteAsync(_context, command, Raw, cancellationToken);

    Call<StoreResponse> IStoreChannel.QueryAsync(StoreQuery query, ReadConsistency? consistency, CancellationToken cancellationToken) => service.Store is null
        ? Call.Failed<StoreResponse>(RequestErrors.NoStore())
        : service.QueryAsync(_context, StoreRequest.Of(query), consistency, static read => read.Response!, cancellationToken);

    IAsyncEnumerable<WatchBatch> IStoreChannel.WatchAsync(WatchRequest request, CancellationToken cancellationToken)
    {
        request.Options.Handle?.OnBegin(History, () => History);
        return service.WatchAsync(_context, request, cancellationToken);
    }

    private static KeyValueReply Simple(ReadOnlySpan<byte> reply) => KeyValueReply.TryRead(reply, out KeyValueReply read) ? read : default;

    private static ScanPage PageOf(RangeResult page) => new(page.Entries, page.Revision, page.More);

    private ValueTask<T> Reject<T>(RequestMethod method, ReadOnlyMemory<byte> key, DEngineException error)
    {
        service.Count(_context, method, error, service.Now, key);
        return ValueTask.FromException<T>(error);
    }

    private ValueTask<KeyValueEntry?> QueryKeyAsync(ReadOnlyMemory<byte> key, ReadConsistency? consistency, CancellationToken cancellationToken)
    {
        try
        {
            Requests.CheckKey(key.Span);
            return service.QueryAsync(_context, StoreRequest.Get(key), consistency, static read => read.Entry, cancellationToken);
        }
        catch (DEngineException error)
        {
            return Reject<KeyValueEntry?>(StoreMethods.Embedded.Get, key, error);
        }
    }
}
