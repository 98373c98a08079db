using System.Buffers;
using System.Buffers.Text;
using System.Text.Json;
using DEngine.Etcd.Serving;
using DEngine.Network.Responses;
using DEngine.Server.Http;
using Google.Protobuf;

namespace DEngine.Etcd.Gateway;

/// <summary>
/// Sends a <see cref="StreamedResponse"/> as the gateway's JSON. The message is formatted first, with a gap for each list that is still in the
/// store. The items of those lists are read and inserted into the gaps while the text is sent.
/// </summary>
internal sealed class LongJson
{
    private readonly ArrayBufferWriter<byte> _text = new();

    /// <summary>The positions in the text at which the items of each list are inserted.</summary>
    private readonly List<(int Position, StreamedResponse.StoredField Stored)> _gaps = [];

    private LongJson(StreamedResponse lists, IMessage message, ReadOnlySpan<byte> before, ReadOnlySpan<byte> after)
    {
        _text.Write(before);
        using Utf8JsonWriter json = new(_text, ApiResponse.WriterOptions);
        json.WriteStartObject();
        ProtoJsonWriter.WriteFields(json, message, (owner, field) =>
        {
            if (lists.Find(owner, field) is not { } stored) return false;

            // The JSON writer would not put a comma after a gap that is not an array. The only such gap, the previous entry of a put, is the last property of
            // its object.
            json.WritePropertyName(field.Name);
            if (field.IsRepeated) json.WriteStartArray();
            json.Flush();
            _gaps.Add((_text.WrittenCount, stored));
            if (field.IsRepeated) json.WriteEndArray();
            return true;
        });
        json.WriteEndObject();
        json.Flush();
        _text.Write(after);
    }

    /// <summary>Sends the response of a unary call.</summary>
    public static async Task RespondAsync(StreamedResponse lists, IMessage message, HttpContext context)
    {
        context.Response.ContentType = ApiResponse.Json;
        await context.Response.StartAsync(context.RequestAborted).ConfigureAwait(false);
        ResponseWriter output = LongResponse.OutputOf(context, lists.ResponsePool, context.RequestAborted);
        await new LongJson(lists, message, [], "\n"u8).WriteAsync(output, isExact: false).ConfigureAwait(false);
        await output.FlushAsync().ConfigureAwait(false);
    }

    /// <summary>Sends the next line of a stream.</summary>
    public static async Task WriteLineAsync(StreamedResponse lists, IMessage message, HttpContext context, CancellationToken cancellationToken)
    {
        LongJson line = new(lists, message, "{\"result\":"u8, "}\n"u8);
        await LineChunks.BeginAsync(context, line._text.WrittenCount + line._gaps.Sum(static gap => BytesOf(gap.Stored))).ConfigureAwait(false);
        ResponseWriter output = LongResponse.OutputOf(context, lists.ResponsePool, cancellationToken);
        await line.WriteAsync(output, isExact: true).ConfigureAwait(false);
        LineChunks.End(context);
        await output.FlushAsync().ConfigureAwait(false);
    }

    /// <summary>Returns the exact size of a list's JSON, including the commas between its items.</summary>
    private static long BytesOf(StreamedResponse.StoredField stored) =>
        stored.List.Measure(new Format(stored.Item, isExact: true).BytesOf, stored.Part.Count).Bytes + stored.Part.Count - 1;

    private async Task WriteAsync(ResponseWriter output, bool isExact)
    {
        int written = 0;
        foreach ((int position, StreamedResponse.StoredField stored) in _gaps)
        {
            output.Write(_text.WrittenSpan[written..position]);
            await output.WriteAsync(stored.List, stored.Part.Count, new Format(stored.Item, isExact)).ConfigureAwait(false);
            written = position;
        }

        output.Write(_text.WrittenSpan[written..]);
    }

    /// <param name="type">The message type of the items.</param>
    /// <param name="isExact">Whether sizes must be exact. Computing an exact size costs as much as writing the item without its values.</param>
    private sealed class Format(ItemMessage type, bool isExact) : IItemFormat
    {
        /// <summary>The approximate size of an entry's property names and numbers.</summary>
        private const int MetadataBytes = 160;

        private readonly ArrayBufferWriter<byte> _outline = new();

        public ReadOnlySpan<byte> Separator => ","u8;

        public long BytesOf(ItemOutline item)
        {
            if (!isExact) return MetadataBytes + Base64.GetMaxEncodedToUtf8Length(type.SizeOf(item));
            _outline.ResetWrittenCount();
            Write(_outline, item.Change);
            return _outline.WrittenCount + ValueBytes(item.ValueBytes) + ValueBytes(item.PreviousBytes);
        }

        public void Write(IBufferWriter<byte> output, KeyEvent item)
        {
            using Utf8JsonWriter json = new(output, ApiResponse.WriterOptions);
            json.WriteStartObject();
            ProtoJsonWriter.WriteFields(json, type.Of(item));
            json.WriteEndObject();
        }

        private static long ValueBytes(int length) => length == 0 ? 0 : ",\"value\":\"\"".Length + Base64.GetMaxEncodedToUtf8Length(length);
    }
}
