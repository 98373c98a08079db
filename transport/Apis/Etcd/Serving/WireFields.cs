using System.Buffers;
using Google.Protobuf;
using Grpc.Core;

namespace DEngine.Etcd.Serving;

/// <summary>Iterates over the fields of one encoded protobuf message, without creating objects for them.</summary>
internal ref struct WireFields(ReadOnlySequence<byte> message)
{
    private SequenceReader<byte> _reader = new(message);

    /// <summary>The number of the current field.</summary>
    public int Number { get; private set; }

    /// <summary>Whether the current field has <see cref="Content"/>: bytes, a string, a message or a packed list.</summary>
    public bool IsDelimited { get; private set; }

    public ReadOnlySequence<byte> Content { get; private set; }

    /// <summary>The value of the current field if it is a varint, and otherwise 0.</summary>
    public ulong Value { get; private set; }

    public static RpcException Malformed() => EtcdErrors.Own(StatusCode.InvalidArgument, "the request is not a well-formed protobuf message");

    /// <exception cref="RpcException">The message is malformed. A group counts as malformed, because proto3 has no groups.</exception>
    public bool MoveNext()
    {
        if (_reader.End) return false;
        uint tag = (uint)ReadVarint();
        WireFormat.WireType type = WireFormat.GetTagWireType(tag);
        (Number, IsDelimited) = (WireFormat.GetTagFieldNumber(tag), type == WireFormat.WireType.LengthDelimited);
        Value = type == WireFormat.WireType.Varint ? ReadVarint() : 0;
        ulong length = type switch
        {
            WireFormat.WireType.Varint => 0,
            WireFormat.WireType.Fixed32 => 4,
            WireFormat.WireType.Fixed64 => 8,
            WireFormat.WireType.LengthDelimited => ReadVarint(),
            _ => throw Malformed(),
        };
        if (Number == 0 || length > (ulong)_reader.Remaining) throw Malformed();
        Content = IsDelimited ? _reader.Sequence.Slice(_reader.Position, (long)length) : default;
        _reader.Advance((long)length);
        return true;
    }

    private ulong ReadVarint()
    {
        ulong value = 0;
        for (int shift = 0; shift < 64 && _reader.TryRead(out byte next); shift += 7)
        {
            value |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80) return value;
        }

        throw Malformed();
    }
}
