using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using DEngine.Server.Http;
using DEngine.Store.Browsing;

namespace DEngine.Server.Page;

/// <summary>
/// Serves the web UI's lists of keys, versions, leases and locks. In each list, <c>from</c> specifies the first row. A list contains values only with
/// <c>values=true</c>.
/// </summary>
internal sealed class BrowseApi(NodeHandle node, HttpRequestLimits limits)
{
    public Task ReadableAsync(HttpContext context) =>
        WriteAsync(context, node.Require().Store.Browsing.ReadableBy(Callers.Of(context)), PageJson.Default.KeyIntervalArray);

    public Task KeysAsync(HttpContext context)
    {
        QueryText query = new(context.Request.QueryString.Value, "prefix", "from", "values");
        byte[] prefix = query.Find("prefix") ?? [];

        // Here "from" is only the part of the key after the prefix, because two long keys would not fit in a URL.
        byte[] from = [.. prefix, .. query.Find("from") ?? []];
        bool withValues = query.Flag("values");
        return ListAsync(context, store => store.Keys(prefix, from).Select(row => withValues ? row : row.WithoutValue()), PageJson.Default.ListingKeyRow);
    }

    public Task HistoryAsync(HttpContext context)
    {
        QueryText query = new(context.Request.QueryString.Value, "key", "from", "values");
        (byte[] key, long from) = (query.Require("key"), query.FindNumber("from") ?? long.MaxValue);
        RequestReader.ValidateKey(key.Length, limits);
        bool withValues = query.Flag("values");
        return ListAsync(
            context, store => store.History(key, from).Select(row => withValues ? row : row.WithoutValue()), PageJson.Default.ListingVersionRow, key);
    }

    public Task LeasesAsync(HttpContext context)
    {
        long from = new QueryText(context.Request.QueryString.Value, "from").FindNumber("from", min: long.MinValue) ?? long.MinValue;
        return ListAsync(context, store => store.Leases(from), PageJson.Default.ListingLeaseRow);
    }

    public Task LocksAsync(HttpContext context)
    {
        QueryText query = new(context.Request.QueryString.Value, "from", "values");
        (byte[] from, bool withValues) = (query.Find("from") ?? [], query.Flag("values"));
        return ListAsync(context, store => store.Locks(from).Select(row => withValues ? row : row.WithoutValue()), PageJson.Default.ListingLockRow);
    }

    private async Task ListAsync<T>(HttpContext context, Func<StoreBrowser, T> list, JsonTypeInfo<T> type, byte[]? key = null)
    {
        T rows = await node.Require().Store.Browsing.BrowseAsync(Callers.Of(context), key, list, context.RequestAborted).ConfigureAwait(false);
        await WriteAsync(context, rows, type).ConfigureAwait(false);
    }

    private async Task WriteAsync<T>(HttpContext context, T response, JsonTypeInfo<T> type)
    {
        byte[] body = [.. JsonSerializer.SerializeToUtf8Bytes(response, type), (byte)'\n'];
        long held = 0;
        if (!limits.Memory.TryHold(ref held, body.Length)) throw new ApiException(ApiError.NoCapacity);
        try
        {
            context.Response.Headers.CacheControl = "no-store";
            await ApiResponse.WriteTextAsync(context, ApiResponse.Json, body).ConfigureAwait(false);
        }
        finally
        {
            limits.Memory.Release(ref held);
        }
    }
}
