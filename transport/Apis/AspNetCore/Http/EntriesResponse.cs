using DEngine.Network.Answers;
using DEngine.Network.Limits;

namespace DEngine.Server.Http;

/// <summary>The answers of <c>/get</c> and <c>/scan</c>.</summary>
internal static class EntriesResponse
{
    /// <exception cref="ApiException">There is no room for it, and nothing was sent.</exception>
    public static Task WriteAsync(HttpContext context, KeyValueEntry entry, bool wantsBase64, ByteBudget memory) =>
        JsonAnswer.BytesOf(entry) > ByteBudget.FreeBytes
            ? StreamAsync(context, entry, wantsBase64, memory)
            : ApiResponse.WriteAsync(context, (entry, wantsBase64), static (json, read) =>
            {
                bool asBase64 = read.wantsBase64 || !ApiResponse.IsText(read.entry.Value.Span);
                JsonAnswer.WriteKey(json, read.entry.Key.Span);
                ApiResponse.WriteBytes(json, "value"u8, read.entry.Value.Span, asBase64);
                JsonAnswer.WriteFacts(json, read.entry, asBase64);
            });

    /// <summary>The answer of <c>/get</c> for a long value.</summary>
    public static async Task WriteAsync(HttpContext context, StoredPage entry, bool wantsBase64, RequestLimits limits)
    {
        using JsonAnswer answer = new(context, wantsBase64, limits.Memory, context.RequestAborted);
        LongResponse.ReleaseAtEnd(context, entry.List);
        if (!answer.Begin(bytes: 0, opensObject: false))
            return;
        await answer.WriteItemsAsync(entry, limits.Room).ConfigureAwait(false);
        await answer.EndAsync(closesObject: false).ConfigureAwait(false);
    }

    /// <summary>The answer of <c>/scan</c>. Its entries are those of <paramref name="stored"/> if the page is unread.</summary>
    /// <exception cref="ApiException">There is no room for it, and nothing was sent.</exception>
    public static async Task WriteAsync(HttpContext context, RangeResult page, StoredPage? stored, bool withValues, bool wantsBase64, RequestLimits limits)
    {
        using JsonAnswer answer = new(context, wantsBase64, limits.Memory, context.RequestAborted);
        if (stored is not null)
            LongResponse.ReleaseAtEnd(context, stored.List);
        if (!answer.Begin(page.Entries.Sum(JsonAnswer.BytesOf)))
            return;
        if (stored is null)
            await answer.WriteEntriesAsync("entries", page.Entries, withValues).ConfigureAwait(false);
        else
            await answer.WriteEntriesAsync("entries", stored, limits.Room, withValues).ConfigureAwait(false);
        answer.Json.WriteNumber("revision"u8, page.Revision);
        answer.Json.WriteBoolean("more"u8, stored?.Part.More ?? page.More);
        if (page.Count is { } count)
            answer.Json.WriteNumber("count"u8, count);
        await answer.EndAsync().ConfigureAwait(false);
    }

    private static async Task StreamAsync(HttpContext context, KeyValueEntry entry, bool wantsBase64, ByteBudget memory)
    {
        using JsonAnswer answer = new(context, wantsBase64, memory, context.RequestAborted);
        if (!answer.Begin(JsonAnswer.BytesOf(entry)))
            return;
        await answer.WriteFieldsAsync(entry).ConfigureAwait(false);
        await answer.EndAsync().ConfigureAwait(false);
    }
}
