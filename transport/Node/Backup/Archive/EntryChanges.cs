using System.Text;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Access;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Locks;
using DEngine.Core.StateMachine.Named;
using DEngine.Engine.Texts;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Quotas;
using DEngine.Protocol.Services;
using DEngine.Store;

namespace DEngine.Archive;

/// <summary>
/// Reports what the entry that was just applied has changed. It examines the state instead of the command, so a command without an effect reports nothing.
/// </summary>
internal sealed class EntryChanges
{
    private readonly Applier _applier;
    private readonly IStore _store;
    private readonly StateMachineSet _machines;
    private readonly string _history;
    private readonly KeyRange? _keys;
    private readonly Action<ArchivedChange> _onChange;
    private AccessChange? _lastAccessChange;

    /// <param name="applier">The applier, which must have loaded its backup.</param>
    /// <param name="store">The applier's store.</param>
    /// <param name="machines">The applier's state machines.</param>
    /// <param name="history">The lineage ID to report with the changes.</param>
    /// <param name="keys">See <see cref="ArchivedChangeFilter.Keys"/>.</param>
    /// <param name="onChange">Receives the changes.</param>
    public EntryChanges(Applier applier, IStore store, StateMachineSet machines, string history, KeyRange? keys, Action<ArchivedChange> onChange)
    {
        (_applier, _store, _machines, _history, _keys, _onChange) = (applier, store, machines, history, keys, onChange);
        applier.Access.OnChange = change => _lastAccessChange = change;
    }

    public void Report(in Entry entry, ApplyStatus status)
    {
        if (status != ApplyStatus.Applied || entry.Kind != EntryKind.Command || !SessionEnvelope.TryRead(entry.Payload.Span, out SessionEnvelope envelope))
            return;
        ReadOnlySpan<byte> command = envelope.Command;
        var caller = CallerMark.Take(ref command);
        ReportKeys(caller, command);
        if (_keys is not null) return;

        // Take the user's name from the change, because after changing a password or deleting a user, the caller's credentials may no longer be valid.
        if (_applier.Access.State.Revision == entry.Index && _lastAccessChange is { } change)
            _onChange(Describe(ArchivedChangeKind.Access, caller) with { User = change.User, Description = TextOf(change.Command) });
        else if (QuotaCommand.TryRead(command) is { } quota && _applier.Access.Allows(caller, command))
            _onChange(Describe(ArchivedChangeKind.Access, caller) with { Description = TextOf(quota) });
        else if (TextOfMachineCommand(command) is { } text && _applier.Access.Allows(caller, command) && CanHaveWritten(command))
            _onChange(Describe(ArchivedChangeKind.Command, caller) with { Description = text });
    }

    /// <summary>Returns a description of a state machine command, or null if the command is for the store or is the engine's own bookkeeping.</summary>
    private static string? TextOfMachineCommand(ReadOnlySpan<byte> command)
    {
        if (MachineControl.IsIn(command))
        {
            return MachineControl.TryRead(command) switch
            {
                MachineControl.Raise raise => $"a request to upgrade the version of {raise.Name}",
                MachineControl.Skip skip => $"a request to skip entry {skip.Index} of {skip.Name}",
                MachineControl.Cancel cancel => $"a request to cancel entry {cancel.Index} of {cancel.Name}",
                MachineControl.AllowMigration allowance => $"a request to allow a skipped migration of {allowance.Name}",
                MachineControl.Adopt adopt => $"a request to adopt the state of {adopt.Name} from node {adopt.Node.Value}",
                _ => null,
            };
        }

        bool isBookkeeping = ServiceCommand.TryFind(command, out ReadOnlySpan<byte> named)
            && NamePrefix.After(named) is [(byte)ServiceCommandKind.Configure or (byte)ServiceCommandKind.Handled, ..];
        return isBookkeeping ? null : MachineEntryText.Of(command)?.Summary;
    }

    private static string TextOf(AccessCommand command) => command.Action switch
    {
        AccessAction.Enable => "enables authentication",
        AccessAction.Disable => "disables authentication",
        AccessAction.AddUser => $"adds the user {command.User}",
        AccessAction.DeleteUser => $"deletes the user {command.User}",
        AccessAction.ChangePassword => $"changes the password of {command.User}",
        AccessAction.GrantRole => $"grants the role {command.Role} to {command.User}",
        AccessAction.RevokeRole => $"revokes the role {command.Role} from {command.User}",
        AccessAction.AddRole => $"adds the role {command.Role}",
        AccessAction.DeleteRole => $"deletes the role {command.Role}",
        AccessAction.GrantPermission => $"grants {command.Access.ToString().ToLowerInvariant()} on {TextOf(command.Keys)} to the role {command.Role}",
        AccessAction.RevokePermission => $"revokes the permission on {TextOf(command.Keys)} from the role {command.Role}",
        AccessAction.GrantServicePermission =>
            $"grants {ServiceAccessText.Of(command.Service!.Access)} on {TextOf(command.Service)} to the role {command.Role}",
        AccessAction.RevokeServicePermission => $"revokes the permission on {TextOf(command.Service!)} from the role {command.Role}",
        _ => throw new ArgumentOutOfRangeException(nameof(command)),
    };

    private static string TextOf(Quota change) =>
        $"{(change.HasLimit ? "sets" : "deletes")} the quota of the {RequestSummary.NameOf(change.Kind)} {change.Name}";

    private static string TextOf(ServicePermission permission) =>
        permission.Message.Length == 0 ? $"service {permission.Service}" : $"message {permission.Message} of service {permission.Service}";

    private static string TextOf(KeyRange keys)
    {
        string start = Encoding.UTF8.GetString(keys.Start.Span);
        return keys.IsSingleKey ? $"key {start}"
            : keys.End.IsEmpty ? keys.Start.IsEmpty ? "all keys" : $"keys from {start} on"
            : KeyRange.Prefix(keys.Start).End.Span.SequenceEqual(keys.End.Span) ? $"prefix {start}"
            : $"keys from {start} to before {Encoding.UTF8.GetString(keys.End.Span)}";
    }

    /// <summary>Returns false for a command that a database's write lock has rejected, and for a commit of transactions that have only read.</summary>
    private bool CanHaveWritten(ReadOnlySpan<byte> command)
    {
        var classified = ClassifiedCommand.Of(command);
        if (classified.Kind != CommandKind.Custom || _machines.Find(classified.Name)?.Record.Lock is not { } after) return true;

        // Every commit that the lock accepts starts a lease.
        return DatabaseCommand.TryRead(classified.Body, out _, out ReadOnlySpan<byte> json) && CommitContents.TryRead(classified.Body, json, out var commit)
            ? commit.HasWrites && after.RenewedIndex == _applier.AppliedIndex
            : after.AdmitsWrites;
    }

    private void ReportKeys(CallerMark caller, ReadOnlySpan<byte> command)
    {
        ChangeList changes = _store.Engine.Keys.Changes;
        ArchivedChangeKind? deletion = null;
        for (int position = changes.PositionOf(_applier.AppliedIndex); position < changes.Count; position++)
        {
            Row row = changes[position].Record;
            if (_keys?.Contains(row.KeyBytes) == false) continue;
            ArchivedChangeKind kind = !row.IsTombstone ? ArchivedChangeKind.Put : deletion ??= StoreCommand.TryRead(command) switch
            {
                StoreCommand.Maintain => ArchivedChangeKind.Expire,
                StoreCommand.Revoke => ArchivedChangeKind.Revoke,
                _ => ArchivedChangeKind.Delete,
            };
            _onChange(
                Describe(kind, caller) with { Key = row.KeyBytes.ToArray(), Lease = row.IsTombstone ? changes[position].Replaced?.Lease ?? 0 : row.Lease });
        }
    }

    private ArchivedChange Describe(ArchivedChangeKind kind, CallerMark caller) =>
        new(kind, _history, _applier.AppliedIndex, DateTimeOffset.FromUnixTimeMilliseconds(_applier.DateMs))
        {
            User = _applier.Access.State.FindUserByLoginId(caller.LoginId)?.Name,
            IsByApplication = caller.Kind == CallerKind.Trusted && kind != ArchivedChangeKind.Expire,
        };
}
