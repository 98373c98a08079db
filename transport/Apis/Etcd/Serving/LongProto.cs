using System.Buffers;
using System.Buffers.Binary;
using System.Collections;
using System.Globalization;
using DEngine.Network.Responses;
using DEngine.Server.Http;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;

namespace DEngine.Etcd.Serving;

/// <summary>
/// Sends a <see cref="StreamedResponse"/> as a gRPC message. The length comes first, and is computed from the store's index.
/// The bytes are the same as Protobuf would produce.
/// </summary>
internal static class LongProto
{
    private const int PrefixBytes = 5, HeadBytesMax = 11;

    /// <summary>Sends the response of a unary call. After a failure, the message is shorter than its announced length, so no client accepts it.</summary>
    /// <exception cref="RpcException">The response is too large, or cannot be completed.</exception>
    public static async Task RespondAsync(StreamedResponse lists, IMessage message, ServerCallContext context)
    {
        try
        {
            if (lists.ExceedsMessage)
                throw EtcdErrors.Own(StatusCode.ResourceExhausted,
                    "the response would exceed 2 GiB; request fewer keys by using a lower limit or a narrower range");
            await WriteAsync(lists, message, context.GetHttpContext(), context.CancellationToken).ConfigureAwait(false);
        }
        catch (InvalidOperationException) when (context.CancellationToken.IsCancellationRequested || context.Deadline <= DateTime.UtcNow)
        {
            throw new OperationCanceledException("The gRPC call was canceled or reached its deadline, so the gRPC library has ended the response.");
        }
        catch (Exception error) when (lists.IsWrite && error is DEngineException or RpcException or IOException)
        {
            throw EtcdErrors.TimedOut();
        }
    }

    public static async Task WriteAsync(StreamedResponse lists, IMessage message, HttpContext context, CancellationToken cancellationToken)
    {
        List<Segment> segments = [];
        int length = checked((int)AddFields(lists, message, segments));
        RequestNotes.Of(context)?.Bytes += length;
        await context.Response.StartAsync(cancellationToken).ConfigureAwait(false);
        ResponseWriter output = new(context.Response.BodyWriter, lists.ResponsePool, cancellationToken);
        output.Write(PrefixOf(length));
        foreach ((byte[] bytes, StreamedResponse.StoredField? stored) in segments)
        {
            output.Write(bytes);
            if (stored is not null) await output.WriteAsync(stored.List, stored.Part.Count, new FieldFormat(stored.Number, stored.Item)).ConfigureAwait(false);
        }

        await output.FlushAsync().ConfigureAwait(false);
    }

    /// <summary>Sends each item of a list as its own message, on a stream that has already started.</summary>
    /// <exception cref="RevisionCompactedException">The list's revision has been compacted. Nothing was sent.</exception>
    public static Task WriteEachAsync(StoredList list, ItemMessage item, ResponseMemoryPool pool, HttpContext context, CancellationToken cancellationToken)
    {
        MessageFormat format = new(item);
        ListPart part = list.Measure(format.BytesOf);
        return StreamedResponse.ResetOnFailureAsync(context, async () =>
        {
            ResponseWriter output = new(context.Response.BodyWriter, pool, cancellationToken);
            await output.WriteAsync(list, part.Count, format).ConfigureAwait(false);
            await output.FlushAsync().ConfigureAwait(false);
        });
    }

    /// <summary>Writes a one-byte tag and a varint, and returns the number of bytes written.</summary>
    public static int WriteHead(Span<byte> head, int number, WireFormat.WireType type, ulong value)
    {
        int length = 0;
        for (head[length++] = (byte)WireFormat.MakeTag(number, type); value >= 0x80; value >>= 7) head[length++] = (byte)(value | 0x80);
        head[length++] = (byte)value;
        return length;
    }

    private static byte[] PrefixOf(int length)
    {
        byte[] prefix = new byte[PrefixBytes];
        BinaryPrimitives.WriteInt32BigEndian(prefix.AsSpan(1), length);
        return prefix;
    }

    /// <returns>The length of the message.</returns>
    private static long AddFields(StreamedResponse lists, IMessage message, List<Segment> segments)
    {
        long length = 0;
        foreach (FieldDescriptor field in message.Descriptor.Fields.InFieldNumberOrder())
        {
            if (lists.Find(message, field) is { } stored)
            {
                segments.Add(new Segment([], stored));
                length += stored.Part.Bytes;
            }
            else if (field.Accessor.GetValue(message) is { } value)
            {
                foreach (object item in field.IsRepeated ? (IList)value : new[] { value }) length += AddField(lists, field.FieldNumber, item, segments);
            }
        }

        return length;
    }

    /// <summary>
    /// Adds the segments of one field, and returns its encoded size. Apart from messages, the responses that have lists contain only bytes, strings and
    /// varints, none of which are repeated.
    /// </summary>
    private static long AddField(StreamedResponse lists, int number, object value, List<Segment> segments)
    {
        int position = segments.Count;
        if (value is string words) value = ByteString.CopyFromUtf8(words);
        if (value is ByteString { IsEmpty: false } bytes) segments.Add(new Segment(bytes.ToByteArray()));
        long content = value switch
        {
            IMessage inner => AddFields(lists, inner, segments),
            ByteString text => text.Length,
            ulong unsigned => (long)unsigned,
            _ => Convert.ToInt64(value, CultureInfo.InvariantCulture),
        };
        if (content == 0 && value is not IMessage) return 0;
        bool isDelimited = value is IMessage or ByteString;
        byte[] head = new byte[HeadBytesMax];
        int headBytes = WriteHead(head, number, isDelimited ? WireFormat.WireType.LengthDelimited : WireFormat.WireType.Varint, (ulong)content);
        segments.Insert(position, new Segment(head[..headBytes]));
        return headBytes + (isDelimited ? content : 0);
    }

    private readonly record struct Segment(byte[] Bytes, StreamedResponse.StoredField? Stored = null);

    private sealed class FieldFormat(int number, ItemMessage type) : IItemFormat
    {
        public long BytesOf(ItemOutline item) => ItemMessage.BytesSize(type.SizeOf(item));

        public void Write(IBufferWriter<byte> output, KeyEvent item)
        {
            IMessage message = type.Of(item);
            output.Advance(WriteHead(output.GetSpan(HeadBytesMax), number, WireFormat.WireType.LengthDelimited, (ulong)message.CalculateSize()));
            message.WriteTo(output);
        }
    }

    private sealed class MessageFormat(ItemMessage type) : IItemFormat
    {
        public long BytesOf(ItemOutline item) => PrefixBytes + type.SizeOf(item);

        public void Write(IBufferWriter<byte> output, KeyEvent item)
        {
            IMessage message = type.Of(item);
            output.Write(PrefixOf(message.CalculateSize()));
            message.WriteTo(output);
        }
    }
}
