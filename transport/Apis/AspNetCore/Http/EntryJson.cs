using System.Buffers;
using System.Text.Json;
using DEngine.Network.Answers;

namespace DEngine.Server.Http;

/// <summary>Entries and events as the HTTP API writes them, each at once. <see cref="JsonAnswer"/> writes a long entry that is in memory.</summary>
/// <param name="wantsBase64">Whether values that are text are base64 too.</param>
internal sealed class EntryJson(bool wantsBase64) : IItemFormat
{
    /// <summary>The names and numbers of an entry, about.</summary>
    private const int FactsBytes = 160;

    /// <summary>For a longer text, the writer would ask for three times its length at once.</summary>
    private const int SegmentBytes = 2 << 10;

    public bool WithValues { get; init; } = true;

    /// <summary>The items are events of a watch, and not entries.</summary>
    public bool AreEvents { get; init; }

    public ReadOnlySpan<byte> Separator => ","u8;

    /// <summary>As base64. Only text with many escapes is longer.</summary>
    public long BytesOf(ItemOutline item) =>
        (item.Change.Previous is null ? 1 : 2) * (FactsBytes + (2L * item.Change.Entry.Key.Length)) + ((item.ValueBytes + (long)item.PreviousBytes) * 4 / 3);

    public void Write(IBufferWriter<byte> output, KeyEvent item)
    {
        using Utf8JsonWriter json = new(output, ApiResponse.WriterOptions);
        Write(json, item);
    }

    public void Write(Utf8JsonWriter json, KeyEvent item)
    {
        json.WriteStartObject();
        if (AreEvents) json.WriteString("type"u8, item.Type == KeyEventType.Put ? "put"u8 : "delete"u8);
        if (item.Type == KeyEventType.Put) WriteFields(json, item.Entry);
        else JsonAnswer.WriteKey(json, item.Entry.Key.Span);
        if (item.Previous is { } previous)
        {
            json.WriteStartObject("previous"u8);
            WriteFields(json, previous);
            json.WriteEndObject();
        }

        json.WriteEndObject();
    }

    private void WriteFields(Utf8JsonWriter json, KeyValueEntry entry)
    {
        JsonAnswer.WriteKey(json, entry.Key.Span);
        bool asBase64 = WithValues && (wantsBase64 || !ApiResponse.IsText(entry.Value.Span));
        if (WithValues)
        {
            json.WritePropertyName("value"u8);
            ReadOnlyMemory<byte> rest = entry.Value;
            do JsonAnswer.WriteSegment(json, ref rest, SegmentBytes, asBase64);
            while (!rest.IsEmpty);
        }

        JsonAnswer.WriteFacts(json, entry, asBase64);
    }
}
