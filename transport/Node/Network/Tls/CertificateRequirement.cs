namespace DEngine.Network.Tls;

/// <summary>A reason why a client needs a certificate. Health checks never need one.</summary>
/// <param name="Reason">The rejection that a client without a certificate gets.</param>
/// <param name="AcceptsCredentials">Whether the client may authenticate instead, while authentication is enabled.</param>
internal sealed record CertificateRequirement(string Reason, bool AcceptsCredentials = false)
{
    private const string PassCertificate = "pass --cert and --key, or cert= and key= in a connection string";

    public static CertificateRequirement MutualTls { get; } =
        new($"no client certificate was presented, but the node requires one (tls.enable_mtls); {PassCertificate}");

    public static CertificateRequirement Secret { get; } = new(
        "no client certificate was presented, but the node requires one (cluster.secret); set DENGINE_SECRET, or secret= in a connection string, "
        + "or use a certificate from `dengine certs issue`");

    /// <summary>Applies to clients on other machines if the node has TLS, but not mutual TLS.</summary>
    public static CertificateRequirement RemoteClient { get; } = new(
        "no client certificate was presented, but a client on another machine needs one while authentication is not enabled on this node; "
        + $"{PassCertificate}, or run `dengine auth enable`", AcceptsCredentials: true);
}
