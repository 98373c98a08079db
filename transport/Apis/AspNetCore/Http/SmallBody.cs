using System.Text.Json;

namespace DEngine.Server.Http;

/// <summary>Reads the body of an administrator's request, which is one short JSON object.</summary>
internal static class SmallBody
{
    /// <summary>The size limit of a body, which allows for the longest names written with escapes.</summary>
    private const int BytesMax = 8 << 10;

    /// <param name="context">The request's context.</param>
    /// <param name="limits">The node's request limits.</param>
    /// <param name="names">The fields that the body may have.</param>
    /// <param name="read">Reads the result from the fields. It must not keep a reference to them.</param>
    public static ValueTask<T> ReadAsync<T>(HttpContext context, HttpRequestLimits limits, string[] names, Func<JsonFields, T> read) =>
        RequestReader.ReadAsync(context, limits, BytesMax, (names, read), static (json, _, form) =>
        {
            try
            {
                using JsonDocument document = JsonDocument.Parse(RequestReader.WithoutByteOrderMark(json));
                return form.read(new JsonFields(document.RootElement, path: "", outer: null, form.names));
            }
            catch (Exception e) when (e is JsonException or InvalidOperationException)
            {
                throw RequestReader.Malformed(e, $"{{\"{string.Join("\", \"", form.names)}\"}}");
            }
        });
}
