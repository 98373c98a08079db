using System.Buffers;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes;

/// <summary>
/// Tracks whether authentication is required, in the cases where the applied state does not show it. While the node's <see cref="AuthRequirement"/> requires
/// authentication and its state lacks the entry that enabled it, callers are authorized as if that entry were present (A2). A leader that finds that the entry
/// has been lost writes it again (A3).
/// </summary>
internal sealed class AuthenticationTracker(RaftNode raft, Applier applier)
{
    private (LogPosition Last, AccessState From, AccessState Required, AccessState Newest) _predicted =
        (LogPosition.Origin, AccessState.Blank, AccessState.Blank, AccessState.Blank);
    private (AccessState? From, AccessState? State) _presumed;
    private AccessState? _presumedFrom;
    private LogPosition _proposed;

    private AccessControl Access => applier.Access;

    /// <summary>Whether this node has user data. A node without data or without a store has none, and only forwards the requirement to its peers.</summary>
    private bool HasUsers => applier.HasStore && !raft.LacksData;

    public void OnHandshake(in DirectoryStamp sender)
    {
        bool isOurs = raft.History.IsFormed ? sender.AuthenticationRule.Root == raft.History.Root : raft.History.IsRelatedTo(sender.History);
        if (isOurs && sender.AuthenticationRule.At > raft.AuthRequirement.At) raft.OnAuthRequirement(sender.AuthenticationRule);
    }

    /// <summary>Updates the authentication rule. Call it at startup, and at the end of each pass.</summary>
    /// <param name="mayPropose">Whether the node is not stopping, trusts its state, and has free disk space.</param>
    /// <param name="now">The time of the pass.</param>
    public void Tick(bool mayPropose, TimeSpan now)
    {
        AccessState state = Access.State;
        if (!state.IsEnabled && raft.AuthRequirement.Root == 0) return;
        if (raft.History.IsFormed && raft.AuthRequirement.Root != raft.History.Root) raft.OnAuthRequirement(default);
        bool isMissing = HasUsers && RootAccount.LacksEnablingEntry(raft.AuthRequirement, state, raft.Membership.Losses);
        if (HasUsers && !isMissing && raft.History.IsFormed && applier.Applied > raft.AuthRequirement.At && !Matches(raft.AuthRequirement, state))
            raft.OnAuthRequirement(new AuthRequirement(raft.History.Root, applier.Applied, state.IsEnabled));

        AccessState? from = isMissing ? state : null;
        if (from != _presumedFrom) Access.Presume((_presumedFrom = from) is null ? null : Presumed(state));

        // A leader has every committed entry of earlier terms, so the missing entry is lost, and not merely delayed.
        bool isLost = isMissing && applier.Applied.Term == raft.Term && raft.AuthRequirement.At.Term < raft.Term;
        if (isLost && mayPropose && raft.TakesProposals && (_proposed.Term != raft.Term || _proposed.Index <= applier.AppliedIndex))
            ReenableAuthentication(now);
    }

    /// <summary>
    /// Returns the user data against which an authentication attempt or an admin request is checked, or null if the node may lag behind its leader and cannot
    /// decide.
    /// </summary>
    /// <param name="hasCaughtUp">Whether a linearizable read has been confirmed since the request arrived.</param>
    /// <param name="isReauthorizedByLeader">Whether the request can take effect only at the leader, which authorizes it again.</param>
    public AccessState? GetAuthoritativeUsers(bool hasCaughtUp, bool isReauthorizedByLeader)
    {
        (AccessState required, AccessState newest) = Predict();
        if (!required.IsEnabled) required = Access.Published;
        if (hasCaughtUp || !HasUsers) return Access.WithTokenKeys(required);

        // Authentication may have been enabled after the end of this log, and a backup of this node would then disclose root's password hash.
        if (!required.IsEnabled && !isReauthorizedByLeader && RootAccount.IsIn(newest)) required = Presumed(newest);
        bool lags = !raft.IsLeader && !raft.Leader.IsNone && raft.ProtectsLeader();
        return required.IsEnabled && lags && !isReauthorizedByLeader ? null : Access.WithTokenKeys(required);
    }

    private AccessState Presumed(AccessState state) => (_presumed = _presumed.From == state ? _presumed : (state, RootAccount.Presume(state))).State!;

    private bool Matches(in AuthRequirement rule, AccessState state) =>
        rule.IsRequired == state.IsEnabled && (!state.IsEnabled || (rule.At.Index >= state.EnabledAt && !rule.IsDiscardedBy(raft.Membership.Losses)));

    private void ReenableAuthentication(TimeSpan now)
    {
        raft.Effects.Events.Add(new AuthenticationReenabled(HasRootPassword: Access.State.FindUser(AccessFields.Root)?.Password is not null));
        foreach (AccessCommand command in RootAccount.EnablingCommands)
        {
            bool isProposed = raft.Propose(EntryKind.Command, RootAccount.PayloadOf(command), now, out _proposed);
            Invariant.Holds(isProposed, "a leader that accepts proposals accepts its own");
        }
    }

    /// <summary>
    /// Looks ahead at the unapplied log. A node without a leader may hold the entry that enables authentication without knowing that it is committed. In that
    /// case, the last user data in its log that required authentication is used. A later entry that disables authentication is ignored, because it may be a
    /// retry that is never applied.
    /// </summary>
    private (AccessState Required, AccessState Newest) Predict()
    {
        AccessState state = Access.State;
        if (state.IsEnabled || !HasUsers || applier.AppliedIndex >= raft.Log.LastIndex) return (state, state);
        if (_predicted.Last == raft.Log.Last && _predicted.From == state) return (_predicted.Required, _predicted.Newest);
        var ahead = new AccessControl(store: null) { State = state };
        AccessState required = state;
        for (long index = Math.Max(applier.AppliedIndex + 1, raft.Log.FirstIndex); index <= raft.Log.LastIndex; index++)
        {
            ref readonly Entry entry = ref raft.Log[index];
            if (!EntryRules.Of(entry.Stamp.Level).HasAccessControl || new UnwrappedCommand(entry) is not { HasEnvelope: true } command) continue;
            ahead.Level = entry.Stamp.Level;
            if (AccessCommand.IsIn(command.Body)) ahead.TryReply(index, command.Caller, command.Body, new ArrayBufferWriter<byte>());
            if (ahead.State.IsEnabled) required = ahead.State;
        }

        if (!required.IsEnabled && _presumedFrom is not null) required = Presumed(ahead.State);
        _predicted = (raft.Log.Last, state, required, ahead.State);
        return (required, ahead.State);
    }
}
