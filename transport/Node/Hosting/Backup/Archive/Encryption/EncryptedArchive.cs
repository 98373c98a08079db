using DEngine.Storage.Archive;

namespace DEngine.Archive;

/// <summary>
/// Encrypts what is written to an archive, and decrypts what is read. A file that is not encrypted is read as it is. Names stay as they are, and a listing
/// shows the stored sizes, which exceed those of the content.
/// </summary>
/// <param name="archive">This disposes of it.</param>
/// <param name="keys">Null: files are written in the clear, and the key that an encrypted one needs is named.</param>
/// <param name="keySource">Where this user names a key file, such as "backup.encryption_key_path".</param>
internal sealed class EncryptedArchive(IArchive archive, KeyFile? keys, string keySource) : IArchive
{
    public string Location => archive.Location;

    public bool HasKeys => keys is not null;

    /// <summary>Told the name of each file that is read although there are keys and it is not encrypted.</summary>
    public Action<string>? OnClearFile { get; init; }

    public IEnumerable<ArchiveItem> List(string prefix) => archive.List(prefix);

    /// <remarks>This method and its stream throw <see cref="InvalidDataException"/> for a file that is not as it was written.</remarks>
    /// <exception cref="MissingKeyException">The file needs another key.</exception>
    public Stream Open(string name)
    {
        Stream source = archive.Open(name);
        try
        {
            Memory<byte> start = new byte[FileCipher.HeaderBytes];
            start = start[..source.ReadAtLeast(start.Span, start.Length, throwOnEndOfStream: false)];
            if (start.Span.StartsWith(FileCipher.Magic))
            {
                var cipher = new FileCipher(KeyOf(name, start.Span), start.Span, name);
                return new DecryptedDownload(
                    source, cipher, () => ArchiveDamage.Of(this, name, "its authentication tag does not match, so it was truncated, modified or renamed"));
            }

            if (keys is not null) OnClearFile?.Invoke(name);
            return new ClearDownload(start, source);
        }
        catch
        {
            source.Dispose();
            throw;
        }
    }

    /// <summary>Reads the headers of files. Files that are gone or damaged are left out, because no key would help there.</summary>
    /// <returns>Each file that needs another key, with that key's id; and why a read was denied, or null if none was.</returns>
    /// <exception cref="IOException">A read has failed for another reason than a missing right, so a later call can tell more.</exception>
    public (IReadOnlyList<(string Name, string KeyId)> Locked, string? ReadFailure) TryKeysOn(IEnumerable<string> names)
    {
        (List<(string, string)> locked, string? readFailure) = ([], null);
        foreach (string name in names)
        {
            try
            {
                Open(name).Dispose();
            }
            catch (MissingKeyException missing)
            {
                locked.Add((name, missing.KeyId));
            }
            catch (Exception unusable) when (unusable is FileNotFoundException or InvalidDataException)
            {
                // A merge or a verification reports these.
            }
            catch (IOException failure) when (failure is IArchiveFailure { IsDenied: true } or { InnerException: UnauthorizedAccessException })
            {
                readFailure = failure.Message.TrimEnd('.');
            }
        }

        return (locked, readFailure);
    }

    public IArchiveUpload Create(string name) => keys is null ? archive.Create(name) : new EncryptedUpload(archive.Create(name), keys.Newest, name);

    public void Delete(IReadOnlyList<string> names) => archive.Delete(names);

    public void Dispose() => archive.Dispose();

    private ArchiveKey KeyOf(string name, ReadOnlySpan<byte> header)
    {
        string id = FileCipher.KeyIdIn(header) ?? throw ArchiveDamage.Of(this, name, "its encryption header is truncated or modified");
        string lack = keys is null ? "but no key file was specified" : $"which {keys.Location} does not contain";
        return keys?.Keys.FirstOrDefault(key => key.Id == id)
            ?? throw new MissingKeyException(
                $"{name} in {Location} is encrypted with the key {id}, {lack}. Specify a key file that contains it, using {keySource}.", id);
    }

    /// <summary>Gives the bytes again that have shown the file to be clear, and then the rest.</summary>
    private sealed class ClearDownload(Memory<byte> start, Stream rest) : ForwardStream(rest)
    {
        private Memory<byte> _start = start;

        public override int Read(Span<byte> buffer) => _start.IsEmpty ? Source.Read(buffer) : Take(ref _start, buffer);
    }
}
