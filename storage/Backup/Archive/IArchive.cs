namespace DEngine.Storage.Archive;

/// <summary>
/// The storage for an archive's files: a directory, or a prefix in S3. A name consists of a folder, '/' and a file name. Calls block, and two threads may call
/// concurrently. Every call may throw <see cref="IOException"/>, whose message is human-readable and contains no credentials.
/// </summary>
internal interface IArchive : IDisposable
{
    /// <summary>The location as it is shown in messages. It contains no credentials.</summary>
    string Location { get; }

    /// <summary>
    /// Lists the files whose folders begin with a prefix, reading them lazily as they are enumerated. Any order is valid, but a reader needs the least memory
    /// if a folder's files come in name order, or with its backups first. A '*' at the start of the prefix matches any beginning of a folder's name.
    /// </summary>
    IEnumerable<ArchiveItem> List(string prefix);

    /// <summary>Opens a file to be read once from its beginning. The caller disposes of it.</summary>
    /// <exception cref="FileNotFoundException">There is no such file.</exception>
    Stream Open(string name);

    /// <summary>Starts to upload a file. An existing file with the same name has the same content, and may be replaced.</summary>
    IArchiveUpload Create(string name);

    /// <summary>Deletes files in the given order. A missing file is not an error.</summary>
    void Delete(IReadOnlyList<string> names);
}

/// <summary>A file that gets its name only when it is complete and durable. Disposing of it before that abandons the upload. Not thread-safe.</summary>
internal interface IArchiveUpload : IDisposable
{
    /// <param name="bytes">The bytes, which are valid only during the call.</param>
    void Write(ReadOnlyMemory<byte> bytes);

    void Complete();
}

/// <summary>A file in a listing, with its stored size. If the file is encrypted, reading it returns fewer bytes.</summary>
internal readonly record struct ArchiveItem(string Name, long Bytes);
