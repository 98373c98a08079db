using System.Diagnostics;
using System.Security.Cryptography;
using DEngine.Platform;

namespace DEngine.Tls;

/// <summary>
/// The files of one side. Their content is compared, not their times: that also sees a link that is turned to a new directory, as Kubernetes does it.
/// One thread at a time.
/// </summary>
/// <param name="authorityPath">Null: the operating system's authorities.</param>
/// <param name="certificatePath">Null: none is shown.</param>
/// <param name="keyPath">Null: the key is in the certificate's file.</param>
/// <param name="passwordPath">Null: a password, if the key needs one, is in the variable.</param>
/// <param name="passwordVariable">The value of <see cref="KeyPassword.Variable"/>.</param>
internal sealed class CertificateFiles(string? authorityPath, string? certificatePath, string? keyPath, string? passwordPath, string? passwordVariable)
{
    /// <summary>Trying files costs a handshake. The same bad ones are tried again only seldom, in case the system was at fault.</summary>
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(30);

    private readonly string?[] _paths =
        [.. new[] { authorityPath, certificatePath, keyPath, passwordPath }.Select(path => string.IsNullOrEmpty(path) ? path : Path.GetFullPath(path))];
    private (string Content, CertificateSet Set)? _loaded;
    private (string Content, string Reason, long At)? _refused;

    /// <summary>The same set as before, while the files are the same.</summary>
    /// <exception cref="IOException">The message names the file and what is wrong with it.</exception>
    public CertificateSet Load()
    {
        if (OpenSsl.IsMissing) throw new IOException(OpenSsl.Needed("TLS"));
        PemFile?[] files = [.. _paths.Select(path => path is null ? null : PemFile.Read(path))];
        string content = string.Concat(files.Select(file => Convert.ToHexString(SHA256.HashData(file?.Bytes ?? []))));
        if (_loaded is { } loaded && loaded.Content == content) return loaded.Set;
        if (_refused is { } refused && refused.Content == content && Stopwatch.GetElapsedTime(refused.At) < RetryInterval) throw new IOException(refused.Reason);
        try
        {
            _loaded = (content, CertificateSet.Parse(files[0], files[1], files[2], KeyPassword.Of(files[3], passwordVariable)));
            return _loaded.Value.Set;
        }
        catch (Exception error)
        {
            // Whatever a file makes the platform throw, it is that file's fault and ends no node.
            string reason = error is IOException ? error.Message : $"{_paths[1] ?? _paths[0]} cannot be used for TLS: {error.Message}";
            _refused = (content, reason, Stopwatch.GetTimestamp());
            throw new IOException(reason, error);
        }
    }
}
