using DEngine.Storage.Archive;

namespace DEngine.Archive;

/// <summary>
/// Encrypts what is written to an archive, and decrypts what is read. With keys, an unencrypted file is rejected, because anyone could have written it.
/// Names stay as they are, and a listing shows the stored sizes, which exceed those of the content.
/// </summary>
/// <param name="archive">The underlying archive. This object takes ownership of it.</param>
/// <param name="keys">
/// The keys, or null to write files unencrypted. Without keys, reading an encrypted file fails with an error that names the required key.
/// </param>
/// <param name="keySource">The setting or option with which the user specifies a key file, such as "backup.encryption_key_path".</param>
internal sealed class EncryptedArchive(IArchive archive, KeyFile? keys, string keySource) : IArchive
{
    public const string UnencryptedAdvice =
        "To read files that were written before encryption was enabled, use --allow-unencrypted, or BackupArchive.AllowUnencrypted in C#.";

    public string Location => archive.Location;

    public bool HasKeys => keys is not null;

    /// <summary>Whether unencrypted files are read although there are keys.</summary>
    public bool AllowsUnencrypted { get; init; }

    public IEnumerable<ArchiveItem> List(string prefix) => archive.List(prefix);

    /// <remarks>This method and its stream throw <see cref="InvalidDataException"/> for a file that has been modified or corrupted.</remarks>
    /// <exception cref="MissingKeyException">The file needs a key that was not provided.</exception>
    public Stream Open(string name) => TryOpen(name) ?? throw new InvalidDataException(
        $"{name} in {Location} is not encrypted, so the key cannot prove that the cluster wrote it. It may be corrupted or forged. {UnencryptedAdvice}");

    /// <summary>
    /// Reads the headers of files to check that their keys are available. Missing or corrupted files are skipped, because no key would help with them.
    /// </summary>
    /// <returns>
    /// Each file that cannot be opened, with the ID of its missing key or, if it is rejected as unencrypted, with null. Also the reason why a read was denied,
    /// or null if none was.
    /// </returns>
    /// <exception cref="IOException">A read failed for a reason other than a missing permission, so a later call may succeed.</exception>
    public (IReadOnlyList<(string Name, string? KeyId)> Locked, string? ReadFailure) TryKeysOn(IEnumerable<string> names)
    {
        (List<(string, string?)> locked, string? readFailure) = ([], null);
        foreach (string name in names)
        {
            try
            {
                using Stream? file = TryOpen(name);
                if (file is null) locked.Add((name, null));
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

    /// <returns>The file's content, or null if the file is rejected as unencrypted.</returns>
    private Stream? TryOpen(string name)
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
                    source, cipher, () => ArchiveErrors.Of(this, name, "its authentication tag does not match, so it was truncated, modified or renamed"));
            }

            // An empty file is stored without a header.
            if (keys is null || AllowsUnencrypted || start.IsEmpty) return new ClearDownload(start, source);
        }
        catch
        {
            source.Dispose();
            throw;
        }

        source.Dispose();
        return null;
    }

    private ArchiveKey KeyOf(string name, ReadOnlySpan<byte> header)
    {
        string id = FileCipher.KeyIdIn(header) ?? throw ArchiveErrors.Of(this, name, "its encryption header is truncated or modified");
        string lack = keys is null ? "but no key file was specified" : $"which {keys.Location} does not contain";
        return keys?.Keys.FirstOrDefault(key => key.Id == id)
            ?? throw new MissingKeyException(
                $"{name} in {Location} is encrypted with the key {id}, {lack}. Specify a key file that contains it, using {keySource}.", id);
    }

    /// <summary>A stream over an unencrypted file. It first returns the bytes that were already read to check for a header, and then the rest.</summary>
    private sealed class ClearDownload(Memory<byte> start, Stream rest) : ForwardStream(rest)
    {
        private Memory<byte> _start = start;

        public override int Read(Span<byte> buffer) => _start.IsEmpty ? Source.Read(buffer) : Take(ref _start, buffer);
    }
}
