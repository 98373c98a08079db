using System.Buffers;
using DEngine.Storage.Archive;

namespace DEngine.Bench.Archives;

/// <summary>The files of an archive in memory, under one prefix of a <see cref="BucketServer"/>.</summary>
internal sealed class Bucket : IArchive
{
    private readonly Dictionary<string, byte[]> _files = [];

    public string Location => "the bucket";

    /// <summary>The archive that listings are delegated to. It is the product's own S3 client, so that the server sees the real calls.</summary>
    public IArchive? Lister { get; set; }

    public int Count => _files.Count;

    public long Bytes => _files.Values.Sum(static bytes => (long)bytes.Length);

    /// <summary>The files, in the order in which S3 lists them.</summary>
    public IEnumerable<ArchiveItem> Items =>
        _files.Select(static file => new ArchiveItem(file.Key, file.Value.Length)).OrderBy(static item => item.Name, StringComparer.Ordinal);

    public byte[]? Find(string name) => _files.GetValueOrDefault(name);

    public IEnumerable<ArchiveItem> List(string prefix) => Lister!.List(prefix);

    public Stream Open(string name) => new MemoryStream(Find(name) ?? throw new FileNotFoundException(name));

    public IArchiveUpload Create(string name) => new Upload(bytes => _files[name] = bytes);

    public void Delete(IReadOnlyList<string> names)
    {
        foreach (string name in names) _files.Remove(name);
    }

    public void Dispose() => Lister?.Dispose();

    private sealed class Upload(Action<byte[]> store) : IArchiveUpload
    {
        private readonly ArrayBufferWriter<byte> _bytes = new();

        public void Write(ReadOnlyMemory<byte> bytes) => _bytes.Write(bytes.Span);

        public void Complete() => store(_bytes.WrittenSpan.ToArray());

        public void Dispose()
        {
        }
    }
}
