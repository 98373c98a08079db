using DEngine.Configuration;
using DEngine.Engine;
using DEngine.Network.Answers;
using DEngine.Network.Requests;
using DEngine.Network.Service;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Store;

namespace DEngine.Server.Http;

/// <summary>Keys and values over HTTP. Every node answers; the engine forwards to the leader what only the leader can do.</summary>
internal sealed class KeyValueApi(NodeHandle node, RequestLimits limits, ReadConsistencyOptions reads)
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
            : await client.PutAsync(body.Key, body.Value, new PutOptions { Lease = body.Lease, TimeToLive = body.TimeToLive }, context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, revision, static (json, revision) => json.WriteNumber("revision"u8, revision)).ConfigureAwait(false);
    }

    public async Task DeleteAsync(HttpContext context, IKeyValueClient client)
    {
        RequestBody body = await RequestReader.ReadAsync(
            context, RequestFields.None, RequestFields.Key | RequestFields.Prefix | RequestFields.Limit, limits, limits.BodyBytesMax).ConfigureAwait(false);
        RequestNotes.Of(context)?.Key = body.Key;
        (DeleteResult result, KeyRange? left) = body.Given switch
        {
            RequestFields.Key => (Counted(await client.DeleteAsync(body.Key, context.RequestAborted).ConfigureAwait(false)), default(KeyRange?)),
            RequestFields.Prefix => (await client.DeleteRangeAsync(KeyRange.Prefix(body.Key), context.RequestAborted).ConfigureAwait(false), default(KeyRange?)),
            RequestFields.Prefix | RequestFields.Limit => await RangeDeletion.FirstAsync(client, KeyRange.Prefix(body.Key), body.Limit, context.RequestAborted),
            RequestFields.None or RequestFields.Limit => throw Invalid("""key is missing; expected {"key"} or {"prefix"}"""),
            RequestFields.Key | RequestFields.Limit => throw Invalid("limit goes with prefix"),
            _ => throw Invalid("give key or prefix, not both"),
        };
        await ApiResponse.WriteAsync(context, (result, more: body.Has(RequestFields.Limit) ? left is not null : default(bool?)), static (json, answer) =>
        {
            json.WriteBoolean("succeeded"u8, answer.result.Deleted > 0);
            json.WriteNumber("revision"u8, answer.result.Revision);
            json.WriteNumber("deleted"u8, answer.result.Deleted);
            if (answer.more is { } more) json.WriteBoolean("more"u8, more);
        }).ConfigureAwait(false);

        static DeleteResult Counted(ConditionalResult one) => new(one.Succeeded ? 1 : 0, one.Revision);
    }

    public async Task TransactAsync(HttpContext context, IKeyValueClient client)
    {
        ReadConsistency? consistency = Consistency(new QueryText(context.Request.QueryString.Value, "consistency"));
        TxnRequest request = await RequestReader.ReadTxnAsync(context, limits).ConfigureAwait(false);
        RequestNotes.Of(context)?.Key = StoreMethods.KeyOf(request.Transaction);
        for (int attempt = 0; attempt < CurrentRead.AttemptsMax; attempt++)
        {
            TxnResult result = await StoreCalls.Of(client).CommitAsync(request.Transaction, consistency, leavesLongUnread: true, context.RequestAborted).ConfigureAwait(false);
            TxnResponseWriter writer = new(result, limits);

            // A transaction that only reads is begun again if a compaction comes before its pages are measured.
            if (!writer.TryMeasure(node) && request.Transaction.IsReadOnly)
                continue;
            node.TellStanding(context);
            await writer.WriteAsync(context, request).ConfigureAwait(false);
            return;
        }

        throw CurrentRead.Overtaken();
    }

    public async Task CompactAsync(HttpContext context, IKeyValueClient client)
    {
        RequestBody body = await RequestReader.ReadAsync(context, RequestFields.Revision, RequestFields.None, limits, limits.BodyBytesMax).ConfigureAwait(false);
        await WriteCompactedAsync(context, await client.CompactAsync(body.Index, context.RequestAborted).ConfigureAwait(false)).ConfigureAwait(false);
    }

    public async Task DefragmentAsync(HttpContext context) =>
        await WriteCompactedAsync(context, await Defragmentation.RunAsync(Service, node.Require().View, context.RequestAborted).ConfigureAwait(false)).ConfigureAwait(false);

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
        RequestReader.JudgeKey(key.Length, limits);
        bool wantsBase64 = query.IsBase64() ?? false;
        if (query.FindNumber("revision") is { } revision)
        {
            await GetAtAsync(context, client, key, new RangeOptions { Revision = revision, Consistency = Consistency(query) }, wantsBase64).ConfigureAwait(false);
            return;
        }

        for (int attempt = 0; attempt < CurrentRead.AttemptsMax; attempt++)
        {
            KeyValueEntry? found = await ((EngineClient)client).GetShortAsync(key, Consistency(query), context.RequestAborted).ConfigureAwait(false);

            // Without history, the value could not be found again after a put.
            if (found is { Key.IsEmpty: true } && !Service.HasHistory)
                found = await client.GetAsync(key, Consistency(query), context.RequestAborted).ConfigureAwait(false);
            StoredPage? stored;
            try
            {
                stored = found is { Key.IsEmpty: true } unread ? StoredPage.Of(Service, key, unread.Revision) : null;
            }
            catch (RevisionCompactedException)
            {
                continue;
            }

            await WriteEntryAsync(context, found, stored, wantsBase64).ConfigureAwait(false);
            return;
        }

        throw CurrentRead.Overtaken();
    }

    public async Task ScanAsync(HttpContext context, IKeyValueClient client)
    {
        QueryText query = new(context.Request.QueryString.Value, ScanNames);
        RequestNotes.Of(context)?.Key = query.FindKeys()?.Start ?? default;
        RangeOptions options = query.RangeOptionsOr(ScanLimitDefault) with { Consistency = Consistency(query) };

        // Where memory is short, a page that has to be held in it is.
        if (!limits.Memory.HasRoomFor(limits.BodyBytesMax) && !Service.HasHistory)
            options = options with { Limit = 1 };
        bool wantsBase64 = query.IsBase64() ?? false;
        (RangeResult page, StoredPage? stored) = await ReadPageAsync(client, query, options, context.RequestAborted).ConfigureAwait(false);
        node.TellStanding(context);
        await EntriesResponse.WriteAsync(context, page, stored, withValues: !options.KeysOnly, wantsBase64, limits).ConfigureAwait(false);
    }

    /// <summary>What is left of a range behind the last key of the page before.</summary>
    private static KeyRange Behind(KeyRange keys, byte[] after, RangeOptions options)
    {
        if (options.OrderBy != RangeOrder.Key)
            throw Invalid("after continues a scan in the order of keys; for another order raise limit, or filter by revision");
        bool cutsNothing = options.Descending ? !keys.End.IsEmpty && keys.End.Span.SequenceCompareTo(after) <= 0 : keys.Start.Span.SequenceCompareTo(after) > 0;
        return cutsNothing ? keys : keys.Behind(after, options.Descending);
    }

    private static Task WriteAsync(HttpContext context, ConditionalResult result) =>
        ApiResponse.WriteAsync(context, result, static (json, result) =>
        {
            json.WriteBoolean("succeeded"u8, result.Succeeded);
            json.WriteNumber("revision"u8, result.Revision);
        });

    private Task<(RangeResult Page, StoredPage? Stored)> ReadPageAsync(IKeyValueClient client, QueryText query, RangeOptions options, CancellationToken cancellationToken)
    {
        byte[] after = query.Find("after") ?? [];
        KeyRange keys = query.FindKeys() ?? KeyRange.All;
        KeyRange rest = after.Length == 0 ? keys : Behind(keys, after, options);

        // A range counts the bytes of its page otherwise, and a plain scan keeps the pages that it has always had.
        bool isScan = query.Names.All(static name => name is "prefix" or "limit" or "after" or "consistency" or "encoding");
        return options.Revision > 0 ? ReadAsync() : CurrentRead.RunAsync(ReadAsync);

        async Task<(RangeResult, StoredPage?)> ReadAsync()
        {
            RangeResult page = isScan
                ? await ((EngineClient)client).ScanShortAsync(keys.Start, after, options.Limit, options.Consistency, cancellationToken).ConfigureAwait(false)
                : await StoreCalls.Of(client).GetRangeAsync(rest, options, leavesLongUnread: true, cancellationToken).ConfigureAwait(false);
            return (page, page.IsUnread ? StoredPage.Of(Service, new RangeQuery(rest, options with { Revision = page.Revision }), limits.Room, isScan) : null);
        }
    }

    private async Task GetAtAsync(HttpContext context, IKeyValueClient client, byte[] key, RangeOptions options, bool wantsBase64)
    {
        RangeResult page = await StoreCalls.Of(client).GetRangeAsync(key, options, leavesLongUnread: true, context.RequestAborted).ConfigureAwait(false);
        StoredPage? stored = page.IsUnread ? StoredPage.Of(Service, key, page.Revision) : null;
        await WriteEntryAsync(context, page.Entries is [var entry] ? entry : null, stored, wantsBase64).ConfigureAwait(false);
    }

    private Task WriteEntryAsync(HttpContext context, KeyValueEntry? found, StoredPage? stored, bool wantsBase64)
    {
        node.TellStanding(context);
        return stored is not null ? EntriesResponse.WriteAsync(context, stored, wantsBase64, limits)
            : found is { } entry ? EntriesResponse.WriteAsync(context, entry, wantsBase64, limits.Memory)
            : throw new ApiException(ApiError.KeyNotFound());
    }

    /// <summary>Null: as configured.</summary>
    private ReadConsistency? Consistency(QueryText query)
    {
        if (ConsistencyNames.Find(query) is not { } consistency)
            return null;
        if (!node.Require().Store.Grants(consistency))
            throw Invalid($"this node reads with {reads.DefaultPolicy} only (raft.read_consistency.allow_client_override); leave consistency out");
        return consistency;
    }

    private static ApiException Invalid(string message) => new(ApiError.InvalidRequest(message));
}
