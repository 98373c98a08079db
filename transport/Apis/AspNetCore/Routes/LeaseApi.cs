using System.Text.Json;
using DEngine.Network.Access;
using DEngine.Protocol.KeyValue;
using DEngine.Quotas;
using DEngine.Store;

namespace DEngine.Server.Http;

/// <summary>Serves leases over HTTP. In every response, <c>ttl_secs</c> is the lease's remaining time.</summary>
internal sealed class LeaseApi(HttpRequestLimits limits)
{
    /// <summary>The memory that a lease, or one of its keys, uses in addition to the key's bytes.</summary>
    private const int ItemBytes = 64;

    public async Task GrantAsync(HttpContext context, IKeyValueClient client)
    {
        RequestBody body = await ReadAsync(context, RequestFields.TtlSecs, RequestFields.Id).ConfigureAwait(false);
        LeaseInfo lease = await client.GrantLeaseAsync(body.TimeToLive!.Value, body.Lease, context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, (lease.Id, lease.Remaining), WriteRemaining).ConfigureAwait(false);
    }

    public async Task KeepAliveAsync(HttpContext context, IKeyValueClient client)
    {
        long id = (await ReadAsync(context, RequestFields.Id).ConfigureAwait(false)).Lease;
        context.Features.Get<ConnectionAuthentication>()?.Use.OnRenewal();
        LeaseInfo lease = await client.RenewLeaseAsync(id, context.RequestAborted).ConfigureAwait(false) ?? throw new LeaseNotFoundException(id);
        await ApiResponse.WriteAsync(context, (id, lease.Remaining), WriteRemaining).ConfigureAwait(false);
    }

    public async Task RevokeAsync(HttpContext context, IKeyValueClient client)
    {
        long id = (await ReadAsync(context, RequestFields.Id).ConfigureAwait(false)).Lease;
        if (!await client.RevokeLeaseAsync(id, context.RequestAborted).ConfigureAwait(false))
            throw new LeaseNotFoundException(id);
        await ApiResponse.WriteAsync(context, (id, TimeSpan.Zero), WriteRemaining).ConfigureAwait(false);
    }

    public async Task RevokeOwnedAsync(HttpContext context, NodeStore store)
    {
        (string? owner, long fromId) = await SmallBody.ReadAsync(context, limits, ["owner", "ownerless", "from"], static body =>
            body.FindText("owner") is var name && body.Flag("ownerless") == name is null
                ? (name, body.FindLease("from") ?? long.MinValue)
                : throw body.InvalidField("owner", name is null ? "is missing" : "cannot be combined with ownerless")).ConfigureAwait(false);
        (int Revoked, long? NextId) piece =
            await OwnedLeases.RevokePieceAsync(store, Callers.Of(context), owner, fromId, context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, piece, static (json, piece) =>
        {
            json.WriteNumber("revoked"u8, piece.Revoked);
            if (piece.NextId is { } next)
                LeaseFields.WriteId(json, "next"u8, next);
        }).ConfigureAwait(false);
    }

    public async Task ShowAsync(HttpContext context, IKeyValueClient client)
    {
        QueryText query = new(context.Request.QueryString.Value, "id", "keys");
        long id = LeaseFields.ParseId(query.Require("id"), "id");
        bool withKeys = query.Flag("keys");
        LeaseInfo lease = await client.GetLeaseAsync(id, withKeys, context.RequestAborted).ConfigureAwait(false) ?? throw new LeaseNotFoundException(id);
        using JsonResponseWriter response = new(context, wantsBase64: false, limits.Memory, context.RequestAborted);
        if (!response.Begin(lease.Keys.Sum(static key => (long)key.Length + ItemBytes)))
            return;
        Write(response.Json, lease);
        if (withKeys)
        {
            response.Json.WriteStartArray("keys"u8);
            foreach (ReadOnlyMemory<byte> key in lease.Keys)
            {
                response.Json.WriteStartObject();
                JsonResponseWriter.WriteKey(response.Json, key.Span);
                response.Json.WriteEndObject();
                await response.SendIfLongAsync().ConfigureAwait(false);
            }
            response.Json.WriteEndArray();
        }
        await response.EndAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// Lists all leases, which <paramref name="client"/> reads one page at a time. The first page is read before anything is written, so that an error can
    /// still set the status code.
    /// </summary>
    public async Task ListAsync(HttpContext context, IKeyValueClient client)
    {
        _ = new QueryText(context.Request.QueryString.Value);
        await using IAsyncEnumerator<LeaseInfo> leases = client.ListLeasesAsync(context.RequestAborted).GetAsyncEnumerator();
        bool hasMore = await leases.MoveNextAsync().ConfigureAwait(false);
        using JsonResponseWriter response = new(context, wantsBase64: false, limits.Memory, context.RequestAborted);
        if (!response.Begin(hasMore ? StoreLimits.PageEntriesMax * ItemBytes : 0))
            return;
        response.Json.WriteStartArray("leases"u8);
        for (; hasMore; hasMore = await leases.MoveNextAsync().ConfigureAwait(false))
        {
            response.Json.WriteStartObject();
            Write(response.Json, leases.Current);
            if (leases.Current.Owner.Length > 0)
                response.Json.WriteString("owner"u8, leases.Current.Owner);
            response.Json.WriteEndObject();
            await response.SendIfLongAsync().ConfigureAwait(false);
        }
        response.Json.WriteEndArray();
        await response.EndAsync().ConfigureAwait(false);
    }

    private static void WriteRemaining(Utf8JsonWriter json, (long Id, TimeSpan Remaining) lease)
    {
        LeaseFields.WriteId(json, "id"u8, lease.Id);
        LeaseFields.WriteSeconds(json, "ttl_secs"u8, lease.Remaining);
    }

    private static void Write(Utf8JsonWriter json, LeaseInfo lease)
    {
        WriteRemaining(json, (lease.Id, lease.Remaining));
        LeaseFields.WriteSeconds(json, "granted_ttl_secs"u8, lease.TimeToLive);
        if (lease.KeyCount is { } count)
            json.WriteNumber("key_count"u8, count);
    }

    private ValueTask<RequestBody> ReadAsync(HttpContext context, RequestFields required, RequestFields optional = RequestFields.None) =>
        RequestReader.ReadAsync(context, required, optional, limits, limits.BodyBytesMax);
}
