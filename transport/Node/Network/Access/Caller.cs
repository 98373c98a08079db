using DEngine.Core.Service;
using DEngine.Core.StateMachine.Access;
using DEngine.Platform;
using DEngine.Protocol.Access;

namespace DEngine.Network.Access;

/// <summary>
/// The identity that a request claims. Each check looks the user up in the current state, so a caller becomes invalid when its user is deleted or its password
/// changes, and needs no renewal when roles change. Thread-safe.
/// </summary>
internal sealed class Caller : ICaller
{
    private string? _name;
    private LoginToken? _token;
    private TokenUses? _uses;
    private long _arrivedAtMs;

    /// <summary>
    /// Whether earlier uses had extended the token's validity up to the arrival of this request. The result is cached here, because the node may forget
    /// those uses while a stream is open.
    /// </summary>
    private volatile bool _wasInUse;

    /// <summary>The <see cref="Account.LoginId"/> that was proved with a password, or 0 if no password was given.</summary>
    private long _login;

    /// <summary>The state in which the token's signature was last verified, so that it is verified only once for each state.</summary>
    private volatile AccessState? _verifiedIn;

    private Caller(string origin) => Origin = origin;

    /// <summary>The application that embeds the node.</summary>
    public static Caller Trusted { get; } = new("application");

    /// <summary>The address that the request comes from, without a port, for the audit log.</summary>
    public string Origin { get; }

    /// <summary>The user name that the caller claims, or null if it claims none.</summary>
    public string? ClaimedName => _name;

    /// <summary>Whether the caller has presented a token, valid or not.</summary>
    public bool HasToken { get; private init; }

    /// <inheritdoc/>
    public bool RequiresAuthentication { get; private set; }

    /// <summary>Whether the caller has presented neither a token nor a name.</summary>
    public bool IsAnonymous => this != Trusted && !HasToken && _name is null;

    /// <summary>Creates a remote caller. A token takes precedence over a certificate. Without either, the caller is anonymous.</summary>
    /// <param name="origin">The caller's address, without a port.</param>
    /// <param name="token">The token, with or without <c>Bearer</c>. It only has to be unexpired now, so an open stream outlives it.</param>
    /// <param name="certificateName">The name in a certificate that has been verified.</param>
    /// <param name="uses">
    /// Records each check as a use that keeps the token valid. If it is null, the token expires at the time with which it was issued.
    /// </param>
    public static Caller From(string origin, string? token = null, string? certificateName = null, TokenUses? uses = null)
    {
        if (string.IsNullOrEmpty(token)) return new(origin) { _name = certificateName };
        long nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

        // A token that cannot be verified is invalid. The login that follows reports the reason.
        return !OpenSsl.IsMissing && LoginToken.TryRead(token) is { } read && (uses is not null || read.EndMs > nowMs)
            ? new(origin) { HasToken = true, _token = read, _name = read.User, _uses = uses, _arrivedAtMs = nowMs }
            : new(origin) { HasToken = true };
    }

    /// <summary>Creates a caller that has presented the user's password.</summary>
    public static Caller Of(Account user, string origin) => new(origin) { _name = user.Name, _login = user.LoginId };

    /// <summary>Applies the restriction of the caller's connection. Call it before the caller is shared.</summary>
    public Caller On(ConnectionAuthentication? connection)
    {
        RequiresAuthentication = connection?.UnmetRequirement is not null;
        return this;
    }

    /// <summary>Returns the caller's account, or null if the caller is not a user or its credentials are no longer valid.</summary>
    public Account? UserIn(AccessState state)
    {
        if (_name is null || state.FindUser(_name) is not { } user || (_login != 0 && _login != user.LoginId)) return null;
        if (_token is null) return user;
        if (_verifiedIn != state && !_token.IsSignedFor(user, state)) return null;
        _verifiedIn = state;
        if (_uses is null) return user;
        if (_uses.TryUse(_token.ToProof(user), _arrivedAtMs)) _wasInUse = true;
        return _wasInUse ? user : null;
    }

    /// <summary>Returns whether authentication is enabled, and the caller is a user with the root role.</summary>
    public bool IsAdministratorIn(AccessState accessState) =>
        accessState.IsEnabled && this != Trusted && accessState.PermissionsOf(MarkIn(accessState)) is { IsRoot: true };

    public CallerMark MarkIn(AccessState accessState) =>
        this == Trusted ? CallerMark.Trusted : UserIn(accessState) is { } user ? new(CallerKind.User, user.LoginId) : default;
}
