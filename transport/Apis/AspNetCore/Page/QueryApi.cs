using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using DEngine.RemoteSql;
using DEngine.Server.Http;

namespace DEngine.Server.Page;

/// <summary>Runs the read-only query of the web UI, with the permissions and limits of remote SQL. It is a POST, so that no proxy logs the SQL.</summary>
internal sealed class QueryApi(NodeHandle node, HttpRequestLimits limits)
{
    public const string Path = "/ui/query";

    private const int RowsMax = 100, ValueLengthMax = 500;

    public async Task RunAsync(HttpContext context)
    {
        (string name, string sql) = await SmallBody.ReadAsync(
            context, limits, ["name", "sql"], static fields => (fields.FindText("name") ?? "", fields.FindText("sql") ?? "")).ConfigureAwait(false);
        long start = Stopwatch.GetTimestamp();
        SqlResponse response = await node.Require().Sql.QueryAsync(Callers.Of(context), name, sql, RowsMax + 1, context.RequestAborted).ConfigureAwait(false);
        context.Response.Headers.CacheControl = "no-store";
        await ApiResponse.WriteAsync(context, response, (json, response) =>
        {
            json.WriteNumber("ms"u8, (long)Stopwatch.GetElapsedTime(start).TotalMilliseconds);
            json.WriteBoolean("has_more"u8, response.Rows.Count > RowsMax || response.Remainder == SqlRemainder.Rows);
            json.WriteStartArray("columns"u8);
            foreach (ResultColumn column in response.Columns) json.WriteStringValue(Shorten(column.Name));
            json.WriteEndArray();
            json.WriteStartArray("rows"u8);
            foreach (object?[] row in response.Rows.Take(RowsMax)) WriteRow(json, row);
            json.WriteEndArray();
        }).ConfigureAwait(false);
    }

    /// <summary>Text is a string. Any other value is an object with its SQL literal, because a browser would round a large integer.</summary>
    private static void WriteRow(Utf8JsonWriter json, object?[] row)
    {
        json.WriteStartArray();
        foreach (object? value in row)
        {
            if (value is string text)
            {
                json.WriteStringValue(Shorten(text));
                continue;
            }

            json.WriteStartObject();
            json.WriteString("literal"u8, value switch
            {
                null => "NULL",
                byte[] blob => Shorten($"x'{Convert.ToHexStringLower(blob.AsSpan(0, Math.Min(blob.Length, ValueLengthMax)))}'"),
                _ => Convert.ToString(value, CultureInfo.InvariantCulture),
            });
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static string Shorten(string text) =>
        text.Length <= ValueLengthMax ? text : $"{text.AsSpan(0, ValueLengthMax - (char.IsLowSurrogate(text[ValueLengthMax]) ? 1 : 0))}…";
}
