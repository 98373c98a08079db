using System.Buffers;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Access;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Access;

/// <summary>An <see cref="AccessCommand"/> has been applied.</summary>
/// <param name="Index">Of its entry.</param>
/// <param name="Caller">Who has sent it.</param>
/// <param name="User">The caller's name; null: it is no user.</param>
/// <param name="Command">What was asked for.</param>
/// <param name="Status">What came of it.</param>
internal sealed record AccessChange(long Index, CallerKind Caller, string? User, AccessCommand Command, AccessStatus Status);

/// <summary>
/// Checks every command of the store again when it is applied, so that a withdrawn right is never used (A1), and applies the changes of users and roles. The loop's
/// thread, but for <see cref="Published"/>.
/// </summary>
internal sealed class AccessControl(IStore? store)
{
    private AccessState _published = AccessState.Blank;
    private AccessState? _presumed;

    public AccessState State { get; set; } = AccessState.Blank;

    /// <summary>Of the entry that is being applied.</summary>
    public FeatureLevel Level { get; set; }

    /// <summary>Published before the store is: a check behind a read sees every withdrawal that precedes what was read. Any thread.</summary>
    public AccessState Published => Volatile.Read(ref _published);

    /// <summary>Must not block.</summary>
    public Action<AccessChange>? OnChange { get; set; }

    public void Publish()
    {
        AccessState judging = State.IsEnabled ? State : _presumed ?? State;
        if (_published != judging) Volatile.Write(ref _published, judging);
    }

    /// <summary>Publishes other rights than the applied ones for as long as those require no login; null ends that. Entries are still judged by the applied ones.</summary>
    public void Presume(AccessState? presumed)
    {
        _presumed = presumed;
        Publish();
    }

    /// <summary>Answers a command that is refused, or that changes users or roles. False: it is for the state machine.</summary>
    public bool TryAnswer(long index, CallerMark caller, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        if (State.IsEnabled && Judge(caller, command) is not AccessVerdict.Allowed and var verdict)
        {
            verdict.ToReply(index).Write(reply);
            return true;
        }

        // A leader of release 0.3 lets such an entry in, and its replicas hand it to the store, which calls it invalid.
        if (Level < FeatureLevel.Fourth && AccessCommand.IsOfService(command)) return false;
        if (AccessCommand.TryRead(command) is not { } change) return false;
        string? user = State.FindLogin(caller.Login)?.Name;
        State = State.After(change, index, out AccessStatus status);
        new StoreReply(StoreStatus.Ok, status == AccessStatus.Ok, index, StoreRevision: 0, [(long)status]).Write(new FieldWriter(reply));
        OnChange?.Invoke(new AccessChange(index, caller.Kind, user, change, status));
        return true;
    }

    /// <summary>The user that a command's mark names, by the applied users; null: none.</summary>
    public string? UserOf(ReadOnlySpan<byte> command) => CallerMark.Take(ref command).Login is not 0 and var login ? State.FindLogin(login)?.Name : null;

    /// <summary>Whether the applied rights let a caller run a command.</summary>
    public bool Allows(CallerMark caller, ReadOnlySpan<byte> command) => !State.IsEnabled || Judge(caller, command) == AccessVerdict.Allowed;

    /// <summary>The command has come through a node that did not know that authentication is on.</summary>
    public bool IsUnchecked(CallerMark caller, ReadOnlySpan<byte> command) => State.IsEnabled && caller.Kind == CallerKind.Anonymous && !IsOfNode(command);

    /// <summary>Only a node or the application that embeds it can propose these: no request from the network may hold one.</summary>
    private bool IsOfNode(ReadOnlySpan<byte> command) =>
        NamePrefix.IsIn(command) || StoreCommand.IsMaintenance(command) || (Level >= FeatureLevel.Fourth && ServiceCommand.IsOfNode(command));

    private AccessVerdict Judge(CallerMark caller, ReadOnlySpan<byte> command)
    {
        if (caller.Kind == CallerKind.Anonymous && IsOfNode(command)) return AccessVerdict.Allowed;
        if (State.RightsOf(caller) is not { } rights) return AccessVerdict.Unauthenticated;

        // Not even root may fire a timer, or send a command that the service does not expose.
        if (Level >= FeatureLevel.Fourth && caller.Kind != CallerKind.Trusted && ServiceCommand.IsOfNode(command)) return AccessVerdict.Denied;

        // Release 0.4 cannot read such a transaction, but as a leader it lets one in. All replicas must give the reply that it gives.
        if (Level < FeatureLevel.Fifth && !rights.IsRoot && StoreCommand.IsTransaction(command) && TxnRules.NeedsFifthLevel(store?.Engine.Parser.Read(command)))
            return AccessVerdict.Denied;
        return rights.MayRun(command, store?.Engine.Leases, store?.Engine.Parser) ? AccessVerdict.Allowed : AccessVerdict.Denied;
    }
}
