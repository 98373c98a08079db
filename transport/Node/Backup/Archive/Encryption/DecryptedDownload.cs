namespace DEngine.Archive;

/// <summary>
/// A stream that decrypts a file. It returns no byte until that byte's segment has been authenticated, and it ends only at the segment that was written as the
/// last one.
/// </summary>
/// <param name="source">The encrypted stream, positioned after the header. This object takes ownership of it.</param>
/// <param name="cipher">The file's cipher. This object takes ownership of it.</param>
/// <param name="createCorruptionError">Creates the exception for a corrupted file, which names the file.</param>
internal sealed class DecryptedDownload(Stream source, FileCipher cipher, Func<Exception> createCorruptionError) : ForwardStream(source)
{
    /// <summary>Holds one segment and the first byte of the next one, which shows that the segment is not the last.</summary>
    private readonly byte[] _buffer = new byte[FileCipher.SegmentBytes + FileCipher.TagBytes + 1];
    private Memory<byte> _unread;
    private int _bytesAhead;
    private bool _hasEnded;

    public override int Read(Span<byte> buffer)
    {
        if (_unread.IsEmpty && !_hasEnded) ReadSegment();
        return Take(ref _unread, buffer);
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing) cipher.Dispose();
        base.Dispose(disposing);
    }

    private void ReadSegment()
    {
        _buffer[0] = _buffer[^1];
        int count = _bytesAhead + Source.ReadAtLeast(_buffer.AsSpan(_bytesAhead), _buffer.Length - _bytesAhead, throwOnEndOfStream: false);
        bool isLast = count < _buffer.Length;
        Memory<byte> segment = _buffer.AsMemory(0, isLast ? count : count - 1);
        if (!cipher.TryDecrypt(segment.Span, isLast)) throw createCorruptionError();
        _unread = segment[..^FileCipher.TagBytes];
        (_bytesAhead, _hasEnded) = (1, isLast);
    }
}
