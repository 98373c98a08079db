using System.Diagnostics;
using System.Text;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using DEngine.Store;
using DEngine.Threads;
using DEngine.Tls;

namespace DEngine;

/// <content>
/// Authentication. It is the first request on each connection, and the node handles no other request until it has checked the credentials. A request that is
/// rejected as unauthenticated is retried once, after authenticating again, because authentication may have been enabled in the meantime.
/// </content>
public sealed partial class DEngineClient
{
    /// <summary>The ID of the authentication request. No attempt of a session uses this ID.</summary>
    private const ulong LoginId = 0;

    /// <summary>The authentication backoff, which all connections share. It is guarded by the lock.</summary>
    private readonly AuthenticationBackoff _loginBackoff = new();

    /// <summary>Changes the credentials that the client authenticates with. Existing leases, locks and watches continue.</summary>
    /// <exception cref="ArgumentException">The user name or the password is invalid.</exception>
    public void ChangeLogin(string user, string password)
    {
        ArgumentNullException.ThrowIfNull(user);
        DEngineClientOptions changed = _options with { User = user, Password = password };
        ValidateCredentials(changed);
        lock (_gate)
        {
            _options = changed;
            _loginBackoff.OnAccepted();
            foreach (Wire wire in _wires.Values) wire.SendCredentials();
        }
    }

    private static void ValidateCredentials(DEngineClientOptions options)
    {
        string? error = options.User is null ? (options.Password is null ? null : "A password requires a user name.")
            : AccessFields.ValidateName("user", options.User) ?? (Encoding.UTF8.GetByteCount(options.Password ?? "") is 0 or > PasswordHash.PasswordBytesMax
                ? $"The password must be 1 to {PasswordHash.PasswordBytesMax} bytes long. To authenticate with a client certificate, omit both the user "
                    + "name and the password."
                : PasswordText.CanBeEncoded(options.Password!) ? null : "The password cannot be encoded as UTF-8: it has an unpaired surrogate.");
        if (error is not null) throw new ArgumentException(error, nameof(options));
    }

    private async Call<WriteResult> SubmitAgainAsync(WriteResult rejected, CommandBuffer command, Activity? span, CancellationToken cancellationToken)
    {
        // A rejection at apply time may only mean that the node did not know that authentication is enabled, and omitted the name in the client's certificate.
        if (rejected.Rejection == AccessCheckResult.Unauthenticated && (_options.User is not null || rejected.Reply.Revision > 0) && TryLoginAgain())
            rejected = await SubmitOnceAsync(CommandBuffer.Copy(command.Span), span, cancellationToken);
        return rejected.Rejection == AccessCheckResult.Allowed ? rejected : throw ErrorOf(rejected.Rejection, RequestSummary.Of(command.Span));
    }

    private async Call<ScanPage> ReadAsUserAsync(RemoteRead read, TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            return await ReadOnceAsync(read, timeout, cancellationToken);
        }
        catch (DEngineException error) when (LacksAuthentication(error))
        {
            if (!TryLoginAgain()) throw;
            return await ReadOnceAsync(read, timeout, cancellationToken);
        }
    }

    private bool LacksAuthentication(DEngineException? error)
    {
        if (error is not OverloadedException) return error is UnauthenticatedException;
        lock (_gate) return _wires.GetValueOrDefault(_router.Connection) is { WasLoginOverloaded: true };
    }

    /// <summary>Authenticates again. Returns false if the last attempt failed and its backoff has not expired.</summary>
    private bool TryLoginAgain()
    {
        lock (_gate)
        {
            // There is no connection, and the next one will start by authenticating.
            if (_wires.GetValueOrDefault(_router.Connection) is not { } wire) return true;
            if (wire.LoginFailure is not null && !_loginBackoff.IsDue(_clock.Now)) return false;
            wire.LogIn();
            return true;
        }
    }

    private DEngineException ErrorOf(AccessCheckResult accessResult, RequestSummary request)
    {
        string? user = _options.User ?? (_transport.Tls?.Certificates.Current.Own is { } own ? CertificateChecks.CommonNameOf(own.TargetCertificate) : null);
        lock (_gate)
        {
            if (accessResult != AccessCheckResult.Unauthenticated || _wires.GetValueOrDefault(_router.Connection) is not { LoginFailure: { } failure } wire)
                return request.ToAccessException(accessResult, user);
            string message = $"Nothing was done. {failure}";
            return wire.WasLoginOverloaded ? new OverloadedException(message) : new UnauthenticatedException(message);
        }
    }

    /// <content>The authentication of one connection. It is guarded by the lock.</content>
    private sealed partial class Wire
    {
        /// <summary>The number of authentication requests that await a response. The node checks them in order, and the last one takes effect.</summary>
        private int _pendingLogins;

        /// <summary>The node's error message for the last authentication attempt, or null if it did not fail.</summary>
        public string? LoginFailure { get; private set; }

        /// <summary>
        /// Whether the last authentication attempt hit one of the node's limits or found no leader, in which case the password may be correct.
        /// </summary>
        public bool WasLoginOverloaded { get; private set; }

        /// <summary>Sends the credentials, unless an attempt is pending. A node without a store neither supports nor needs authentication.</summary>
        public void LogIn()
        {
            if (_pendingLogins == 0) SendCredentials();
        }

        public void SendCredentials()
        {
            if (Connection is not { } connection) return;
            byte[] credentials = ClientLogin.Encode(client._options.User ?? "", client._options.Password ?? "");
            if (connection.CheckRequest(credentials.Length) is null && connection.TrySend(new ClientLogin(LoginId), credentials)) _pendingLogins++;
        }

        private void OnLoginResult(CommandStatus status, ReadOnlySpan<byte> failure)
        {
            _pendingLogins = Math.Max(0, _pendingLogins - 1);
            if (failure.IsEmpty && LoginFailure is not null) client._changes?.Notify(ConnectionChangeKind.Connected, address, "authentication succeeded");
            (LoginFailure, WasLoginOverloaded) =
                (failure.IsEmpty ? null : Encoding.UTF8.GetString(failure), status is CommandStatus.Overloaded or CommandStatus.NoLeader);
            if (LoginFailure is not null) client._changes?.Notify(ConnectionChangeKind.LoginFailed, address, LoginFailure);
            if (WasLoginOverloaded && LoginFailure is not null) client._lastOutcomes[address] = LoginFailure;
            if (failure.IsEmpty) client._loginBackoff.OnAccepted();
            else if (WasLoginOverloaded) client._loginBackoff.OnOverloaded(client._clock.Now);
            else client._loginBackoff.OnRejected(client._clock.Now);
            if (status == CommandStatus.NoLeader) client._router.OnConnectionRejected(Id, client._clock.Now);
        }
    }
}
