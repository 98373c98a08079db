using DEngine.Core.Service;
using DEngine.Core.StateMachine.Access;
using DEngine.Platform;
using DEngine.Protocol.Access;

namespace DEngine.Network.Access;

/// <summary>
/// What a request says of who sends it. Each check looks the user up in the state of that moment, so a caller ends with its user or its password, and needs no
/// renewal when roles change. Any thread.
/// </summary>
internal sealed class Caller : ICaller
{
    private string? _name;
    private LoginToken? _token;
    private TokenUses? _uses;
    private long _arrivedAtMs;

    /// <summary>A use had kept the token valid when the request came. The node may forget that while a stream is open.</summary>
    private volatile bool _wasInUse;

    /// <summary>The <see cref="Account.Login"/> that a password has proved; 0: there was none.</summary>
    private long _login;

    /// <summary>The token's signature is verified once for each state.</summary>
    private volatile AccessState? _verifiedIn;

    private Caller(string origin) => Origin = origin;

    /// <summary>The application that embeds the node.</summary>
    public static Caller Trusted { get; } = new("application");

    /// <summary>Where the request comes from, without a port. For the audit log.</summary>
    public string Origin { get; }

    /// <summary>The user that it says it is; null: none.</summary>
    public string? ClaimedName => _name;

    /// <summary>It has given a token, whether or not that is valid.</summary>
    public bool HasToken { get; private init; }

    /// <summary>It has given neither a token nor a name.</summary>
    public bool IsAnonymous => this != Trusted && !HasToken && _name is null;

    /// <summary>A caller from the network. A token counts before a certificate; without either it is anonymous.</summary>
    /// <param name="origin">Its address, without a port.</param>
    /// <param name="token">With or without <c>Bearer</c>. It has to be valid now, so an open stream outlives it.</param>
    /// <param name="certificateName">The name of a certificate that has been verified.</param>
    /// <param name="uses">Each check is a use that keeps the token valid. Null: the token has the end that it was issued with.</param>
    public static Caller From(string origin, string? token = null, string? certificateName = null, TokenUses? uses = null)
    {
        if (string.IsNullOrEmpty(token)) return new(origin) { _name = certificateName };
        long nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

        // A token that cannot be verified is invalid. The login that follows is told why.
        return !OpenSsl.IsMissing && LoginToken.TryRead(token) is { } read && (uses is not null || read.EndMs > nowMs)
            ? new(origin) { HasToken = true, _token = read, _name = read.User, _uses = uses, _arrivedAtMs = nowMs }
            : new(origin) { HasToken = true };
    }

    /// <summary>A caller that has given the user's password.</summary>
    public static Caller Of(Account user, string origin) => new(origin) { _name = user.Name, _login = user.Login };

    /// <summary>Null: it is no user, or its login has ended.</summary>
    public Account? UserIn(AccessState state)
    {
        if (_name is null || state.FindUser(_name) is not { } user || (_login != 0 && _login != user.Login)) return null;
        if (_token is null) return user;
        if (_verifiedIn != state && !_token.IsSignedFor(user, state)) return null;
        _verifiedIn = state;
        if (_uses is null) return user;
        if (_uses.TryUse(_token.ToProof(user), _arrivedAtMs)) _wasInUse = true;
        return _wasInUse ? user : null;
    }

    /// <summary>Logins are required, and it is a user with the role root.</summary>
    public bool IsAdministratorIn(AccessState rights) => rights.IsEnabled && this != Trusted && rights.RightsOf(MarkIn(rights)) is { IsRoot: true };

    public CallerMark MarkIn(AccessState rights) => this == Trusted ? CallerMark.Trusted : UserIn(rights) is { } user ? new(CallerKind.User, user.Login) : default;
}
