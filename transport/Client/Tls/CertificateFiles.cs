using System.Diagnostics;
using System.Security.Cryptography;
using DEngine.Platform;

namespace DEngine.Tls;

/// <summary>
/// The certificate files of one side of a connection. Changes are detected by content instead of by timestamp, which also detects a symbolic link that is
/// switched to a new directory, as Kubernetes does. It is not thread-safe.
/// </summary>
/// <param name="authorityPath">The CA file, or null to use the operating system's CAs.</param>
/// <param name="certificatePath">The certificate file, or null to present no certificate.</param>
/// <param name="keyPath">The key file, or null if the key is in the certificate file.</param>
/// <param name="passwordPath">The password file, or null if the password, if the key needs one, is in the environment variable.</param>
/// <param name="passwordVariable">The value of <see cref="KeyPassword.Variable"/>.</param>
internal sealed class CertificateFiles(string? authorityPath, string? certificatePath, string? keyPath, string? passwordPath, string? passwordVariable)
{
    /// <summary>
    /// How long to wait before the same invalid files are tried again, in case the system was at fault. Retries are rare because each one costs a handshake.
    /// </summary>
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(30);

    private readonly string?[] _paths =
        [.. new[] { authorityPath, certificatePath, keyPath, passwordPath }.Select(path => string.IsNullOrEmpty(path) ? path : Path.GetFullPath(path))];
    private (string Content, CertificateSet Set)? _loaded;
    private (string Content, TlsFileException Error, long At)? _rejected;

    /// <summary>Loads the files. It returns the same set as before while the files are unchanged.</summary>
    /// <exception cref="IOException">The message names the file and what is wrong with it.</exception>
    public CertificateSet Load()
    {
        if (OpenSsl.IsMissing) throw new IOException(OpenSsl.Needed("TLS"));
        PemFile?[] files = [.. _paths.Select(path => path is null ? null : PemFile.Read(path))];
        string content = string.Concat(files.Select(file => Convert.ToHexString(SHA256.HashData(file?.Bytes ?? []))));
        if (_loaded is { } loaded && loaded.Content == content) return loaded.Set;
        if (_rejected is { } rejected && rejected.Content == content && Stopwatch.GetElapsedTime(rejected.At) < RetryInterval)
            throw new TlsFileException(rejected.Error.Path, rejected.Error.Message);
        try
        {
            _loaded = (content, CertificateSet.Parse(files[0], files[1], files[2], KeyPassword.Of(files[3], passwordVariable)));
            return _loaded.Value.Set;
        }
        catch (Exception error)
        {
            // Any exception that a file causes in the platform is blamed on that file, and must not stop a node.
            string? path = _paths[1] ?? _paths[0];
            TlsFileException unusable = error as TlsFileException ?? new(path, $"{path} cannot be used for TLS: {error.Message}", error);
            _rejected = (content, unusable, Stopwatch.GetTimestamp());
            throw unusable;
        }
    }
}
