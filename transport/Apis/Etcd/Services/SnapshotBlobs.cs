using System.Security.Cryptography;
using DEngine.Etcd.Rpc;
using DEngine.Platform;
using DEngine.Storage.Snapshots;
using Google.Protobuf;
using Grpc.Core;

namespace DEngine.Etcd.Services;

/// <summary>Sends a backup as the responses of etcd's Snapshot call, followed by the <see cref="EtcdTrailer"/>. It supports only asynchronous writes.</summary>
internal sealed class SnapshotBlobs(IServerStreamWriter<SnapshotResponse> responses, EtcdCall call) : Stream
{
    private const int BlobBytesMax = 32 << 10;

    /// <summary>
    /// The timeout for sending one blob. A node writes only two backups at a time, and HTTP/2 does not disconnect a client that has stopped reading.
    /// </summary>
    private static readonly TimeSpan BlobTimeout = TimeSpan.FromMinutes(1);

    private readonly IncrementalHash? _systemHash = OpenSsl.IsMissing ? null : IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private readonly PortableSha256 _portableHash = new();
    private long _length;

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => _length;

    public override long Position
    {
        get => _length;
        set => throw new NotSupportedException();
    }

    /// <summary>Sends bytes as blobs. The total length is not known until the end, so each blob reports only the size of the hash as remaining.</summary>
    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_systemHash is null) _portableHash.Append(buffer.Span);
        else _systemHash.AppendData(buffer.Span);
        _length += buffer.Length;
        for (int at = 0; at < buffer.Length; at += BlobBytesMax)
            await SendAsync(buffer.Slice(at, Math.Min(BlobBytesMax, buffer.Length - at)), EtcdTrailer.HashBytes, cancellationToken).ConfigureAwait(false);
    }

    public async Task WriteTrailerAsync(CancellationToken cancellationToken)
    {
        await WriteAsync(EtcdTrailer.PaddingAfter(_length), cancellationToken).ConfigureAwait(false);
        await SendAsync(_systemHash?.GetCurrentHash() ?? _portableHash.Finish(), remainingBytes: 0, cancellationToken).ConfigureAwait(false);
    }

    public override void Flush()
    {
    }

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing) _systemHash?.Dispose();
        base.Dispose(disposing);
    }

    private async Task SendAsync(ReadOnlyMemory<byte> blob, ulong remainingBytes, CancellationToken cancellationToken)
    {
        using CancellationTokenSource timeoutSource = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeoutSource.CancelAfter(BlobTimeout);
        SnapshotResponse response = new() { Header = call.Header(), RemainingBytes = remainingBytes, Blob = ByteString.CopyFrom(blob.Span) };
        await responses.WriteAsync(response, timeoutSource.Token).ConfigureAwait(false);
    }
}
