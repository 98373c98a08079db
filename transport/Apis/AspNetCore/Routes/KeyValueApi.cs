using DEngine.Configuration;
using DEngine.Engine;
using DEngine.Network.Requests;
using DEngine.Network.Responses;
using DEngine.Network.Service;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Store;

namespace DEngine.Server.Http;

/// <summary>Serves keys and values over HTTP. Every node accepts requests, and the engine forwards to the leader what only the leader can do.</summary>
internal sealed class KeyValueApi(NodeHandle node, HttpRequestLimits limits, ReadConsistencyOptions reads)
{
    private const int ScanLimitDefault = 100;

    private static readonly string[] ScanNames = ["prefix", "start", "end", "after", "consistency", "encoding", .. NamedFields.RangeOptionNames];

    private StoreService Service => node.Require().Store.Service;

    public async Task PutAsync(HttpContext context, IKeyValueClient client)
    {
        const RequestFields required = RequestFields.Key | RequestFields.Value;
        const RequestFields optional = RequestFields.Encoding | RequestFields.TtlSecs | RequestFields.Lease;
        RequestBody body = await RequestReader.ReadAsync(context, required, optional, limits, limits.BodyBytesMax).ConfigureAwait(false);
        RequestNotes.Of(context)?.Key = body.Key;
        long revision = body is { Lease: 0, TimeToLive: null }
            ? await client.PutAsync(body.Key, body.Value, context.RequestAborted).ConfigureAwait(false)
            : await client.PutAsync(body.Key, body.Value, new PutOptions { Lease = body.Lease, TimeToLive = body.TimeToLive }, context.RequestAborted)
                .ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, revision, static (json, revision) => json.WriteNumber("revision"u8, revision)).ConfigureAwait(false);
    }

    public async Task DeleteAsync(HttpContext context, IKeyValueClient client)
    {
        RequestBody body = await RequestReader.ReadAsync(
            context, RequestFields.None, RequestFields.Key | RequestFields.Prefix | RequestFields.Limit, limits, limits.BodyBytesMax).ConfigureAwait(false);
        RequestNotes.Of(context)?.Key = body.Key;
        if (body.Has(RequestFields.Prefix)) await RevertibleDeletion.DemandAsync(context, node.Require().Store, body.Key).ConfigureAwait(false);
        (DeleteResult result, KeyRange? left) = body.Given switch
        {
            RequestFields.Key => (Counted(await client.DeleteAsync(body.Key, context.RequestAborted).ConfigureAwait(false)), default(KeyRange?)),
            RequestFields.Prefix =>
                (await client.DeleteRangeAsync(KeyRange.Prefix(body.Key), context.RequestAborted).ConfigureAwait(false), default(KeyRange?)),
            RequestFields.Prefix | RequestFields.Limit => await RangeDeletion.FirstAsync(
                node.Require().Store.ClientFor(Callers.Of(context), isWithinRate: true), KeyRange.Prefix(body.Key), body.Limit, context.RequestAborted),
            RequestFields.None or RequestFields.Limit => throw Invalid("""key is missing; expected {"key"} or {"prefix"}"""),
            RequestFields.Key | RequestFields.Limit => throw Invalid("limit can be used only with prefix"),
            _ => throw Invalid("give key or prefix, not both"),
        };
        await ApiResponse.WriteAsync(context, (result, more: body.Has(RequestFields.Limit) ? left is not null : default(bool?)), static (json, response) =>
        {
            json.WriteBoolean("succeeded"u8, response.result.Deleted > 0);
            json.WriteNumber("revision"u8, response.result.Revision);
            json.WriteNumber("deleted"u8, response.result.Deleted);
            if (response.more is { } more) json.WriteBoolean("more"u8, more);
        }).ConfigureAwait(false);

        static DeleteResult Counted(ConditionalResult one) => new(one.Succeeded ? 1 : 0, one.Revision);
    }

    public async Task TransactAsync(HttpContext context, IKeyValueClient client)
    {
        ReadConsistency? consistency = Consistency(new QueryText(context.Request.QueryString.Value, "consistency"));
        TxnRequest request = await RequestReader.ReadTxnAsync(context, limits).ConfigureAwait(false);
        RequestNotes.Of(context)?.Key = StoreMethods.KeyOf(request.Transaction);
        ResponseScope scope = LongResponse.ScopeOf(context, Service, limits);
        TxnResult result = await StoreCalls.Of(client).CommitAsync(request.Transaction, consistency, scope, context.RequestAborted).ConfigureAwait(false);
        node.AddMembershipHeader(context);
        await new TxnResponseWriter(result, scope, limits).WriteAsync(context, request).ConfigureAwait(false);
    }

    public async Task CompactAsync(HttpContext context, IKeyValueClient client)
    {
        RequestBody body =
            await RequestReader.ReadAsync(context, RequestFields.Revision, RequestFields.None, limits, limits.BodyBytesMax).ConfigureAwait(false);
        await WriteCompactedAsync(context, await client.CompactAsync(body.Index, context.RequestAborted).ConfigureAwait(false)).ConfigureAwait(false);
    }

    public async Task DefragmentAsync(HttpContext context) =>
        await WriteCompactedAsync(context, await Defragmentation.RunAsync(Service, node.Require().View, context.RequestAborted).ConfigureAwait(false))
            .ConfigureAwait(false);

    private static async Task WriteCompactedAsync(HttpContext context, long oldest) =>
        await ApiResponse.WriteAsync(context, oldest, static (json, oldest) => json.WriteNumber("compact_revision"u8, oldest)).ConfigureAwait(false);

    public async Task SwapAsync(HttpContext context, IKeyValueClient client)
    {
        const RequestFields required = RequestFields.Key | RequestFields.Expected | RequestFields.Value;
        RequestBody body = await RequestReader.ReadAsync(context, required, RequestFields.Encoding, limits, limits.SwapBodyBytesMax).ConfigureAwait(false);
        RequestNotes.Of(context)?.Key = body.Key;
        ConditionalResult result = await client.CompareAndSwapAsync(body.Key, body.Expected, body.Value, context.RequestAborted).ConfigureAwait(false);
        await WriteAsync(context, result).ConfigureAwait(false);
    }

    public async Task GetAsync(HttpContext context, IKeyValueClient client)
    {
        QueryText query = new(context.Request.QueryString.Value, "key", "consistency", "encoding", "revision");
        byte[] key = query.Require("key");
        RequestNotes.Of(context)?.Key = key;
        RequestReader.ValidateKey(key.Length, limits);
        bool wantsBase64 = query.IsBase64() ?? false;
        ResponseScope scope = LongResponse.ScopeOf(context, Service, limits);
        (KeyValueEntry? found, UnreadPage? unread) = await ReadKeyAsync(client, key, query, scope, context.RequestAborted).ConfigureAwait(false);
        node.AddMembershipHeader(context);
        await (StoredPage.Of(scope, unread) is { } stored ? EntriesResponse.WriteAsync(context, stored, wantsBase64, limits)
            : found is { } entry ? EntriesResponse.WriteAsync(context, entry, wantsBase64, limits)
            : throw new ApiException(ApiError.KeyNotFound())).ConfigureAwait(false);
    }

    public async Task ScanAsync(HttpContext context, IKeyValueClient client)
    {
        QueryText query = new(context.Request.QueryString.Value, ScanNames);
        RequestNotes.Of(context)?.Key = query.FindKeys()?.Start ?? default;
        RangeOptions options = query.RangeOptionsOr(ScanLimitDefault) with { Consistency = Consistency(query) };

        bool wantsBase64 = query.IsBase64() ?? false;
        ResponseScope scope = LongResponse.ScopeOf(context, Service, limits);
        RangeResult page = await ReadPageAsync(client, query, options, scope, context.RequestAborted).ConfigureAwait(false);
        node.AddMembershipHeader(context);
        await EntriesResponse.WriteAsync(context, page, scope, withValues: !options.KeysOnly, wantsBase64, limits).ConfigureAwait(false);
    }

    /// <summary>Returns the part of a range that follows <paramref name="after"/>, the last key of the previous page.</summary>
    private static KeyRange RangeAfter(KeyRange keys, byte[] after, RangeOptions options)
    {
        if (options.OrderBy != RangeOrder.Key)
            throw Invalid("after can be used only when the scan is ordered by key; for any other order, increase limit or filter by revision");
        bool cutsNothing = options.Descending ? !keys.End.IsEmpty && keys.End.Span.SequenceCompareTo(after) <= 0 : keys.Start.Span.SequenceCompareTo(after) > 0;
        return cutsNothing ? keys : keys.After(after, options.Descending);
    }

    private static Task WriteAsync(HttpContext context, ConditionalResult result) =>
        ApiResponse.WriteAsync(context, result, static (json, result) =>
        {
            json.WriteBoolean("succeeded"u8, result.Succeeded);
            json.WriteNumber("revision"u8, result.Revision);
        });

    private static ValueTask<RangeResult> ReadPageAsync(
        IKeyValueClient client, QueryText query, RangeOptions options, ResponseScope scope, CancellationToken cancellationToken)
    {
        byte[] after = query.Find("after") ?? [];
        KeyRange keys = query.FindKeys() ?? KeyRange.All;
        KeyRange rest = after.Length == 0 ? keys : RangeAfter(keys, after, options);

        // A range read counts the bytes of a page differently, so a plain scan uses ScanAsync to keep the page boundaries that it has always had.
        bool isScan = query.Names.All(static name => name is "prefix" or "limit" or "after" or "consistency" or "encoding");
        return isScan
            ? ((EngineClient)client).ScanAsync(keys.Start, after, options.Limit, scope, options.Consistency, cancellationToken)
            : StoreCalls.Of(client).GetRangeAsync(rest, options, scope, cancellationToken);
    }

    private async ValueTask<(KeyValueEntry? Found, UnreadPage? Unread)> ReadKeyAsync(
        IKeyValueClient client, byte[] key, QueryText query, ResponseScope scope, CancellationToken cancellationToken)
    {
        if (query.FindNumber("revision") is not { } revision)
        {
            ReadResult read = await ((EngineClient)client).GetAsync(key, scope, Consistency(query), cancellationToken).ConfigureAwait(false);
            return (read.Entry, read.Response?.Pages[0].Unread);
        }

        RangeOptions options = new() { Revision = revision, Consistency = Consistency(query) };
        RangeResult page = await StoreCalls.Of(client).GetRangeAsync(key, options, scope, cancellationToken).ConfigureAwait(false);
        return (page.Entries is [var entry] ? entry : null, page.Unread);
    }

    /// <summary>Returns the consistency that the request specifies, or null to use the configured default.</summary>
    private ReadConsistency? Consistency(QueryText query)
    {
        if (ConsistencyNames.Find(query) is not { } consistency)
            return null;
        if (!node.Require().Store.Grants(consistency))
            throw Invalid($"this node allows only {reads.DefaultPolicy} reads (raft.read_consistency.allow_client_override); omit consistency");
        return consistency;
    }

    private static ApiException Invalid(string message) => new(ApiError.InvalidRequest(message));
}
