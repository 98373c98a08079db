namespace DEngine.Tls;

/// <summary>
/// The exception that is thrown when a connection fails because of TLS or its absence. Retries fail too, until a certificate or a setting changes.
/// </summary>
internal sealed class TlsException(string reason, Exception? cause = null) : IOException(reason, cause)
{
    /// <summary>Whether the remote side presented no certificate, in which case it may not support TLS at all.</summary>
    public bool HasNoCertificate { get; init; }

    /// <summary>Whether one side has explicitly rejected the other. Otherwise, the connection may simply have broken.</summary>
    public bool IsRejection { get; init; }
}
