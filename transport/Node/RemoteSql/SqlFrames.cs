using System.Buffers.Binary;
using System.Text;
using DEngine.Protocol.Primitives;

namespace DEngine.RemoteSql;

/// <summary>
/// Reads the frames of one remote SQL connection: <c>[i32 length][u32 CRC32C][message]</c>. A node sends an empty frame as a heartbeat while it runs a request.
/// </summary>
/// <param name="receive">Reads at least one byte from the connection, or returns 0 at its end.</param>
internal sealed class SqlFrames(Func<Memory<byte>, ValueTask<int>> receive)
{
    private const int HeaderBytes = 8;

    private readonly byte[] _buffer = new byte[8 << 10];
    private int _start, _end;

    public static ReadOnlyMemory<byte> Heartbeat { get; } = Write(0, static (_, _) => { });

    private bool HasUnread => _end > _start;

    public static ReadOnlyMemory<byte> Write<T>(T message, Action<BinaryWriter, T> write)
    {
        var frame = new MemoryStream();
        using var writer = new BinaryWriter(frame, Encoding.UTF8);
        writer.Write(stackalloc byte[HeaderBytes]);
        write(writer, message);
        Memory<byte> bytes = frame.GetBuffer().AsMemory(0, (int)frame.Length);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.Span, bytes.Length - HeaderBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.Span[sizeof(int)..], Crc32C.Compute(bytes.Span[HeaderBytes..]));
        return bytes;
    }

    /// <summary>Returns the next message, or null if it has been skipped.</summary>
    /// <param name="bytesMax">The length above which a frame is invalid.</param>
    /// <param name="accepts">Decides by its length whether a message is read into memory or skipped. If null, every message is read.</param>
    /// <exception cref="IOException">The connection has ended, or the frame is invalid.</exception>
    public async ValueTask<byte[]?> ReadAsync(int bytesMax, Func<int, bool>? accepts = null)
    {
        while (_end - _start < HeaderBytes) await FillAsync().ConfigureAwait(false);
        int length = BinaryPrimitives.ReadInt32LittleEndian(_buffer.AsSpan(_start));
        uint checksum = BinaryPrimitives.ReadUInt32LittleEndian(_buffer.AsSpan(_start + sizeof(int)));
        if ((uint)length > bytesMax) throw new IOException("a frame is too large");
        _start += HeaderBytes;

        byte[]? message = accepts?.Invoke(length) == false ? null : new byte[length];
        for (int read = 0, count; read < length; read += count)
        {
            if (!HasUnread && message is not null)
            {
                count = await ReceiveAsync(message.AsMemory(read)).ConfigureAwait(false);
                continue;
            }

            if (!HasUnread) await FillAsync().ConfigureAwait(false);
            count = Math.Min(length - read, _end - _start);
            if (message is not null) _buffer.AsSpan(_start, count).CopyTo(message.AsSpan(read));
            _start += count;
        }

        return message is null || Crc32C.Compute(message) == checksum ? message : throw new IOException("a frame is corrupted");
    }

    private async ValueTask FillAsync()
    {
        _buffer.AsSpan(_start.._end).CopyTo(_buffer);
        (_start, _end) = (0, _end - _start);
        _end += await ReceiveAsync(_buffer.AsMemory(_end)).ConfigureAwait(false);
    }

    private async ValueTask<int> ReceiveAsync(Memory<byte> destination) =>
        await receive(destination).ConfigureAwait(false) is > 0 and var count ? count : throw new EndOfStreamException("closed by the other side");
}
