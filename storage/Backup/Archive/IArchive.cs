namespace DEngine.Storage.Archive;

/// <summary>
/// The place that keeps an archive's files: a directory, or a prefix in S3. A name is a folder, '/' and a file. Calls block, and two threads may call at once.
/// Every call may throw <see cref="IOException"/>, whose message is for people and holds no credentials.
/// </summary>
internal interface IArchive : IDisposable
{
    /// <summary>What people call the place. It holds no credentials.</summary>
    string Location { get; }

    /// <summary>
    /// The files whose folders begin with a prefix, read as they are enumerated. Any order is right. A reader needs least memory if a folder's files come in
    /// order of name, or its backups first. A '*' at the start of the prefix stands for any beginning of a folder's name.
    /// </summary>
    IEnumerable<ArchiveItem> List(string prefix);

    /// <summary>Opens a file to be read once from its beginning. The caller disposes of it.</summary>
    /// <exception cref="FileNotFoundException">There is no such file.</exception>
    Stream Open(string name);

    /// <summary>Begins a file. A file of the same name has the same content, and may be replaced.</summary>
    IArchiveUpload Create(string name);

    /// <summary>Deletes files, the first ones first. One that is not there is no error.</summary>
    void Delete(IReadOnlyList<string> names);
}

/// <summary>A file that gets its name only when it is whole and durable. If it is disposed of before that, it is given up. One thread.</summary>
internal interface IArchiveUpload : IDisposable
{
    /// <param name="bytes">Valid during the call only.</param>
    void Write(ReadOnlyMemory<byte> bytes);

    void Complete();
}

/// <summary>A file in a listing, with its stored size. If it is encrypted, reading it gives fewer bytes.</summary>
internal readonly record struct ArchiveItem(string Name, long Bytes);
