using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Connection;

/// <summary>
/// Receives into a pooled array and finds the whole frames in it. Grows with what has really come, not with what a header announces, so that a
/// connection costs memory only for bytes that its sender has paid for. One task at a time.
/// </summary>
internal sealed class FrameReader : IDisposable
{
    private readonly int _bufferBytes;
    private readonly Stream _stream;
    private readonly int _frameBytesMax;
    private byte[] _buffer;
    private int _length;
    private int _wanted;

    /// <param name="stream">To receive from.</param>
    /// <param name="frameBytesMax">Largest whole frame.</param>
    /// <param name="received">What came with the hello already.</param>
    /// <param name="bufferBytes">Held while no longer frame is under way; a power of two.</param>
    public FrameReader(Stream stream, int frameBytesMax, ReadOnlySpan<byte> received, int bufferBytes = 64 << 10)
    {
        _bufferBytes = bufferBytes;
        _stream = stream;
        _frameBytesMax = frameBytesMax;
        _buffer = ArrayPool<byte>.Shared.Rent(Math.Max(_bufferBytes, received.Length));
        received.CopyTo(_buffer);
        ReceivedBytes = _length = received.Length;
    }

    /// <summary>What has been received and not consumed; whole frames are in front.</summary>
    public byte[] Buffer => _buffer;

    /// <summary>All that has come so far, but for what <see cref="SkipAsync"/> has dropped.</summary>
    public long ReceivedBytes { get; private set; }

    /// <summary>Bytes of the array that the next receive needs.</summary>
    public long NeededBytes => _length == _buffer.Length ? 2L * _length : _buffer.Length;

    /// <summary>Receives the rest of the frame in front and keeps nothing of it; false unless it was whole and intact.</summary>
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

    /// <summary>Receives more; false when the other side has closed.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<bool> ReceiveAsync(CancellationToken cancellationToken = default)
    {
        if (_length == _buffer.Length) Resize((int)Math.Min(Math.Max(_wanted, _length + 1L), _length * 2L));
        int count = await _stream.ReadAsync(_buffer.AsMemory(_length), cancellationToken).ConfigureAwait(false);
        _length += count;
        ReceivedBytes += count;
        return count > 0;
    }

    /// <summary>Verifies what is whole.</summary>
    /// <param name="verified">Bytes in front that are whole frames with good checksums.</param>
    /// <returns>Why what follows them will never be a frame, or <see cref="FrameError.None"/>.</returns>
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
    /// Gives away an array with the verified frames in front: this one, or a smaller one if they are few. What waits for the loop must not hold much more than
    /// what it is.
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

    /// <summary>Forgets the verified frames, which have been dealt with in place.</summary>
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
