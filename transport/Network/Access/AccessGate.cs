using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Store;

namespace DEngine.Network.Access;

/// <summary>
/// The one check above the loop, for embedded, native, HTTP and gRPC callers. It judges by <see cref="Rights"/> of the published state. A node may lag behind a
/// grant, so it catches up before it refuses. It may lag behind a withdrawal too, so a read is checked again behind the reading, and a write when it is applied.
/// Any thread.
/// </summary>
/// <param name="control">The node's.</param>
/// <param name="catchUp">Completes when the node has applied what is committed, or has given that up.</param>
/// <param name="foresee">Asks the loop for the users that decide on logins and administration, which may be ahead of the published ones.</param>
/// <param name="audit">Is told of every login and refusal.</param>
/// <param name="tokenLifetime">Of the tokens that this node issues.</param>
internal sealed class AccessGate(
    AccessControl control, Func<CancellationToken, Task> catchUp, Func<CancellationToken, Task<AccessState>> foresee, AuditLog audit, TimeSpan tokenLifetime)
{
    private readonly PasswordLogins _logins = new();
    private readonly AsyncLocal<(Caller Caller, string Operation)?> _administration = new();

    public AccessState State => control.Published;

    public bool IsEnabled => State.IsEnabled;

    public AuditLog Audit => audit;

    public Task CatchUpAsync(CancellationToken cancellationToken) => catchUp(cancellationToken);

    /// <summary>By the state of this moment.</summary>
    public AccessVerdict Judge<T>(Caller caller, T request, Func<Rights, T, bool> isAllowed)
        where T : allows ref struct
    {
        AccessState state = State;
        return state.IsEnabled ? Judge(state, caller.MarkIn(state), request, isAllowed) : AccessVerdict.Allowed;
    }

    /// <summary>Judges a command for the log, and says how it is to be marked; <c>default</c>: not at all.</summary>
    public AccessVerdict Judge(Caller caller, ReadOnlySpan<byte> command, out CallerMark mark)
    {
        AccessState state = State;
        mark = state.IsEnabled ? caller.MarkIn(state) : default;
        return Judge(state, mark, command, static (rights, command) => command.IsEmpty || rights.MayRun(command, leases: null));
    }

    /// <summary>Before the query is answered, and again with its answer.</summary>
    public AccessVerdict Judge(Caller caller, StoreQuery query, StoreAnswer? answer) => query is StoreQuery.Users users
        ? (answer ?? AnswerUsers(caller)).Access!.VerdictOn(users)
        : Judge(caller, (query, answer), static (rights, read) => rights.MayAsk(read.query, read.answer));

    public StoreAnswer AnswerUsers(Caller caller)
    {
        AccessState state = State;
        return new StoreAnswer(StoreStatus.Ok, 0, 0, 0) { Access = state.ViewOf(caller.MarkIn(state)) };
    }

    /// <summary>Writes the refusal into the audit log.</summary>
    /// <returns>What the caller is told.</returns>
    public DEngineException Refuse(Caller caller, AccessVerdict verdict, RequestSummary request)
    {
        DEngineException refusal = request.ToRefusal(verdict, caller.ClaimedName);
        audit.OnRefusal(caller.Origin, caller.UserIn(State)?.Name, request.Operation, refusal.Code);
        return refusal;
    }

    /// <summary>The check behind a read.</summary>
    public void Demand<T>(Caller caller, string operation, T request, Func<Rights, T, bool> isAllowed)
    {
        if (Judge(caller, request, isAllowed) is not AccessVerdict.Allowed and var verdict)
            throw Refuse(caller, verdict, request is KeyRange keys ? new(operation, keys) : new(operation));
    }

    /// <summary>The check before a read.</summary>
    public ValueTask DemandAsync<T>(Caller caller, string operation, T request, Func<Rights, T, bool> isAllowed, CancellationToken cancellationToken)
    {
        return Judge(caller, request, isAllowed) == AccessVerdict.Allowed ? ValueTask.CompletedTask : new(AgainAsync(this, caller, operation, request, isAllowed, cancellationToken));

        static async Task AgainAsync(AccessGate gate, Caller caller, string operation, T request, Func<Rights, T, bool> isAllowed, CancellationToken cancellationToken)
        {
            await gate.CatchUpAsync(cancellationToken).ConfigureAwait(false);
            gate.Demand(caller, operation, request, isAllowed);
        }
    }

    /// <summary>For what any user may see, such as the members.</summary>
    /// <exception cref="UnauthenticatedException">Authentication is on, and the caller has no valid login.</exception>
    public ValueTask DemandLoginAsync(Caller caller, string operation, CancellationToken cancellationToken) =>
        DemandAsync(caller, operation, 0, static (_, _) => true, cancellationToken);

    /// <summary>
    /// For backups, changes of members and all other administration that the log does not check. The node catches up first; without a leader, as in a recovery, its
    /// own log decides.
    /// </summary>
    /// <exception cref="DEngineException">Authentication is on, and the caller has no valid login or lacks the root role.</exception>
    public Task DemandRootAsync(Caller caller, string operation, CancellationToken cancellationToken)
    {
        // Not in an async method, so that it stays for the rest of the caller's request.
        _administration.Value = (caller, operation);
        return JudgeAsync();

        async Task JudgeAsync()
        {
            AccessState state = await NewestAsync(cancellationToken).ConfigureAwait(false);
            if (RefuseUnlessRoot(state, caller, operation) is { } refusal) throw refusal;
            if (state.IsEnabled) audit.OnAdministration(caller.Origin, caller.UserIn(state)?.Name, operation);
        }
    }

    /// <summary>
    /// The check of <see cref="DemandRootAsync"/> once more, to be run on the loop with the step that it guards: a node that lagged may since have learnt that
    /// authentication is on. Null: the present request is no administration.
    /// </summary>
    public Func<AccessState, DEngineException?>? RecheckOfRequest() =>
        _administration.Value is var (caller, operation) ? state => RefuseUnlessRoot(state, caller, operation) : null;

    /// <summary>The command as it enters the log: with its caller, if authentication is on.</summary>
    public ValueTask<CommandBuffer> AdmitAsync(Caller caller, CommandBuffer command, CancellationToken cancellationToken) =>
        CallerMark.IsIn(command.Span) ? new(command)
        : Judge(caller, command.Span, out CallerMark mark) != AccessVerdict.Allowed ? new(MarkAfterCatchUpAsync(caller, command, cancellationToken))
        : new(mark == default ? command : mark.Before(command.Span));

    /// <summary>The log has refused a command. If this node had not heard that authentication is on, the result is the command with its caller, to be sent again.</summary>
    public async Task<CommandBuffer> ReadmitAsync(Caller caller, CommandBuffer command, AccessVerdict verdict, CancellationToken cancellationToken)
    {
        if (CallerMark.IsIn(command.Span)) throw Refuse(caller, verdict, RequestSummary.Of(command.Span));
        if (caller == Caller.Trusted) return CallerMark.Trusted.Before(command.Span);
        CommandBuffer marked = await MarkAfterCatchUpAsync(caller, command, cancellationToken).ConfigureAwait(false);
        return CallerMark.IsIn(marked.Span) ? marked : throw Refuse(caller, verdict, RequestSummary.Of(command.Span));
    }

    /// <summary>Logs a user in for as long as the caller is kept.</summary>
    /// <exception cref="UnauthenticatedException">The name or the password is wrong.</exception>
    /// <exception cref="OverloadedException">Too many logins wait, or too many from this address have failed.</exception>
    /// <exception cref="InvalidRequestException">Authentication is off: <see cref="ErrorCodes.AuthNotEnabled"/>.</exception>
    public async Task<Caller> LoginAsync(string name, string password, string origin, CancellationToken cancellationToken) =>
        Caller.Of((await VerifyAsync(name, password, origin, cancellationToken).ConfigureAwait(false)).User, origin);

    /// <summary>Logs a user in at every node, until the token expires.</summary>
    /// <inheritdoc cref="LoginAsync"/>
    public async Task<string> IssueTokenAsync(string name, string password, string origin, CancellationToken cancellationToken)
    {
        (Account user, AccessState state) = await VerifyAsync(name, password, origin, cancellationToken).ConfigureAwait(false);
        return LoginToken.Issue(user, state, DateTimeOffset.UtcNow + tokenLifetime);
    }

    private static AccessVerdict Judge<T>(AccessState state, CallerMark caller, T request, Func<Rights, T, bool> isAllowed)
        where T : allows ref struct =>
        state.RightsOf(caller) is not { } rights ? AccessVerdict.Unauthenticated : isAllowed(rights, request) ? AccessVerdict.Allowed : AccessVerdict.Denied;

    private DEngineException? RefuseUnlessRoot(AccessState state, Caller caller, string operation) =>
        Judge(state, caller.MarkIn(state), 0, static (rights, _) => rights.IsRoot) is not AccessVerdict.Allowed and var verdict ? Refuse(caller, verdict, new(operation)) : null;

    private async Task<AccessState> NewestAsync(CancellationToken cancellationToken)
    {
        await catchUp(cancellationToken).ConfigureAwait(false);
        return State is { IsEnabled: true } state ? state : await foresee(cancellationToken).ConfigureAwait(false);
    }

    private async Task<CommandBuffer> MarkAfterCatchUpAsync(Caller caller, CommandBuffer command, CancellationToken cancellationToken)
    {
        await catchUp(cancellationToken).ConfigureAwait(false);
        if (Judge(caller, command.Span, out CallerMark mark) is not AccessVerdict.Allowed and var verdict) throw Refuse(caller, verdict, RequestSummary.Of(command.Span));
        return mark == default ? command : mark.Before(command.Span);
    }

    private async Task<(Account User, AccessState State)> VerifyAsync(string name, string password, string origin, CancellationToken cancellationToken)
    {
        AccessState state = await NewestAsync(cancellationToken).ConfigureAwait(false);
        if (!state.IsEnabled) throw new InvalidRequestException("Authentication is off, so there is no login. `dengine auth enable` turns it on.", ErrorCodes.AuthNotEnabled);
        Account? user = state.FindUser(name);
        try
        {
            if (!await _logins.VerifyAsync(user, name, password, origin, cancellationToken).ConfigureAwait(false))
                throw new UnauthenticatedException("The login has failed: the user's name or its password is wrong.");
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
