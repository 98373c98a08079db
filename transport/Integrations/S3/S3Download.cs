using Amazon.S3.Model;

namespace DEngine.S3;

/// <summary>
/// Reads a file once, from its beginning. If the connection breaks, it requests the rest. The stream ends only at the end of the file, and otherwise throws.
/// </summary>
internal sealed class S3Download : Stream
{
    public const string Permission = "s3:GetObject";

    private readonly S3Session _session;
    private readonly string _key;
    private readonly string? _etag;
    private readonly long _length;

    /// <summary>The read buffer. Without it, a small read would cost as much as a large one.</summary>
    private readonly byte[] _buffer;
    private Memory<byte> _unread;
    private GetObjectResponse? _response;
    private long _received;

    /// <exception cref="FileNotFoundException">There is no such file.</exception>
    public S3Download(S3Session session, string key)
    {
        (_session, _key) = (session, key);
        try
        {
            _response = session.Call(Permission, clients => clients.Standard.GetObjectAsync(session.Address.Bucket, key), retriesAfterTimeout: true);
        }
        catch (S3Failure failure) when (failure.Kind == S3FailureKind.NoFile)
        {
            throw new FileNotFoundException($"The object {key} does not exist in the bucket \"{session.Address.Bucket}\".", key);
        }

        (_etag, _length) = (_response.ETag, _response.ContentLength);
        _buffer = new byte[Math.Clamp(_length, 1, 64 << 10)];
    }

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override int Read(Span<byte> buffer)
    {
        if (_unread.IsEmpty) _unread = _buffer.AsMemory(0, _session.Call(Permission, ReceiveAsync, retriesAfterTimeout: true));
        int count = Math.Min(buffer.Length, _unread.Length);
        _unread.Span[..count].CopyTo(buffer);
        _unread = _unread[count..];
        return count;
    }

    public override void Flush()
    {
    }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing) _response?.Dispose();
        base.Dispose(disposing);
    }

    private async Task<int> ReceiveAsync(S3Clients clients)
    {
        try
        {
            _response ??= await ResumeAsync(clients).ConfigureAwait(false);
            int count = await _response.ResponseStream.ReadAsync(_buffer).ConfigureAwait(false);
            if (_received + count > _length)
                throw new S3Failure($"The server sent {_key} without its content length. Set the endpoint to the S3 server itself, not to a proxy.");
            if (count == 0 && _received < _length) throw new EndOfStreamException();
            _received += count;
            return count;
        }
        catch
        {
            _response?.Dispose();
            _response = null;
            throw;
        }
    }

    private async Task<GetObjectResponse> ResumeAsync(S3Clients clients)
    {
        var request = new GetObjectRequest
        {
            BucketName = _session.Address.Bucket,
            Key = _key,
            EtagToMatch = _etag,
            ByteRange = new ByteRange($"bytes={_received}-"),
        };
        GetObjectResponse rest = await clients.Standard.GetObjectAsync(request).ConfigureAwait(false);
        if (rest.ContentLength == _length - _received && rest.ETag == _etag) return rest;
        rest.Dispose();
        throw new S3Failure($"The download of {_key} was interrupted after {_received} bytes, and the server did not resume it. Try again.");
    }
}
