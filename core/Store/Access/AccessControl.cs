using System.Buffers;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Access;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Access;

/// <summary>Describes an <see cref="AccessCommand"/> that has been applied.</summary>
/// <param name="Index">The index of the command's entry.</param>
/// <param name="Caller">The kind of caller that sent the command.</param>
/// <param name="User">The caller's user name, or null if the caller is not a user.</param>
/// <param name="Command">The command.</param>
/// <param name="Status">The result of the command.</param>
internal sealed record AccessChange(long Index, CallerKind Caller, string? User, AccessCommand Command, AccessStatus Status);

/// <summary>
/// Authorizes every store command again when it is applied, so that a revoked permission is never used (A1), and applies changes to users and roles. Use it
/// only on the event loop, except for <see cref="Published"/>.
/// </summary>
internal sealed class AccessControl(IStore? store)
{
    private AccessState _published = AccessState.Blank;
    private AccessState? _presumed;

    public AccessState State { get; set; } = AccessState.Blank;

    /// <summary>The feature level of the entry that is being applied.</summary>
    public FeatureLevel Level { get; set; }

    private EntryRules Rules => EntryRules.Of(Level);

    /// <summary>
    /// The published users and roles. They are published before the store is, so a check that follows a read sees every revocation that precedes the data that
    /// was read. Thread-safe.
    /// </summary>
    public AccessState Published => Volatile.Read(ref _published);

    public TokenKeys TokenKeys { get; } = new();

    /// <summary>Called after an access command has been applied. The callback must not block.</summary>
    public Action<AccessChange>? OnChange { get; set; }

    public void Publish()
    {
        AccessState effectiveState = State.IsEnabled ? State : _presumed ?? State;
        if (_published != effectiveState) Volatile.Write(ref _published, WithTokenKeys(effectiveState));
    }

    /// <summary>Attaches this node's token keys to a state. The blank state has no users, and is shared by all nodes in a process.</summary>
    public AccessState WithTokenKeys(AccessState state)
    {
        if (state != AccessState.Blank) state.TokenKeys = TokenKeys;
        return state;
    }

    /// <summary>
    /// Publishes the given state instead of the applied one for as long as authentication is off in the applied state. Pass null to stop. Entries are still
    /// authorized against the applied state.
    /// </summary>
    public void Presume(AccessState? presumed)
    {
        _presumed = presumed;
        Publish();
    }

    /// <summary>
    /// Writes the reply to a command that is denied, or that changes users or roles. Returns false if the command must go to the state machine instead.
    /// </summary>
    public bool TryReply(long index, CallerMark caller, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        if (State.IsEnabled && Authorize(caller, command) is not AccessCheckResult.Allowed and var result)
        {
            result.ToReply(index).Write(reply);
            return true;
        }

        // A leader of release 0.3 accepts such an entry, and its replicas pass it to the store, which rejects it as invalid.
        if (!Rules.HasServices && AccessCommand.IsOfService(command)) return false;
        if (AccessCommand.TryRead(command) is not { } change) return false;
        string? user = State.FindUserByLoginId(caller.LoginId)?.Name;
        State = State.After(change, index, out AccessStatus status);
        new StoreReply(StoreStatus.Ok, status == AccessStatus.Ok, index, StoreRevision: 0, [(long)status]).Write(new FieldWriter(reply));
        OnChange?.Invoke(new AccessChange(index, caller.Kind, user, change, status));
        return true;
    }

    /// <summary>Returns the name of the user in a command's caller mark, according to the applied state, or null if there is no such user.</summary>
    public string? UserOf(ReadOnlySpan<byte> command) =>
        CallerMark.Take(ref command).LoginId is not 0 and var loginId ? State.FindUserByLoginId(loginId)?.Name : null;

    /// <summary>Returns true if the applied permissions allow a caller to run a command.</summary>
    public bool Allows(CallerMark caller, ReadOnlySpan<byte> command) => !State.IsEnabled || Authorize(caller, command) == AccessCheckResult.Allowed;

    /// <summary>Returns true if the command came through a node that did not know that authentication is on.</summary>
    public bool IsUnchecked(CallerMark caller, ReadOnlySpan<byte> command) =>
        State.IsEnabled && caller.Kind == CallerKind.Anonymous && !IsNodeOnlyCommand(command);

    /// <summary>
    /// Returns true for a command that only a node or the application that embeds it can propose. No request from the network may contain such a command.
    /// </summary>
    private bool IsNodeOnlyCommand(ReadOnlySpan<byte> command) =>
        NamePrefix.IsIn(command) || StoreCommand.IsMaintenance(command) || (Rules.HasServices && ServiceCommand.IsLocalOnly(command));

    private AccessCheckResult Authorize(CallerMark caller, ReadOnlySpan<byte> command)
    {
        if (caller.Kind == CallerKind.Anonymous && IsNodeOnlyCommand(command)) return AccessCheckResult.Allowed;
        if (State.PermissionsOf(caller) is not { } permissions) return AccessCheckResult.Unauthenticated;

        // Not even root may fire a timer, or send a command that the service does not expose.
        if (Rules.HasServices && caller.Kind != CallerKind.Trusted && ServiceCommand.IsLocalOnly(command)) return AccessCheckResult.Denied;

        // Release 0.4 cannot parse such a transaction, but accepts it as a leader. All replicas must give the same reply as that release.
        if (!Rules.HasExtendedTransactions && !permissions.IsRoot && StoreCommand.IsTransaction(command)
            && TxnRules.NeedsFifthLevel(store?.Engine.Parser.Read(command)))
            return AccessCheckResult.Denied;
        return permissions.MayRun(command, store?.Engine.Leases, store?.Engine.Parser) ? AccessCheckResult.Allowed : AccessCheckResult.Denied;
    }
}
