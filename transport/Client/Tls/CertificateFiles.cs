using System.Security.Cryptography;

namespace DEngine.Tls;

/// <summary>
/// The PEM files of one side. Their content is compared, not their times: that also sees a link that is turned to a new directory, as Kubernetes does it.
/// One thread at a time.
/// </summary>
internal sealed class CertificateFiles(string? authorityPath, string? certificatePath, string? keyPath)
{
    private readonly string?[] _paths = [.. new[] { authorityPath, certificatePath, keyPath }.Select(path => string.IsNullOrEmpty(path) ? path : Path.GetFullPath(path))];
    private string? _loaded;

    /// <summary>Null: the files are as they were when they last gave a set.</summary>
    /// <exception cref="IOException">The message names the file and what is wrong with it.</exception>
    public CertificateSet? LoadIfChanged()
    {
        PemFile?[] files = [.. _paths.Select(path => path is null ? null : PemFile.Read(path))];
        string content = string.Concat(files.Select(file => Convert.ToHexString(SHA256.HashData(file?.Bytes ?? []))));
        if (content == _loaded) return null;
        try
        {
            CertificateSet set = CertificateSet.Parse(files[0], files[1], files[2]);
            _loaded = content;
            return set;
        }
        catch (Exception error) when (error is CryptographicException or NotSupportedException)
        {
            throw new IOException($"{_paths[1] ?? _paths[0]} cannot be used for TLS: {error.Message}", error);
        }
    }
}
