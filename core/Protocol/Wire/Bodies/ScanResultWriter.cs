using DEngine.Protocol.Messages;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Protocol.Wire.Bodies;

/// <summary>
/// Builds a <see cref="ClientScanResult"/>. Add the records, and then call <see cref="End"/>. See <see cref="MessageEncoder.BeginScanResult"/>.
/// </summary>
internal ref struct ScanResultWriter
{
    internal const int HeaderBytes = 8 + 1 + 1 + 8 + 4;

    private readonly FrameBuffer _buffer;
    private readonly ulong _id;

    internal ScanResultWriter(FrameBuffer buffer, ulong id)
    {
        _buffer = buffer;
        _id = id;
        buffer.Begin(MessageKind.ClientScanResult, HeaderBytes);
    }

    /// <summary>How many records were added.</summary>
    public int Count { get; private set; }

    /// <summary>Adds one record.</summary>
    /// <returns>
    /// False if the frame has no space left for the record. End the page then, and report that there is more. The first record always fits if its key and value
    /// together are within <see cref="FrameFormat.PayloadBytesMax"/>.
    /// </returns>
    public bool TryAdd(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long revision)
    {
        long bytes = ScanRecords.RecordHeaderBytes + (long)key.Length + value.Length;
        if (bytes > _buffer.Available) return false;
        var record = new BodyWriter(_buffer.Extend(bytes));
        record.Int64(revision);
        record.Int32(key.Length);
        record.Int32(value.Length);
        record.Bytes(key);
        record.Bytes(value);
        Count++;
        return true;
    }

    /// <summary>Finishes the frame.</summary>
    /// <param name="status">Whether the read was served.</param>
    /// <param name="more">Whether there are more keys after the last one added.</param>
    /// <param name="revision">Applied index of the view that was read.</param>
    public readonly void End(ReadStatus status, bool more, long revision)
    {
        var header = new BodyWriter(_buffer.OpenBody[..HeaderBytes]);
        header.UInt64(_id);
        header.Byte((byte)status);
        header.Boolean(more);
        header.Int64(revision);
        header.Int32(Count);
        _buffer.End();
    }
}
