namespace DEngine.Tls;

/// <summary>A connection has failed over TLS or the lack of it. Another attempt fails too, until a certificate or a setting changes.</summary>
internal sealed class TlsException(string reason, Exception? cause = null) : IOException(reason, cause)
{
    /// <summary>The other side has shown no certificate, so it may not speak TLS at all.</summary>
    public bool IsUnanswered { get; init; }

    /// <summary>One side has judged the other, where otherwise the connection may only have broken.</summary>
    public bool IsRefusal { get; init; }
}
