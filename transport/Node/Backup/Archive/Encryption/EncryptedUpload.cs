using DEngine.Storage.Archive;

namespace DEngine.Archive;

/// <summary>Encrypts a file on its way to another upload, which it disposes of.</summary>
internal sealed class EncryptedUpload : IArchiveUpload
{
    private readonly IArchiveUpload _upload;
    private readonly FileCipher _cipher;

    /// <summary>The header, and then one segment. The header goes with the first segment, so a small file takes one write.</summary>
    private readonly byte[] _buffer = new byte[FileCipher.HeaderBytes + FileCipher.SegmentBytes + FileCipher.TagBytes];
    private int _contentBytes;
    private bool _hasSentHeader;

    public EncryptedUpload(IArchiveUpload upload, ArchiveKey key, string name)
    {
        FileCipher.WriteHeader(key, _buffer);
        (_upload, _cipher) = (upload, new FileCipher(key, _buffer, name));
    }

    public void Write(ReadOnlyMemory<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            // A full segment is sent only when the next byte arrives, which shows that it is not the last.
            if (_contentBytes == FileCipher.SegmentBytes) Send(isLast: false);
            int count = Math.Min(bytes.Length, FileCipher.SegmentBytes - _contentBytes);
            bytes.Span[..count].CopyTo(_buffer.AsSpan(FileCipher.HeaderBytes + _contentBytes));
            _contentBytes += count;
            bytes = bytes[count..];
        }
    }

    public void Complete()
    {
        // The file for a gap stays empty, because all of its information is in its name.
        if (_contentBytes > 0) Send(isLast: true);
        _upload.Complete();
    }

    public void Dispose()
    {
        _cipher.Dispose();
        _upload.Dispose();
    }

    private void Send(bool isLast)
    {
        int end = FileCipher.HeaderBytes + _contentBytes + FileCipher.TagBytes;
        _cipher.Encrypt(_buffer.AsSpan(FileCipher.HeaderBytes..end), isLast);
        _upload.Write(_buffer.AsMemory((_hasSentHeader ? FileCipher.HeaderBytes : 0)..end));
        (_contentBytes, _hasSentHeader) = (0, true);
    }
}
