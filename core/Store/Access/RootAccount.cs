using DEngine.Protocol.Access;
using DEngine.Protocol.Identity;

namespace DEngine.Core.StateMachine.Access;

/// <summary>
/// Provides the commands that keep authentication on, and let the operator authenticate as root, when entries about users are missing (A2) or have been
/// discarded (A3).
/// </summary>
internal static class RootAccount
{
    private static readonly AccessCommand GrantRoot = new(AccessAction.GrantRole, AccessFields.Root, AccessFields.Root);

    /// <summary>
    /// The commands that turn authentication on in any state. An existing root user keeps its password. A new one has no password, so it can authenticate only
    /// with a certificate.
    /// </summary>
    public static IReadOnlyList<AccessCommand> EnablingCommands { get; } = [new(AccessAction.AddUser, AccessFields.Root), GrantRoot, new(AccessAction.Enable)];

    /// <summary>Returns the commands that give the root user a password and the root role in any state.</summary>
    public static IReadOnlyList<AccessCommand> PasswordResetCommands(PasswordHash password) =>
        [new(AccessAction.AddUser, AccessFields.Root), new(AccessAction.ChangePassword, AccessFields.Root) { Password = password }, GrantRoot];

    /// <summary>Returns the payload of an entry in which a node proposes such a command itself, without a session.</summary>
    public static ReadOnlyMemory<byte> PayloadOf(AccessCommand command) => CallerMark.Trusted.PrependTo(command.Encode().Span).Fill(0, 0, 0);

    /// <summary>Returns true if the root user exists and has the root role, so that one more entry could turn authentication on.</summary>
    public static bool IsIn(AccessState state) => state.FindUser(AccessFields.Root)?.Has(AccessFields.Root) == true;

    /// <summary>
    /// Returns true if the state lacks the entry that enabled authentication: the node remembers that authentication is required, but it is off in this state,
    /// and no later entry has turned it off.
    /// </summary>
    public static bool LacksEnablingEntry(in AuthRequirement rule, AccessState state, AcceptedLosses losses) =>
        rule.IsRequired && !state.IsEnabled && (state.Revision <= rule.At.Index || rule.IsDiscardedBy(losses));

    public static bool IsPresumed(AccessState state) => state.EnabledAt == long.MaxValue;

    /// <summary>
    /// Returns the state as if authentication had been turned on, using indexes that no entry has. The result is used only for authorization, and no entry is
    /// ever applied to it.
    /// </summary>
    public static AccessState Presume(AccessState state)
    {
        long index = long.MaxValue - EnablingCommands.Count;
        foreach (AccessCommand command in EnablingCommands) state = state.After(command, ++index, out _);
        return state;
    }
}
