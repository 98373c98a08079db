using System.Net.Sockets;
using DEngine.Network.Access;
using DEngine.Network.Limits;

namespace DEngine.Network;

/// <summary>A remote SQL connection whose handshake is done.</summary>
/// <param name="Socket">The socket, which holds the connection's slot.</param>
/// <param name="Stream">The stream for frames, with or without TLS.</param>
/// <param name="Origin">The client's address, without a port.</param>
/// <param name="CertificateName">The common name in the client's verified certificate, or null if there is none.</param>
/// <param name="FrameBytesMax">The size of the largest request that the node has agreed to accept.</param>
internal sealed record SqlSocket(Socket Socket, Stream Stream, string Origin, string? CertificateName, int FrameBytesMax)
{
    private readonly ConnectionAuthentication _authentication = ConnectionAuthentication.Of(Socket)!;

    /// <summary>Identifies the connection's caller, by its password if it has given a user name, and otherwise by its certificate.</summary>
    /// <exception cref="DEngineException">The credentials are wrong or cannot be verified, or the node has no slot for this caller.</exception>
    public async Task<Caller> AuthenticateAsync(AccessGate access, string user, string password, CancellationToken cancellationToken)
    {
        var caller = Caller.From(Origin, certificateName: CertificateName);
        _authentication.BeginLogin();
        try
        {
            if (user.Length > 0) caller = await access.LoginAsync(user, password, Origin, cancellationToken).ConfigureAwait(false);
        }
        catch (InvalidRequestException error) when (error.Code == ErrorCodes.AuthNotEnabled)
        {
            // Programs get their credentials before an operator enables authentication.
        }
        finally
        {
            _authentication.EndLogin();
        }

        _authentication.OnLogin(caller);
        return _authentication.IsRejected ? throw new OverloadedException(PortConnectionSlots.RejectionMessage) : caller.On(_authentication);
    }

    /// <inheritdoc cref="ConnectionUse.BeginRequest"/>
    public void BeginRequest() => _authentication.Use.BeginRequest();

    public void EndRequest() => _authentication.Use.EndRequest();
}
