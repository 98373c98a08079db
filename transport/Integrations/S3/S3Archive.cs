using Amazon.S3;
using Amazon.S3.Model;
using DEngine.Archive;
using DEngine.Storage.Archive;

namespace DEngine.S3;

/// <summary>An archive under a prefix in S3. Creating it makes no requests and needs no credentials, so a node can start whatever the state of S3.</summary>
internal sealed class S3Archive(S3Address address, S3Limits limits) : IArchive
{
    private const string DeletePermission = "s3:DeleteObject";

    private readonly S3Session _session = new(address, limits);

    /// <summary>
    /// Whether files are deleted one at a time. Some servers have no call that deletes several files, or require an older checksum for it than the SDK sends.
    /// </summary>
    private volatile bool _deletesSingly;

    public string Location { get; } = address.ToString();

    public IEnumerable<ArchiveItem> List(string prefix)
    {
        // The bucket is listed folder by folder, so that unrelated objects are not listed, however many there are.
        List<string> folders = [.. Pages(address.Folder + prefix.Split('*')[0]).SelectMany(static page => page.CommonPrefixes ?? []).Distinct()];
        return
            from folder in folders
            where folder.AsSpan(address.Folder.Length).Count('-') == 2
                && folder.AsSpan(address.Folder.Length).Contains(prefix.TrimStart('*'), StringComparison.Ordinal)
            from page in Pages(folder)
            from file in page.S3Objects ?? []
            where file.Key != folder
            select new ArchiveItem(file.Key[address.Folder.Length..], file.Size ?? 0);
    }

    public Stream Open(string name) => new S3Download(_session, address.Folder + name);

    public IArchiveUpload Create(string name) => new S3Upload(_session, address.Folder + name);

    public void Delete(IReadOnlyList<string> names)
    {
        foreach (string[] keys in names.Select(name => address.Folder + name).Chunk(limits.BatchFiles))
            foreach (string key in _deletesSingly ? keys : DeleteTogether(keys)) DeleteOne(key);
    }

    public void Dispose() => _session.Dispose();

    private IEnumerable<ListObjectsV2Response> Pages(string prefix)
    {
        string? token = null;
        do
        {
            var request = new ListObjectsV2Request
            {
                BucketName = address.Bucket,
                Prefix = prefix,
                Delimiter = "/",
                MaxKeys = limits.PageFiles,
                ContinuationToken = token,
            };
            ListObjectsV2Response page =
                _session.Call("s3:ListBucket", clients => clients.Standard.ListObjectsV2Async(request), retriesAfterTimeout: token is not null);

            // A listing that ends early would make an older restore point look like the latest one.
            if (page.IsTruncated is not { } hasMore || (hasMore && (string.IsNullOrEmpty(page.NextContinuationToken) || page.NextContinuationToken == token)))
                throw new S3Failure("The S3 server returned an incomplete listing. Check that the endpoint is an S3 server that supports ListObjectsV2.");
            token = hasMore ? page.NextContinuationToken : null;
            yield return page;
        }
        while (token is not null);
    }

    /// <returns>The keys that may still exist. Deleting such a key individually either succeeds or reports the reason.</returns>
    private string[] DeleteTogether(string[] keys)
    {
        var request = new DeleteObjectsRequest
        {
            BucketName = address.Bucket,
            Quiet = true,
            Objects = [.. keys.Select(static key => new KeyVersion { Key = key })],
        };
        try
        {
            return _session.Call(DeletePermission, async clients =>
            {
                try
                {
                    _ = await clients.Standard.DeleteObjectsAsync(request).ConfigureAwait(false);
                    return [];
                }
                catch (DeleteObjectsException)
                {
                    return keys;
                }
            });
        }
        catch (S3Failure failure) when (failure.Kind == S3FailureKind.Unsupported)
        {
            _deletesSingly = true;
            return keys;
        }
    }

    private void DeleteOne(string key)
    {
        try
        {
            _ = _session.Call(DeletePermission, clients => clients.Standard.DeleteObjectAsync(address.Bucket, key));
        }
        catch (S3Failure failure) when (failure.Kind == S3FailureKind.NoFile)
        {
            // The file does not exist. Amazon S3 treats that as success, but other servers do not.
        }
    }
}
