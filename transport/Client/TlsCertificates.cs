using System.Security.Cryptography.X509Certificates;
using DEngine.Tls;

namespace DEngine;

/// <summary>
/// The certificate of a node or a client, and the authorities that it trusts. A change counts for new connections; those that are open stay. Any thread.
/// </summary>
public sealed class TlsCertificates
{
    private readonly Lock _gate = new();
    private CertificateFiles? _files;
    private volatile CertificateSet _current;

    /// <summary>Certificates that the application has loaded. It must not dispose of them while they are in use.</summary>
    /// <param name="certificate">With its private key. Null for a client that shows none.</param>
    /// <param name="authorities">
    /// Each of them, a root or not, admits itself and what lies below it. Null for a client that trusts those of the operating system.
    /// </param>
    /// <param name="intermediates">Between the certificate and its root; they are sent with it.</param>
    /// <exception cref="ArgumentException">The certificate has no private key, or the authorities are none.</exception>
    public TlsCertificates(X509Certificate2? certificate, IEnumerable<X509Certificate2>? authorities, IEnumerable<X509Certificate2>? intermediates = null) =>
        _current = new CertificateSet(certificate, authorities, intermediates);

    private TlsCertificates(CertificateFiles files) => (_files, _current) = (files, files.LoadIfChanged()!);

    /// <summary>As last loaded.</summary>
    internal CertificateSet Current => _current;

    /// <summary>Reads PEM files, and reads them again when they change. While they cannot be used, their last good content stays.</summary>
    /// <param name="authorityPath">One authority or several. Null for a client that trusts those of the operating system.</param>
    /// <param name="certificatePath">The certificate and its intermediates. Null for a client that shows none.</param>
    /// <param name="privateKeyPath">Its key, without a password. Null: the key is in the certificate's file.</param>
    /// <exception cref="IOException">A file cannot be used; the message names it and says why.</exception>
    public static TlsCertificates FromPemFiles(string? authorityPath, string? certificatePath = null, string? privateKeyPath = null) =>
        certificatePath is null && privateKeyPath is not null
            ? throw new IOException($"the private key {privateKeyPath} is given without its certificate")
            : new TlsCertificates(new CertificateFiles(authorityPath, certificatePath, privateKeyPath));

    /// <summary>Uses these certificates from now on, and no files any more.</summary>
    /// <inheritdoc cref="TlsCertificates(X509Certificate2, IEnumerable{X509Certificate2}, IEnumerable{X509Certificate2})"/>
    /// <exception cref="ArgumentException">The certificate has no private key or the authorities are none; or null takes the place of what was given.</exception>
    public void Replace(X509Certificate2? certificate, IEnumerable<X509Certificate2>? authorities, IEnumerable<X509Certificate2>? intermediates = null)
    {
        CertificateSet next = new(certificate, authorities, intermediates);
        lock (_gate)
        {
            // A node that lost its authorities would take any public certificate for a member's.
            if (_current.Authorities is not null) ArgumentNullException.ThrowIfNull(authorities);
            if (_current.Own is not null) ArgumentNullException.ThrowIfNull(certificate);
            (_files, _current) = (null, next);
        }
    }

    /// <summary>Takes over what has changed in the files.</summary>
    /// <returns>Why they cannot be used; null: they can, or there are none.</returns>
    internal string? Refresh()
    {
        lock (_gate)
        {
            try
            {
                _current = _files?.LoadIfChanged() ?? _current;
                return null;
            }
            catch (IOException error)
            {
                return error.Message;
            }
        }
    }
}
