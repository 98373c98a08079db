using System.Net;

namespace DEngine.Configuration;

/// <summary>
/// Options for TLS between nodes and between nodes and clients (<c>[tls]</c>). The certificate files are reloaded when they change. See
/// docs/operating/security.md.
/// </summary>
public sealed class TlsOptions
{
    /// <summary>Gets or sets whether the node's port uses TLS, and peers authenticate each other with certificates. The default is false.</summary>
    public bool EnableTls { get; set; }

    /// <summary>
    /// Gets or sets whether all clients must present a certificate (mutual TLS). The default is false, in which case a client on another machine must either
    /// present one or authenticate.
    /// </summary>
    public bool EnableMtls { get; set; }

    /// <summary>
    /// Gets or sets whether the node also makes and accepts unencrypted connections. Use this while you migrate a running cluster to a secret or to TLS.
    /// Beyond loopback, it requires <see cref="ClusterOptions.Insecure"/>. The default is false.
    /// </summary>
    public bool AllowClearText { get; set; }

    /// <summary>
    /// Gets or sets the minimum TLS version. If the operating system's minimum is higher, that minimum applies. The default is <see cref="TlsVersion.Tls12"/>.
    /// </summary>
    public TlsVersion MinVersion { get; set; }

    /// <summary>Gets or sets the path of the PEM or PFX file with this node's certificate. The default is null.</summary>
    public string? ServerCertificatePath { get; set; }

    /// <summary>
    /// Gets or sets the path of the PEM file with this node's private key. The default is null, which reads the key from the certificate file.
    /// </summary>
    public string? ServerPrivateKeyPath { get; set; }

    /// <summary>
    /// Gets or sets the path of a file whose first line is the password for the private key or the PFX file. The default is null, which reads the password from
    /// the environment variable <c>DENGINE_KEY_PASSWORD</c>.
    /// </summary>
    public string? ServerPrivateKeyPasswordPath { get; set; }

    /// <summary>
    /// Gets or sets the path of the PEM file with the certificate authorities (CAs) against which the certificates of peers and clients are verified. The
    /// default is null.
    /// </summary>
    public string? CertificateAuthorityRootPath { get; set; }

    /// <summary>Gets or sets the node's certificate and trusted certificate authorities (CAs), to use instead of the file paths. The default is null.</summary>
    public TlsCertificates? Certificates { get; set; }

    /// <summary>Returns whether a client's address belongs to this machine. Tests replace it, because they use only loopback.</summary>
    internal Func<IPAddress, bool> IsLocal { get; set; } = IPAddress.IsLoopback;

    /// <exception cref="IOException">A file cannot be used.</exception>
    internal TlsCertificates Load() => Certificates ?? TlsCertificates.FromFiles(
        Expand(CertificateAuthorityRootPath), Expand(ServerCertificatePath), Expand(ServerPrivateKeyPath), Expand(ServerPrivateKeyPasswordPath));

    internal static string? Expand(string? path) => path is null ? null : new Loading.PathExpansion(Environment.GetEnvironmentVariable).Expand(path) ?? path;
}
