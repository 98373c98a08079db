namespace DEngine.Network.Clients;

/// <content>What TLS has shown of the client.</content>
internal sealed partial class ClientConnection
{
    /// <summary>The common name in the client's certificate, which the port has verified; null: it has shown none, or one without a common name.</summary>
    public string? CertificateName { get; init; }
}
