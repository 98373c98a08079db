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

    /// <summary>The newest set. It is the current one unless a node objects to it.</summary>
    private CertificateSet _offered;

    private Objection? _objections;

    /// <summary>Certificates that the application has loaded. It must not dispose of them while they are in use.</summary>
    /// <param name="certificate">With its private key. Null for a client that shows none.</param>
    /// <param name="authorities">
    /// Each of them, a root or not, admits itself and what lies below it. Null for a client that trusts those of the operating system.
    /// </param>
    /// <param name="intermediates">Between the certificate and its root; they are sent with it.</param>
    /// <exception cref="ArgumentException">The certificate has no private key or fails a handshake in memory, or the authorities are none.</exception>
    public TlsCertificates(X509Certificate2? certificate, IEnumerable<X509Certificate2>? authorities, IEnumerable<X509Certificate2>? intermediates = null) =>
        _current = _offered = CertificateSet.Of(certificate, authorities, intermediates);

    private TlsCertificates(CertificateFiles files)
    {
        _files = files;
        _current = _offered = files.Load();
    }

    /// <summary>Why a node will not give up the present set for the next; null: it will.</summary>
    internal delegate string? Objection(CertificateSet present, CertificateSet next);

    /// <summary>The set in force.</summary>
    internal CertificateSet Current => _current;

    /// <summary>The same as <see cref="FromFiles(string, string, string, string)"/> without a file for the password.</summary>
    /// <inheritdoc cref="FromFiles(string, string, string, string)"/>
    public static TlsCertificates FromPemFiles(string? authorityPath, string? certificatePath = null, string? privateKeyPath = null) =>
        FromFiles(authorityPath, certificatePath, privateKeyPath);

    /// <summary>Reads files, and reads them again when they change. While they cannot be used, their last good content stays.</summary>
    /// <param name="authorityPath">One authority or several, as PEM. Null for a client that trusts those of the operating system.</param>
    /// <param name="certificatePath">The certificate and its intermediates, as PEM or PFX. Null for a client that shows none.</param>
    /// <param name="privateKeyPath">Its key, as PEM. Null: the key is in the certificate's file.</param>
    /// <param name="passwordPath">
    /// Its first line is the password of the key or the PFX file. Null: a password, if one is needed, is in the environment variable DENGINE_KEY_PASSWORD.
    /// </param>
    /// <exception cref="IOException">A file cannot be used; the message names it and says why.</exception>
    public static TlsCertificates FromFiles(string? authorityPath, string? certificatePath = null, string? privateKeyPath = null, string? passwordPath = null) =>
        FromFiles(authorityPath, certificatePath, privateKeyPath, passwordPath, Environment.GetEnvironmentVariable);

    /// <summary>The same for a caller that has an environment of its own.</summary>
    internal static TlsCertificates FromFiles(
        string? authorityPath, string? certificatePath, string? privateKeyPath, string? passwordPath, Func<string, string?> variable) =>
        certificatePath is null && privateKeyPath is not null ? throw new IOException($"the private key {privateKeyPath} is given without its certificate")
        : certificatePath is null && passwordPath is not null ? throw new IOException("a file for the key's password is given without a certificate")
        : new TlsCertificates(new CertificateFiles(authorityPath, certificatePath, privateKeyPath, passwordPath, variable(KeyPassword.Variable)));

    /// <summary>
    /// Uses these certificates from now on, and no files any more. While other nodes would refuse them, a running node keeps the former ones and logs a warning.
    /// </summary>
    /// <inheritdoc cref="TlsCertificates(X509Certificate2, IEnumerable{X509Certificate2}, IEnumerable{X509Certificate2})"/>
    /// <exception cref="ArgumentException">The constructor would refuse them, or null takes the place of what was given.</exception>
    public void Replace(X509Certificate2? certificate, IEnumerable<X509Certificate2>? authorities, IEnumerable<X509Certificate2>? intermediates = null)
    {
        CertificateSet next = CertificateSet.Of(certificate, authorities, intermediates);
        lock (_gate)
        {
            // A node that lost its authorities would take any public certificate for a member's.
            if (_current.Authorities is not null) ArgumentNullException.ThrowIfNull(authorities);
            if (_current.Own is not null) ArgumentNullException.ThrowIfNull(certificate);
            (_files, _offered) = (null, next);
            _ = TakeOver();
        }
    }

    internal void AddObjection(Objection objection)
    {
        lock (_gate) _objections += objection;
    }

    internal void RemoveObjection(Objection objection)
    {
        lock (_gate) _objections -= objection;
    }

    /// <summary>Takes over what has changed in the files, or what has waited, such as a certificate that was not valid yet.</summary>
    /// <returns>Why the newest certificates are not in force; null: they are.</returns>
    internal string? Refresh()
    {
        lock (_gate)
        {
            try
            {
                _offered = _files?.Load() ?? _offered;
            }
            catch (IOException error)
            {
                return error.Message;
            }

            return TakeOver();
        }
    }

    private string? TakeOver()
    {
        if (_offered == _current) return null;
        foreach (Objection objection in Delegate.EnumerateInvocationList(_objections))
        {
            if (objection(_current, _offered) is { } reason) return reason;
        }

        _current = _offered;
        return null;
    }
}
