using Amazon.S3.Model;
using DEngine.Storage.Archive;

namespace DEngine.S3;

/// <summary>
/// Uploads a file of unknown length, holding one part of it in memory. A file that fits in one part takes a single call. S3 makes a file visible only when it
/// is complete.
/// </summary>
internal sealed class S3Upload(S3Session session, string key) : IArchiveUpload
{
    public const string Permission = "s3:PutObject";

    private readonly PartBuffer _part = new();
    private readonly List<PartETag> _sent = [];

    /// <summary>The ID of the multipart upload, or null if none is open.</summary>
    private string? _uploadId;

    private string Bucket => session.Address.Bucket;

    public void Write(ReadOnlyMemory<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            // A full part is sent only when the next byte arrives, so the last part is never empty.
            if (_part.Length == S3Limits.PartBytes(_sent.Count + 1)) SendPart();
            int count = (int)Math.Min(bytes.Length, S3Limits.PartBytes(_sent.Count + 1) - _part.Length);
            _part.Append(bytes.Span[..count]);
            bytes = bytes[count..];
        }
    }

    public void Complete()
    {
        if (_uploadId is null)
        {
            _ = session.Call(Permission, clients => clients.Standard.PutObjectAsync(new PutObjectRequest
            {
                BucketName = Bucket,
                Key = key,
                InputStream = _part.OpenRead(),
                MD5Digest = _part.ComputeMd5(),
                UseChunkEncoding = false,
            }));
            return;
        }

        SendPart();
        var request = new CompleteMultipartUploadRequest { BucketName = Bucket, Key = key, UploadId = _uploadId, PartETags = _sent };
        _ = session.Call(Permission, clients => clients.MultipartCompletion.CompleteMultipartUploadAsync(request));
        _uploadId = null;
    }

    public void Dispose()
    {
        _part.Clear();
        if (_uploadId is not { } open) return;
        _uploadId = null;
        try
        {
            _ = session.Call("s3:AbortMultipartUpload", clients => clients.Standard.AbortMultipartUploadAsync(Bucket, key, open));
        }
        catch (S3Failure)
        {
            // The parts remain until the bucket's lifecycle rule deletes them. This error is ignored, so that the failure that ended the upload is the one that
            // is reported.
        }
    }

    private void SendPart()
    {
        int number = _sent.Count + 1;
        if (number > S3Limits.PartsMax)
            throw new S3Failure(
                $"{key} needs more than the {S3Limits.PartsMax} parts that S3 allows. For a store this large, keep the archive in a directory.");
        _uploadId ??= session.Call(Permission, clients => clients.Standard.InitiateMultipartUploadAsync(Bucket, key)).UploadId;
        UploadPartResponse sent = session.Call(Permission, retriesAfterTimeout: number > 1,
            call: clients => clients.Standard.UploadPartAsync(new UploadPartRequest
            {
                BucketName = Bucket,
                Key = key,
                UploadId = _uploadId,
                PartNumber = number,
                InputStream = _part.OpenRead(),
                MD5Digest = _part.ComputeMd5(),
                UseChunkEncoding = false,
            }));
        _sent.Add(new PartETag(number, sent.ETag));
        _part.Clear();
    }
}
