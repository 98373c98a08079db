using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;

namespace DEngine.Server.CommandLine.KeyValue;

/// <summary>
/// Prints the pages of a scan as one result, without keeping them. Disposing it closes the JSON, in which "more" is true if the last page has not arrived.
/// </summary>
internal sealed class PagePrinter(Terminal terminal, bool isJson, ChangeTimes? times) : IDisposable
{
    private bool _isJsonOpen;
    private bool _hasMore;

    /// <summary>The revision at which the pages were read.</summary>
    public long Revision { get; private set; }

    /// <param name="body">The body of a <c>/scan</c> response.</param>
    /// <returns>The key after which the next page begins, or null if this was the last page.</returns>
    public byte[]? Print(byte[] body)
    {
        using JsonDocument page = JsonDocument.Parse(body);
        (Revision, _hasMore) = (page.RootElement.GetProperty("revision"u8).GetInt64(), page.RootElement.GetProperty("more"u8).GetBoolean());
        JsonElement last = default;
        foreach (JsonElement entry in page.RootElement.GetProperty("entries"u8).EnumerateArray())
        {
            if (isJson) WriteJson(entry);
            else WriteLine(Read(entry));
            last = entry;
        }

        return _hasMore ? Read(last).KeyBytes : null;
    }

    public void Dispose()
    {
        if (_isJsonOpen) terminal.Out.WriteLine($$"""],"revision":{{Revision}},"more":{{(_hasMore ? "true" : "false")}}}""");
    }

    private static EntryResponseBody Read(JsonElement entry) => entry.Deserialize(ApiJson.Default.EntryResponseBody)!;

    private void WriteLine(EntryResponseBody entry)
    {
        if (times is not null) terminal.Out.Write(times.ColumnOf(entry.Revision));
        entry.WriteLine(terminal);
    }

    private void WriteJson(JsonElement entry)
    {
        string json = Encoding.UTF8.GetString(JsonMarshal.GetRawUtf8Value(entry));
        terminal.Out.Write($"{(_isJsonOpen ? "," : """{"entries":[""")}{times?.AddTo(json, entry.GetProperty("revision"u8).GetInt64()) ?? json}");
        _isJsonOpen = true;
    }
}
