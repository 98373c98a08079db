namespace DEngine.Configuration;

/// <summary>Encryption between nodes and towards clients (<c>[tls]</c>). Files are read again when they change. See docs/operating/security.md.</summary>
public sealed class TlsOptions
{
    /// <summary>Whether the node's port speaks TLS, and peers prove who they are. Default false.</summary>
    public bool EnableTls { get; set; }

    /// <summary>Whether clients must show a certificate as well. Default false.</summary>
    public bool EnableMtls { get; set; }

    /// <summary>Whether connections without TLS are made and served too, while a running cluster moves to TLS. Default false.</summary>
    public bool AllowClearText { get; set; }

    /// <summary>The oldest version that the node speaks, unless the system's own minimum is higher. Default: <see cref="TlsVersion.Tls12"/>.</summary>
    public TlsVersion MinVersion { get; set; }

    /// <summary>PEM or PFX file of this node's certificate. Default: null, none.</summary>
    public string? ServerCertificatePath { get; set; }

    /// <summary>PEM file of its private key. Default: null, the certificate's file.</summary>
    public string? ServerPrivateKeyPath { get; set; }

    /// <summary>File whose first line is the password of that key, or of the PFX file. Default: null, the variable DENGINE_KEY_PASSWORD.</summary>
    public string? ServerPrivateKeyPasswordPath { get; set; }

    /// <summary>PEM file of the authorities that others' certificates are checked against. Default: null, none.</summary>
    public string? CertificateAuthorityRootPath { get; set; }

    /// <summary>The node's certificate and authorities, given in code in place of the files. Default: null.</summary>
    public TlsCertificates? Certificates { get; set; }

    /// <exception cref="IOException">A file cannot be used.</exception>
    internal TlsCertificates Load() => Certificates ?? TlsCertificates.FromFiles(
        Expand(CertificateAuthorityRootPath), Expand(ServerCertificatePath), Expand(ServerPrivateKeyPath), Expand(ServerPrivateKeyPasswordPath));

    private static string? Expand(string? path) => path is null ? null : new Loading.PathExpansion(Environment.GetEnvironmentVariable).Expand(path) ?? path;
}
