using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Connection;

/// <summary>
/// Receives bytes into a pooled array, and finds the complete frames in it. The array grows with the bytes that have arrived, not with the length that a header
/// announces, so a connection uses memory only for bytes that were actually sent. Only one task may use it at a time.
/// </summary>
internal sealed class FrameReader : IDisposable
{
    private readonly int _bufferBytes;
    private readonly Stream _stream;
    private readonly int _frameBytesMax;
    private byte[] _buffer;
    private int _length;
    private int _wanted;

    /// <param name="stream">The stream to receive from.</param>
    /// <param name="frameBytesMax">The maximum size of a complete frame.</param>
    /// <param name="received">The bytes that already arrived with the hello message.</param>
    /// <param name="bufferBytes">The size of the buffer while no larger frame is being received. It must be a power of two.</param>
    public FrameReader(Stream stream, int frameBytesMax, ReadOnlySpan<byte> received, int bufferBytes = 64 << 10)
    {
        _bufferBytes = bufferBytes;
        _stream = stream;
        _frameBytesMax = frameBytesMax;
        _buffer = ArrayPool<byte>.Shared.Rent(Math.Max(_bufferBytes, received.Length));
        received.CopyTo(_buffer);
        ReceivedBytes = _length = received.Length;
    }

    /// <summary>The bytes that have been received and not consumed, starting with the complete frames.</summary>
    public byte[] Buffer => _buffer;

    /// <summary>The number of bytes received so far, excluding those that <see cref="SkipAsync"/> has read and discarded.</summary>
    public long ReceivedBytes { get; private set; }

    /// <summary>The size of the array that the next receive needs, in bytes.</summary>
    public long NeededBytes => _length == _buffer.Length ? 2L * _length : _buffer.Length;

    /// <summary>Receives the rest of the first frame, and discards the frame. Returns false unless it was complete and intact.</summary>
    public async ValueTask<bool> SkipAsync(CancellationToken cancellationToken)
    {
        uint expected = BinaryPrimitives.ReadUInt32LittleEndian(_buffer.AsSpan(FrameFormat.ChecksumOffset));
        uint checksum = Crc32C.Compute(_buffer.AsSpan(0, FrameFormat.HeaderChecksumOffset));
        checksum = Crc32C.Compute(_buffer.AsSpan(FrameFormat.HeaderBytes.._length), checksum);
        int left = _wanted - _length;
        Consume(_length);
        while (left > 0)
        {
            int count = await _stream.ReadAsync(_buffer.AsMemory(0, Math.Min(left, _buffer.Length)), cancellationToken).ConfigureAwait(false);
            if (count == 0) return false;
            checksum = Crc32C.Compute(_buffer.AsSpan(0, count), checksum);
            left -= count;
        }

        return checksum == expected;
    }

    /// <summary>Receives more bytes. Returns false if the remote side has closed the connection.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<bool> ReceiveAsync(CancellationToken cancellationToken = default)
    {
        if (_length == _buffer.Length) Resize((int)Math.Min(Math.Max(_wanted, _length + 1L), _length * 2L));
        int count = await _stream.ReadAsync(_buffer.AsMemory(_length), cancellationToken).ConfigureAwait(false);
        _length += count;
        ReceivedBytes += count;
        return count > 0;
    }

    /// <summary>Verifies the complete frames in the buffer.</summary>
    /// <param name="verified">The number of leading bytes that are complete frames with valid checksums.</param>
    /// <returns>The reason why the bytes after them can never be a valid frame, or <see cref="FrameError.None"/>.</returns>
    public FrameError Scan(out int verified)
    {
        verified = 0;
        while (verified < _length)
        {
            FrameResult result = FrameParser.Parse(_buffer.AsSpan(verified, _length - verified), _frameBytesMax);
            if (result.Status == FrameStatus.Invalid) return result.Error;
            if (result.Status == FrameStatus.NeedMore)
            {
                _wanted = result.Length;
                return FrameError.None;
            }

            verified += result.Length;
        }

        _wanted = 0;
        return FrameError.None;
    }

    /// <summary>
    /// Hands over an array that starts with the verified frames. It is the buffer itself, or a smaller copy if the frames fill little of it, because an item
    /// that waits for the event loop must not hold much more memory than its size.
    /// </summary>
    public byte[] Detach(int verified)
    {
        if (verified <= _buffer.Length / 4)
        {
            byte[] few = ArrayPool<byte>.Shared.Rent(verified);
            _buffer.AsSpan(0, verified).CopyTo(few);
            Consume(verified);
            return few;
        }

        byte[] frames = _buffer;
        int rest = _length - verified;
        _buffer = ArrayPool<byte>.Shared.Rent(Math.Max(_bufferBytes, rest));
        frames.AsSpan(verified, rest).CopyTo(_buffer);
        _length = rest;
        return frames;
    }

    /// <summary>Discards the verified frames, which have been processed in place.</summary>
    public void Consume(int verified)
    {
        int rest = _length - verified;
        _buffer.AsSpan(verified, rest).CopyTo(_buffer);
        _length = rest;
        if (rest < _buffer.Length / 2 && _buffer.Length > _bufferBytes) Resize(Math.Max(_bufferBytes, rest + 1));
    }

    public void Dispose()
    {
        ArrayPool<byte>.Shared.Return(_buffer);
        _buffer = [];
        _length = 0;
    }

    private void Resize(int size)
    {
        byte[] other = ArrayPool<byte>.Shared.Rent(size);
        _buffer.AsSpan(0, _length).CopyTo(other);
        ArrayPool<byte>.Shared.Return(_buffer);
        _buffer = other;
    }
}
