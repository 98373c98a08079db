using DEngine.Protocol.Access;
using DEngine.Protocol.Identity;

namespace DEngine.Core.StateMachine.Access;

/// <summary>What keeps a cluster closed, and its operator in, when entries about users are missing (A2) or given up (A3).</summary>
internal static class RootAccount
{
    private static readonly AccessCommand GrantRoot = new(AccessAction.GrantRole, AccessFields.Root, AccessFields.Root);

    /// <summary>Turns logins on in any state. A root that is there keeps its password; a new one has none, so only a certificate logs it in.</summary>
    public static IReadOnlyList<AccessCommand> Requiring { get; } = [new(AccessAction.AddUser, AccessFields.Root), GrantRoot, new(AccessAction.Enable)];

    /// <summary>Gives root a password and its role in any state.</summary>
    public static IReadOnlyList<AccessCommand> Resetting(PasswordHash password) =>
        [new(AccessAction.AddUser, AccessFields.Root), new(AccessAction.ChangePassword, AccessFields.Root) { Password = password }, GrantRoot];

    /// <summary>The payload of an entry in which a node gives such a command itself, without a session.</summary>
    public static ReadOnlyMemory<byte> PayloadOf(AccessCommand command) => CallerMark.Trusted.Before(command.Encode().Span).Fill(0, 0, 0);

    /// <summary>Whether one more entry could turn logins on.</summary>
    public static bool IsIn(AccessState state) => state.FindUser(AccessFields.Root)?.Has(AccessFields.Root) == true;

    /// <summary>Whether the rule says that logins are required, and no entry of this state has turned them off since.</summary>
    public static bool IsMissing(in LoginRule rule, AccessState state, AcceptedLosses losses) =>
        rule.IsRequired && !state.IsEnabled && (state.Revision <= rule.At.Index || rule.IsGivenUpBy(losses));

    public static bool IsPresumed(AccessState state) => state.EnabledAt == long.MaxValue;

    /// <summary>The state as if logins had been turned on, by indexes that no entry has. It is only judged by, and never applied to.</summary>
    public static AccessState Presume(AccessState state)
    {
        long index = long.MaxValue - Requiring.Count;
        foreach (AccessCommand command in Requiring) state = state.After(command, ++index, out _);
        return state;
    }
}
