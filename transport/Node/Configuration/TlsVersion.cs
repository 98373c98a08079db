namespace DEngine.Configuration;

/// <summary>Specifies a TLS protocol version.</summary>
public enum TlsVersion
{
    /// <summary>TLS 1.2.</summary>
    Tls12 = 0,

    /// <summary>TLS 1.3.</summary>
    Tls13 = 1,
}
