using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics;
using DEngine.Etcd.Rpc;
using DEngine.Etcd.Serving;
using DEngine.Network.Responses;
using Google.Protobuf;

namespace DEngine.Etcd.Services.Watches;

/// <summary>
/// Writes a watch response with one short event as a gRPC message, without allocating. One put may cause a thousand such responses, and the library would
/// create seven objects for each.
/// </summary>
internal ref struct ShortResponse
{
    /// <summary>
    /// The size limit of a message. A response is written into one contiguous part of the connection's buffer, so a longer one could leave much of a 4 KiB
    /// block unused.
    /// </summary>
    private const int BytesMax = 1024;

    /// <summary>The size of the prefix of every gRPC message: the compression flag and the length.</summary>
    private const int PrefixBytes = 5;

    private Span<byte> _rest;

    /// <returns>The number of bytes written, or 0 if the event is too long and nothing was written.</returns>
    public static int TryWrite(IBufferWriter<byte> output, ResponseHeader header, long watchId, in KeyEvent change)
    {
        int headerBytes = header.CalculateSize();
        int eventBytes = ItemMessage.Event.SizeOf(new ItemOutline(change, change.Entry.Value.Length, change.Previous?.Value.Length ?? 0));
        int messageBytes = ItemMessage.BytesSize(headerBytes) + ItemMessage.NumberSize(watchId) + ItemMessage.BytesSize(eventBytes);
        if (messageBytes > BytesMax) return 0;

        Span<byte> bytes = output.GetSpan(PrefixBytes + messageBytes)[..(PrefixBytes + messageBytes)];
        bytes[0] = 0;
        BinaryPrimitives.WriteInt32BigEndian(bytes[1..], messageBytes);
        ShortResponse response = new() { _rest = bytes[PrefixBytes..] };
        response.WriteLength(WatchResponse.HeaderFieldNumber, headerBytes);
        header.WriteTo(response.Take(headerBytes));
        response.WriteNumber(WatchResponse.WatchIdFieldNumber, watchId);
        response.WriteLength(WatchResponse.EventsFieldNumber, eventBytes);
        response.WriteNumber(Event.TypeFieldNumber, (long)(change.Type == KeyEventType.Put ? Event.Types.EventType.Put : Event.Types.EventType.Delete));
        response.WriteEntry(Event.KvFieldNumber, change.Entry);
        if (change.Previous is { } previous) response.WriteEntry(Event.PrevKvFieldNumber, previous);
        if (!response._rest.IsEmpty) throw new UnreachableException($"broken: a watch response of {messageBytes} bytes has {response._rest.Length} unwritten.");
        output.Advance(bytes.Length);
        return bytes.Length;
    }

    private void WriteEntry(int field, in KeyValueEntry entry)
    {
        WriteLength(field, ItemMessage.KeyValueSize(entry, entry.Value.Length));
        WriteBytes(KeyValue.KeyFieldNumber, entry.Key.Span);
        WriteNumber(KeyValue.CreateRevisionFieldNumber, entry.CreateRevision);
        WriteNumber(KeyValue.ModRevisionFieldNumber, entry.Revision);
        WriteNumber(KeyValue.VersionFieldNumber, entry.Version);
        WriteBytes(KeyValue.ValueFieldNumber, entry.Value.Span);
        WriteNumber(KeyValue.LeaseFieldNumber, entry.Lease);
    }

    private void WriteBytes(int field, ReadOnlySpan<byte> content)
    {
        WriteLength(field, content.Length);
        content.CopyTo(Take(content.Length));
    }

    private void WriteLength(int field, int length) => WriteField(field, WireFormat.WireType.LengthDelimited, (ulong)length);

    private void WriteNumber(int field, long number) => WriteField(field, WireFormat.WireType.Varint, (ulong)number);

    /// <summary>Writes a field's tag and its value or length. Protobuf omits a field that is zero or empty.</summary>
    private void WriteField(int field, WireFormat.WireType type, ulong value)
    {
        if (value != 0) _rest = _rest[LongProto.WriteHead(_rest, field, type, value)..];
    }

    private Span<byte> Take(int length)
    {
        Span<byte> taken = _rest[..length];
        _rest = _rest[length..];
        return taken;
    }
}
