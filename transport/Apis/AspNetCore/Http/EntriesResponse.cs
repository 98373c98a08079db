using DEngine.Network.Limits;
using DEngine.Network.Responses;

namespace DEngine.Server.Http;

/// <summary>
/// Writes the responses of <c>/get</c> and <c>/scan</c>. The request's response scope already accounts for the memory of their entries, so they
/// use none of the memory budget for requests.
/// </summary>
internal static class EntriesResponse
{
    /// <summary>Writes the response of <c>/get</c>.</summary>
    public static async Task WriteAsync(HttpContext context, KeyValueEntry entry, bool wantsBase64, HttpRequestLimits limits)
    {
        if (JsonResponseWriter.BytesOf(entry) <= ByteBudget.FreeBytes)
        {
            await ApiResponse.WriteAsync(context, (entry, wantsBase64), static (json, read) =>
            {
                bool asBase64 = read.wantsBase64 || !ApiResponse.IsText(read.entry.Value.Span);
                JsonResponseWriter.WriteKey(json, read.entry.Key.Span);
                ApiResponse.WriteBytes(json, "value"u8, read.entry.Value.Span, asBase64);
                JsonResponseWriter.WriteMetadata(json, read.entry, asBase64);
            }).ConfigureAwait(false);
            return;
        }

        // Escaping may make the JSON six times as long as the memory reserved for the entry, so it is written only as fast as the client reads it.
        using JsonResponseWriter response = new(context, wantsBase64, limits.Memory, context.RequestAborted);
        if (!response.Begin(bytes: 0))
            return;
        await response.WriteFieldsAsync(entry).ConfigureAwait(false);
        await response.EndAsync().ConfigureAwait(false);
    }

    /// <summary>Writes the response of <c>/get</c> for an entry that has not been read from the store yet.</summary>
    public static async Task WriteAsync(HttpContext context, StoredPage entry, bool wantsBase64, HttpRequestLimits limits)
    {
        using JsonResponseWriter response = new(context, wantsBase64, limits.Memory, context.RequestAborted);
        if (!response.Begin(bytes: 0, opensObject: false))
            return;
        await response.WriteItemsAsync(entry, limits.ResponsePool).ConfigureAwait(false);
        await response.EndAsync(closesObject: false).ConfigureAwait(false);
    }

    /// <summary>Writes the response of <c>/scan</c>.</summary>
    public static async Task WriteAsync(HttpContext context, RangeResult page, ResponseScope scope, bool withValues, bool wantsBase64, HttpRequestLimits limits)
    {
        using JsonResponseWriter response = new(context, wantsBase64, limits.Memory, context.RequestAborted);
        if (!response.Begin(bytes: 0))
            return;
        await response.WriteEntriesAsync("entries", page.Entries, page.Unread, scope, withValues).ConfigureAwait(false);
        response.Json.WriteNumber("revision"u8, page.Revision);
        response.Json.WriteBoolean("more"u8, page.More);
        if (page.Count is { } count)
            response.Json.WriteNumber("count"u8, count);
        await response.EndAsync().ConfigureAwait(false);
    }
}
