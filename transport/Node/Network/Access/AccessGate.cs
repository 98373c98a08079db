using System.Buffers.Binary;
using System.Security.Cryptography;
using DEngine.Core.Nodes;
using DEngine.Core.Service;
using DEngine.Core.StateMachine.Access;
using DEngine.Network.Limits;
using DEngine.Network.Service;
using DEngine.Platform;
using DEngine.Protocol.Access;
using DEngine.Protocol.Identity;
using DEngine.Runtime.EventLoop;
using DEngine.Store;
using DEngine.Threads;

namespace DEngine.Network.Access;

/// <summary>
/// Runs <see cref="Admission"/> for every front end. It waits where the node has to catch up, verifies passwords, and writes the audit log. Thread-safe.
/// </summary>
/// <remarks>
/// A node that cannot catch up with a leader makes no final rejection, because its users may be outdated or missing. It fails with
/// <see cref="NotReadyException"/>, and the caller tries another node. It may still ask for credentials, because the caller can then retry, provided
/// that the node has users to check them against.
/// An authorized caller gets a mark, which is the identity that accompanies its request into the log or to the leader.
/// </remarks>
/// <param name="loop">The node's event loop.</param>
/// <param name="catchUp">Completes when the node has applied everything that is committed.</param>
/// <param name="audit">The audit log, which records every login and rejection.</param>
internal sealed class AccessGate(NodeLoop loop, Func<CancellationToken, Call<bool>> catchUp, AuditLog audit)
{
    /// <summary>How long a check waits for a leader. It is shorter than the time after which a native client leaves an unresponsive node.</summary>
    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(2);

    private readonly AccessControl _control = loop.Access;
    private readonly PasswordAuthenticator _passwords = new(loop);

    public AccessState State => _control.Published;

    public bool IsEnabled => State.IsEnabled;

    public AuditLog Audit => audit;

    /// <summary>There are no users below feature level 0.2. A node with an empty log is at that level too, whatever the level of its cluster.</summary>
    private bool IsLevelWithoutUsers => loop.Counters.Members.Level == FeatureLevel.First && !IsEnabled;

    /// <inheritdoc cref="PasswordAuthenticator.SlowHashes"/>
    public int SlowHashes => _passwords.SlowHashes;

    public Owner OwnerOf(Caller caller) => Owner.Of(caller, State);

    /// <inheritdoc cref="Caller.IsAdministratorIn"/>
    public bool IsAdministrator(Caller caller) => caller.IsAdministratorIn(State);

    /// <summary>Returns the exception that a caller gets for a rejection.</summary>
    public static DEngineException RejectionOf(Caller caller, AccessCheckResult accessResult, in StoreRequest request) =>
        SummaryOf(request).ToAccessException(accessResult, caller.ClaimedName);

    /// <summary>Waits for the node to catch up. Returns false if that was not possible in time, in which case the node's own state has to be used.</summary>
    public Call<bool> CatchUpAsync(CancellationToken cancellationToken) => IsLevelWithoutUsers ? new(false) : ConfirmAsync(cancellationToken);

    /// <summary>Authorizes a request before it is executed. A rejection is not written to the audit log yet.</summary>
    public async Call<Admission> AdmitAsync(Caller caller, StoreRequest request, CancellationToken cancellationToken)
    {
        if (Admission.Of(State, caller, request) is { IsAllowed: true } admission) return admission;
        bool hasCaughtUp = await CatchUpAsync(cancellationToken).ConfigureAwait(false);
        return Authorize(State, caller, request, hasCaughtUp);
    }

    /// <summary>Authorizes a request before it is executed, and throws if it is rejected.</summary>
    public async Call<CallerMark> DemandAsync(Caller caller, StoreRequest request, CancellationToken cancellationToken) =>
        MarkOf(await AdmitAsync(caller, request, cancellationToken).ConfigureAwait(false), caller, request);

    /// <summary>Authorizes a request against the current permissions without waiting, for example after a read.</summary>
    public CallerMark Demand(Caller caller, in StoreRequest request)
    {
        AccessState accessState = State;
        return MarkOf(Authorize(accessState, caller, request, isCurrent: !RootAccount.IsPresumed(accessState)), caller, request);
    }

    /// <summary>
    /// Authorizes a command again after the log has rejected it. This node sent it without a caller, because it did not know that one is required.
    /// </summary>
    public async Call<CallerMark> DemandAgainAsync(Caller caller, AccessCheckResult accessResult, StoreRequest request, CancellationToken cancellationToken)
    {
        bool hasCaughtUp = await CatchUpAsync(cancellationToken).ConfigureAwait(false);
        CallerMark mark = MarkOf(Authorize(State, caller, request, hasCaughtUp), caller, request);
        return mark != default ? mark
            : throw Reject(caller, MarkIfUnconfirmed(new Admission(accessResult, default), caller, hasCaughtUp, hasUsers: false), request);
    }

    /// <summary>Requires an authenticated caller, for information that any user may see, such as the members.</summary>
    /// <exception cref="UnauthenticatedException">Authentication is on, and the caller is not authenticated.</exception>
    public Task DemandAuthenticationAsync(Caller caller, string operation, CancellationToken cancellationToken) =>
        IsEnabled ? DemandAsync(caller, StoreRequest.OfUser(operation), cancellationToken).AsTask() : Task.CompletedTask;

    /// <summary>Writes a rejection to the audit log.</summary>
    /// <returns>The exception for the caller.</returns>
    public DEngineException Reject(Caller caller, AccessCheckResult accessResult, in StoreRequest request) =>
        Reject(caller, new Admission(accessResult, default), request);

    /// <inheritdoc cref="Reject(Caller, AccessCheckResult, in StoreRequest)"/>
    public DEngineException Reject(Caller caller, Admission admission, in StoreRequest request)
    {
        RequestSummary summary = SummaryOf(request);
        DEngineException rejection = admission.IsUnconfirmed
            ? UnconfirmedAuth.ForCaller(admission.Result)
            : summary.ToAccessException(admission.Result, caller.ClaimedName);
        audit.OnRejection(caller.Origin, caller.UserIn(State)?.Name, summary.Operation, rejection.Code, summary.Service);
        return rejection;
    }

    /// <summary>Requires the root role, for backups, membership changes and all other administration that the log does not check.</summary>
    /// <exception cref="DEngineException">The caller is not authenticated or lacks the root role, or this node is lagging and cannot tell.</exception>
    public async Task<Administrator> DemandRootAsync(Caller caller, string operation, bool isAuthorizedAgainByLeader, CancellationToken cancellationToken)
    {
        var by = new Administrator(caller, operation, isAuthorizedAgainByLeader, await CatchUpAsync(cancellationToken).ConfigureAwait(false));
        AccessState? accessState = await GetAuthoritativeStateAsync(by.HasCaughtUp, isAuthorizedAgainByLeader, cancellationToken).ConfigureAwait(false);
        if (RejectionOf(by, accessState) is { } rejection) throw rejection;
        if (accessState!.IsEnabled) audit.OnAdministration(caller.Origin, caller.UserIn(accessState)?.Name, operation);
        return by;
    }

    /// <summary>
    /// Repeats the check of <see cref="DemandRootAsync"/> on the event loop, in the same step as the action that it guards. Returns the rejection, or null if
    /// the action is allowed.
    /// </summary>
    public DEngineException? RejectionOf(Administrator by, Node node) =>
        RejectionOf(by, node.Authentication.GetAuthoritativeUsers(by.HasCaughtUp, by.IsAuthorizedAgainByLeader));

    /// <summary>
    /// Returns the mark that identifies an administrator to the leader. Call it on the event loop, right after the administrator has been authorized there.
    /// </summary>
    public static CallerMark MarkOf(Administrator by, Node node) =>
        Admission.Of(node.Authentication.GetAuthoritativeUsers(by.HasCaughtUp, by.IsAuthorizedAgainByLeader)!, by.Caller, default).Mark;

    /// <summary>Authenticates a user for as long as the returned caller is kept.</summary>
    /// <exception cref="UnauthenticatedException">The name or the password is wrong.</exception>
    /// <exception cref="OverloadedException">Too many logins are waiting, or too many from this address have failed.</exception>
    /// <exception cref="NotReadyException">
    /// This node cannot confirm that its users are current, and the caller's credentials do not match the users that it has.
    /// </exception>
    /// <exception cref="InvalidRequestException">Authentication is off: <see cref="ErrorCodes.AuthNotEnabled"/>.</exception>
    public async Task<Caller> LoginAsync(string name, string password, string origin, CancellationToken cancellationToken) =>
        Caller.Of((await VerifyAsync(name, password, origin, isAuthorizedAgainByLeader: true, cancellationToken).ConfigureAwait(false)).User, origin);

    /// <summary>Authenticates a user, and returns a token that is valid on every node until it expires.</summary>
    /// <inheritdoc cref="LoginAsync"/>
    public async Task<string> IssueTokenAsync(string name, string password, string origin, TimeSpan lifetime, CancellationToken cancellationToken)
    {
        (Account user, AccessState state) =
            await VerifyAsync(name, password, origin, isAuthorizedAgainByLeader: false, cancellationToken).ConfigureAwait(false);
        if (_control.TokenKeys is { IsRequired: true, Current: null }) await CreateTokenKeyAsync(cancellationToken).ConfigureAwait(false);
        return LoginToken.Issue(user, state, DateTimeOffset.UtcNow + lifetime);
    }

    /// <summary>
    /// Issues a new token for the user of a valid token. The new token is signed with the same state that validated the old one, so a revocation invalidates
    /// both.
    /// </summary>
    /// <exception cref="UnauthenticatedException">The caller has no valid token.</exception>
    /// <exception cref="InvalidRequestException">Authentication is off.</exception>
    public string RenewToken(Caller caller, TimeSpan lifetime)
    {
        AccessState state = State;
        if (!state.IsEnabled) throw NotEnabled();
        return caller.HasToken && caller.UserIn(state) is { } user
            ? LoginToken.Issue(user, state, DateTimeOffset.UtcNow + lifetime)
            : throw new UnauthenticatedException("Only a valid token can be renewed. Log in with a password.");
    }

    private static Admission Authorize(AccessState accessState, Caller caller, in StoreRequest request, bool isCurrent) =>
        MarkIfUnconfirmed(Admission.Of(accessState, caller, request), caller, isCurrent, hasUsers: !RootAccount.IsPresumed(accessState));

    private static Admission MarkIfUnconfirmed(Admission admission, Caller caller, bool isCurrent, bool hasUsers)
    {
        bool needsCredentials = caller.ClaimedName is null || (hasUsers && admission.Result == AccessCheckResult.Unauthenticated);
        return admission with { IsUnconfirmed = !admission.IsAllowed && !isCurrent && !needsCredentials };
    }

    private static InvalidRequestException NotEnabled() => new(
        "Authentication is not enabled, so you cannot log in. Run `dengine auth enable` to enable it.", ErrorCodes.AuthNotEnabled);

    private static RequestSummary SummaryOf(in StoreRequest request)
    {
        RequestSummary summary = request.Kind switch
        {
            StoreRequestKind.Get => new("get", KeyRange.Key(request.Bytes)),
            StoreRequestKind.Query => RequestSummary.Of(request.Query),
            StoreRequestKind.Command => RequestSummary.Of(request.Bytes.Span),
            StoreRequestKind.OfService => RequestSummary.Of(request.Service!),
            _ => new(request.Operation!),
        };
        return summary with { Operation = request.Operation ?? summary.Operation };
    }

    private static UnauthenticatedException WrongPassword(string password) => new("Authentication failed: the user name or password is incorrect."
        + (PasswordText.IsMisread(password) ? $" The password {PasswordText.Misread}: save the file or variable that it comes from as UTF-8." : ""));

    private static NotReadyException NotCaughtUpError() => new(
        "This node has not caught up with the leader, so it cannot authenticate requests. Nothing was done. Use another node. "
        + "To save this node's data, stop it and run `dengine snapshot save FILE --data-dir DIR`.");

    private CallerMark MarkOf(Admission admission, Caller caller, in StoreRequest request) =>
        admission.IsAllowed ? admission.Mark : throw Reject(caller, admission, request);

    private DEngineException? RejectionOf(Administrator by, AccessState? accessState)
    {
        if (accessState is null) return NotCaughtUpError();
        StoreRequest request = StoreRequest.OfRoot(by.Operation);
        bool isPresumed = RootAccount.IsPresumed(accessState);

        // A node presumes that only root has access if it is missing its users, but also if it has all of them and cannot rule out that
        // authentication has been enabled since. In the second case, it can still check credentials.
        bool hasUsers = !isPresumed || !RootAccount.IsPresumed(State);
        Admission admission = MarkIfUnconfirmed(Admission.Of(accessState, by.Caller, request), by.Caller, by.HasCaughtUp, hasUsers);
        if (admission.IsAllowed) return null;
        DEngineException rejection = Reject(by.Caller, admission, request);
        if (admission.Result != AccessCheckResult.Unauthenticated || !isPresumed || by.HasCaughtUp) return rejection;
        string advice =
            $"This node cannot reach a leader, and authentication may be enabled, so {by.Operation} requires root's password (--user root) or certificate. "
            + "Nothing was done. If you have neither, stop the node and work on its data directory: `dengine recover --reset-root-password` and "
            + "`dengine snapshot save --data-dir` need no credentials.";
        if (!admission.IsUnconfirmed) return new UnauthenticatedException(advice);

        // A caller with a token has already given a password to another node.
        return by.Caller.HasToken ? rejection : new NotReadyException(advice);
    }

    private async Call<bool> ConfirmAsync(CancellationToken cancellationToken)
    {
        // A witness never has users.
        if (loop.Counters[NodeNumber.Witness] != 0) return false;
        using var timeoutSource = new CancellationTokenSource(CheckTimeout, TimerThread.Shared);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timeoutSource.Token);
        try
        {
            return await catchUp(either.Token).ConfigureAwait(false);
        }
        catch (Exception error) when (error is DEngineException or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return false;
        }
    }

    private Task<UInt128?> CreateTokenKeyAsync(CancellationToken cancellationToken)
    {
        UInt128 random = BinaryPrimitives.ReadUInt128LittleEndian(RandomNumberGenerator.GetBytes(16));
        return CallAsync(node =>
        {
            node.CredentialSharing.EnsureTokenKey(random);
            return node.Access.TokenKeys.Current;
        }, cancellationToken);
    }

    private async Task<AccessState?> GetAuthoritativeStateAsync(bool hasCaughtUp, bool isAuthorizedAgainByLeader, CancellationToken cancellationToken) =>
        hasCaughtUp && State is { IsEnabled: true } current ? current
        : await CallAsync(node => node.Authentication.GetAuthoritativeUsers(hasCaughtUp, isAuthorizedAgainByLeader), cancellationToken).ConfigureAwait(false);

    private async Task<T> CallAsync<T>(Func<Node, T> function, CancellationToken cancellationToken)
    {
        try
        {
            return await loop.CallAsync((node, _) => function(node), cancellationToken).ConfigureAwait(false);
        }
        catch (ObjectDisposedException)
        {
            throw new NotReadyException(RequestErrors.Stopped);
        }
    }

    private async Task<(Account User, AccessState State)> VerifyAsync(
        string name, string password, string origin, bool isAuthorizedAgainByLeader, CancellationToken cancellationToken)
    {
        bool hasCaughtUp = await ConfirmAsync(cancellationToken).ConfigureAwait(false);
        AccessState state = await GetAuthoritativeStateAsync(hasCaughtUp, isAuthorizedAgainByLeader, cancellationToken).ConfigureAwait(false)
            ?? throw NotCaughtUpError();

        // This needs no confirmation, because it rejects nobody: clients continue without credentials, and log in when a node asks for them.
        if (!state.IsEnabled) throw NotEnabled();
        if (OpenSsl.IsMissing) throw new NotReadyException($"Use another node: on this one, {OpenSsl.Needed("verifying credentials")}.");
        Account? user = state.FindUser(name);
        if (user?.Password is null && RootAccount.IsPresumed(state))
            throw new NotReadyException("This node cannot verify the credentials, because it is missing the log entries that define the users. "
                + "Use another node. If no node has them, see docs/operating/recovery.md.");
        try
        {
            if (!await _passwords.VerifyAsync(user, name, password, origin, cancellationToken).ConfigureAwait(false))
                throw hasCaughtUp ? WrongPassword(password) : UnconfirmedAuth.ForPassword();
        }
        catch (DEngineException failure)
        {
            audit.OnLogin(origin, user?.Name, failure.Code);
            throw;
        }

        audit.OnLogin(origin, name, "ok");
        return (user!, state);
    }
}
