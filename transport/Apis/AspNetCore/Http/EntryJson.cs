using System.Buffers;
using System.Text.Json;
using DEngine.Network.Responses;

namespace DEngine.Server.Http;

/// <summary>
/// Formats entries and events for the HTTP API, writing each item in one step.
/// A large entry that is already in memory is written by <see cref="JsonResponseWriter"/>
/// instead.
/// </summary>
/// <param name="wantsBase64">Whether to encode text values as base64 too.</param>
internal sealed class EntryJson(bool wantsBase64) : IItemFormat
{
    /// <summary>The approximate size of an entry's property names and numbers.</summary>
    private const int MetadataBytes = 160;

    /// <summary>
    /// The size of the segments in which a value is written. Given a long text in one piece, the writer would request a buffer of three times its length.
    /// </summary>
    private const int SegmentBytes = 2 << 10;

    public bool WithValues { get; init; } = true;

    /// <summary>Whether the items are watch events instead of entries.</summary>
    public bool AreEvents { get; init; }

    public ReadOnlySpan<byte> Separator => ","u8;

    /// <summary>Estimates an item's size with its values in base64. Only text with many escapes is longer.</summary>
    public long BytesOf(ItemOutline item) =>
        (item.Change.Previous is null ? 1 : 2) * (MetadataBytes + (2L * item.Change.Entry.Key.Length)) + ((item.ValueBytes + (long)item.PreviousBytes) * 4 / 3);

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
        else JsonResponseWriter.WriteKey(json, item.Entry.Key.Span);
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
        JsonResponseWriter.WriteKey(json, entry.Key.Span);
        bool asBase64 = WithValues && (wantsBase64 || !ApiResponse.IsText(entry.Value.Span));
        if (WithValues)
        {
            json.WritePropertyName("value"u8);
            ReadOnlyMemory<byte> rest = entry.Value;
            do JsonResponseWriter.WriteSegment(json, ref rest, SegmentBytes, asBase64);
            while (!rest.IsEmpty);
        }

        JsonResponseWriter.WriteMetadata(json, entry, asBase64);
    }
}
