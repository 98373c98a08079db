using System.Security.Cryptography.X509Certificates;
using DEngine.Tls;

namespace DEngine;

/// <summary>
/// The TLS certificate of a node or a client, and the certificate authorities (CAs) that it trusts. Changes apply to new connections, and open connections are
/// not affected. This type is thread-safe.
/// </summary>
public sealed class TlsCertificates
{
    private readonly Lock _gate = new();

    /// <summary>Loads the files, and returns the same set while they are unchanged. It is null if the certificates do not come from files.</summary>
    private Func<CertificateSet>? _load;
    private volatile CertificateSet _current;

    /// <summary>The newest certificate set. It is also the current set, unless a node's reload validator has rejected it.</summary>
    private CertificateSet _newest;

    private ReloadValidator? _reloadValidators;

    /// <summary>Creates an instance from certificates that the application has loaded. Do not dispose them while they are in use.</summary>
    /// <param name="certificate">The certificate, with its private key, or null for a client without a client certificate.</param>
    /// <param name="authorities">
    /// The trusted CA certificates, or null for a client that trusts the operating system's CAs. Each one is a trust anchor, even if it is not a root: it is
    /// trusted itself, as is every certificate that chains to it.
    /// </param>
    /// <param name="intermediates">The intermediate certificates between the certificate and its root. They are sent with the certificate.</param>
    /// <exception cref="ArgumentException">The certificate has no private key or fails an in-memory test handshake, or the list of CAs is empty.</exception>
    public TlsCertificates(X509Certificate2? certificate, IEnumerable<X509Certificate2>? authorities, IEnumerable<X509Certificate2>? intermediates = null) =>
        _current = _newest = CertificateSet.Of(certificate, authorities, intermediates);

    internal TlsCertificates(CertificateSet set) => _current = _newest = set;

    private TlsCertificates(Func<CertificateSet> load)
        : this(load()) => _load = load;

    /// <summary>Returns the reason why a node will not switch from the current set to the next one, or null if it will.</summary>
    internal delegate string? ReloadValidator(CertificateSet present, CertificateSet next);

    /// <summary>The certificate set that is in use.</summary>
    internal CertificateSet Current => _current;

    /// <summary>
    /// Loads certificates from files, and reloads them when they change. Unlike <c>FromFiles</c>, it takes no file with the private key's password. While the
    /// files are invalid, the last valid certificates remain in use.
    /// </summary>
    /// <inheritdoc cref="FromFiles(string, string, string, string)"/>
    public static TlsCertificates FromPemFiles(string? authorityPath, string? certificatePath = null, string? privateKeyPath = null) =>
        FromFiles(authorityPath, certificatePath, privateKeyPath);

    /// <summary>
    /// Loads certificates from PEM or PFX files, and reloads them when they change. While the files are invalid, the last valid certificates remain in use.
    /// </summary>
    /// <param name="authorityPath">
    /// The path of a PEM file with one or more CA certificates, or null for a client that trusts the operating system's CAs.
    /// </param>
    /// <param name="certificatePath">
    /// The path of a PEM or PFX file with the certificate and its intermediates, or null for a client without a client certificate.
    /// </param>
    /// <param name="privateKeyPath">The path of a PEM file with the private key, or null if the key is in the certificate file.</param>
    /// <param name="passwordPath">
    /// The path of a file whose first line is the password of the private key or the PFX file. If it is null and a password is needed, the DENGINE_KEY_PASSWORD
    /// environment variable is used.
    /// </param>
    /// <exception cref="IOException">A file cannot be loaded. The message names the file and gives the reason.</exception>
    public static TlsCertificates FromFiles(
        string? authorityPath, string? certificatePath = null, string? privateKeyPath = null, string? passwordPath = null) =>
        FromFiles(authorityPath, certificatePath, privateKeyPath, passwordPath, Environment.GetEnvironmentVariable);

    /// <summary>Loads certificates from files, and reads environment variables through the given function.</summary>
    internal static TlsCertificates FromFiles(
        string? authorityPath, string? certificatePath, string? privateKeyPath, string? passwordPath, Func<string, string?> variable) =>
        certificatePath is null && privateKeyPath is not null ? throw new IOException($"the private key {privateKeyPath} is given without its certificate")
        : certificatePath is null && passwordPath is not null ? throw new IOException("a key password file is given without a certificate")
        : new TlsCertificates(new CertificateFiles(authorityPath, certificatePath, privateKeyPath, passwordPath, variable(KeyPassword.Variable)).Load);

    /// <summary>Derives a client's certificates from the cluster secret.</summary>
    /// <inheritdoc cref="ClusterSecret.Parse"/>
    internal static TlsCertificates FromSecret(string text, string source) => new(ClusterSecret.Parse(text, source).Issue([]));

    /// <summary>Derives a client's certificates from the cluster secret in a file, and derives them again when the file changes.</summary>
    /// <exception cref="IOException">The file cannot be read, or contains no valid secret.</exception>
    internal static TlsCertificates FromSecretFile(string path)
    {
        (string Text, CertificateSet Set)? loaded = null;
        string file = path.Length > 0 ? Path.GetFullPath(path) : path;
        return new(() =>
        {
            string text = ClusterSecret.ReadFile(file);
            if (loaded?.Text != text) loaded = (text, ClusterSecret.Parse(text, file).Issue([]));
            return loaded.Value.Set;
        });
    }

    /// <summary>
    /// Replaces the certificates, and stops reloading files. While the new certificates have a new problem that would make other nodes reject them, a running
    /// node keeps the previous ones, and logs a warning.
    /// </summary>
    /// <inheritdoc cref="TlsCertificates(X509Certificate2, IEnumerable{X509Certificate2}, IEnumerable{X509Certificate2})"/>
    /// <exception cref="ArgumentException">The certificate or the list of CAs is invalid, or is null although it was set before.</exception>
    public void Replace(X509Certificate2? certificate, IEnumerable<X509Certificate2>? authorities, IEnumerable<X509Certificate2>? intermediates = null)
    {
        CertificateSet next = CertificateSet.Of(certificate, authorities, intermediates);
        lock (_gate)
        {
            // A node without its CAs would accept any publicly trusted certificate as a member's.
            if (_current.Authorities is not null) ArgumentNullException.ThrowIfNull(authorities);
            if (_current.Own is not null) ArgumentNullException.ThrowIfNull(certificate);
            (_load, _newest) = (null, next);
            _ = Reload();
        }
    }

    internal void AddReloadValidator(ReloadValidator validator)
    {
        lock (_gate) _reloadValidators += validator;
    }

    internal void RemoveReloadValidator(ReloadValidator validator)
    {
        lock (_gate) _reloadValidators -= validator;
    }

    /// <summary>Applies changes to the files, or a set that was held back, such as one whose certificate was not valid yet.</summary>
    /// <returns>The reason why the newest certificates are not in use, or null if they are.</returns>
    internal string? Refresh()
    {
        lock (_gate)
        {
            try
            {
                _newest = _load?.Invoke() ?? _newest;
            }
            catch (IOException error)
            {
                return error.Message;
            }

            return Reload();
        }
    }

    private string? Reload()
    {
        if (_newest == _current) return null;
        foreach (ReloadValidator validator in Delegate.EnumerateInvocationList(_reloadValidators))
        {
            if (validator(_current, _newest) is { } reason) return reason;
        }

        _current = _newest;
        return null;
    }
}
