using DEngine.Protocol.Access;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Machines.Services;
using DEngine.Simulation.Model;

namespace DEngine.Simulation.Workload;

/// <summary>
/// Generates changes to users and roles, and the callers of commands. It uses the currently committed state, which may be outdated by the time that the command
/// is applied.
/// </summary>
internal static class AccessGenerator
{
    public const string Root = "root", User = "user", Role = "role";

    public static readonly KeyRange[] Ranges =
    [
        KeyRange.All, KeyRange.Prefix("k"), "k0", KeyRange.Between("k1", "s/1"),
        KeyRange.From("s/1"), KeyRange.Prefix(StoreRequestGenerator.Prefix), KeyRange.From("l"),
    ];

    /// <summary>Two service names that differ only in case, because service names are case-sensitive.</summary>
    public static readonly string[] Services = [MachineDefinition.Name, MachineDefinition.Name.ToUpperInvariant()];

    /// <summary>The message names for permissions: all messages, one message in two spellings, and a second message.</summary>
    public static readonly string[] Messages = ["", nameof(AlarmService.Note), "NOTE", nameof(AlarmService.SetAlarm)];

    private static readonly KeyRange[] AdjoiningRanges =
    [
        KeyRange.Between("k", "k1"), KeyRange.Between("l", "s/1"), KeyRange.Between("s/", "s/1a"), KeyRange.Between("s/1", "s/2"), KeyRange.From("s/1a"),
    ];

    private static readonly AccessCommand[] Withdrawals =
    [
        new(AccessAction.RevokeRole, User, Root), new(AccessAction.DeleteUser, User), new(AccessAction.ChangePassword, User),
    ];

    /// <summary>
    /// Generates an access change. It usually picks the next step toward enabling authentication and having a user with permissions. Otherwise it picks an
    /// arbitrary change.
    /// </summary>
    public static AccessCommand Change(AccessModel state, bool hasService, ref DeterministicRandom random)
    {
        AccessCommand[] missing =
        [
            .. new AccessCommand?[]
            {
                !state.CredentialIds.ContainsKey(Root) ? new(AccessAction.AddUser, Root) : !state.Has(Root, Root) ? new(AccessAction.GrantRole, Root, Root)
                    : !state.IsEnabled ? new(AccessAction.Enable) : null,
                !state.CredentialIds.ContainsKey(User) ? new(AccessAction.AddUser, User) : !state.HasRole(Role) ? new(AccessAction.AddRole, Role: Role)
                    : !state.Has(User, Role) ? new(AccessAction.GrantRole, User, Role)
                    : hasService && !state.May(User, Services[0], ServiceAccess.Commands, "") && random.Chance(0.5)
                        ? OnService(new(AccessAction.GrantPermission, Role: Role), ref random) : null,
            }.OfType<AccessCommand>(),
        ];
        if (missing.Length > 0 && random.Chance(0.85)) return missing[random.Next(missing.Length)];
        if (random.Chance(0.25)) return state.Has(User, Root) ? Withdrawals[random.Next(Withdrawals.Length)] : new(AccessAction.GrantRole, User, Root);
        AccessAction action = random.Chance(0.4) ? AccessAction.GrantPermission : random.Chance(0.4) ? AccessAction.RevokePermission
            : (AccessAction)random.Next((int)AccessAction.GrantPermission);
        var command = new AccessCommand(action);
        command = command with
        {
            User = !command.NamesUser ? "" : random.Chance(0.8) ? User : Root,
            Role = !command.NamesRole ? "" : random.Chance(0.9) ? Role : Root,
            Keys = command.NamesKeys ? Ranges[random.Next(Ranges.Length)] : default,
            Access = action != AccessAction.GrantPermission ? KeyAccess.None : random.Chance(0.6) ? KeyAccess.ReadWrite : (KeyAccess)random.Between(1, 2),
        };
        return command.NamesKeys && random.Chance(hasService ? 0.8 : 0.25) ? OnService(command, ref random) : command;
    }

    /// <summary>
    /// Adapts a change for clients with credentials. Most users get a password, and the others have only a certificate. Some permissions are for ranges that
    /// overlap or adjoin the usual ones.
    /// </summary>
    public static AccessCommand ForCredentials(AccessCommand change, ref DeterministicRandom random) => change.Action switch
    {
        AccessAction.AddUser or AccessAction.ChangePassword when random.Chance(0.8) =>
            change with { Password = SimulatedCredentials.HashOf(change.User, ref random) },
        AccessAction.GrantPermission when random.Chance(0.4) => change with { Keys = AdjoiningRanges[random.Next(AdjoiningRanges.Length)] },
        _ => change,
    };

    /// <summary>Prefixes the command with a caller, as the serving node would. Some commands get no caller, as if they came from a lagging node.</summary>
    public static byte[] WithCaller(byte[] command, bool isChange, AccessModel state, ref DeterministicRandom random)
    {
        if (!state.IsEnabled || command.Length == 0 || random.Chance(0.1)) return command;
        string name = random.Chance(isChange ? 0.1 : 0.7) ? User : Root;
        CallerMark caller = random.Chance(0.8) && state.CredentialIds.TryGetValue(name, out long credentialId)
            ? new(CallerKind.User, credentialId)
            : CallerMark.Trusted;
        return caller.PrependTo(command).Span.ToArray();
    }

    private static AccessCommand OnService(AccessCommand onKeys, ref DeterministicRandom random)
    {
        var named = new ServicePermission(Services[random.Chance(0.8) ? 0 : 1], ServiceAccess.None, Messages[random.Next(Messages.Length)]);
        if (onKeys.Action == AccessAction.RevokePermission) return new(AccessAction.RevokeServicePermission, Role: onKeys.Role) { Service = named };
        ServiceAccess most = named.Message.Length == 0 ? ServiceAccess.All : ServiceAccess.All & ~ServiceAccess.Inspect;
        return new(AccessAction.GrantServicePermission, Role: onKeys.Role) { Service = named with { Access = (ServiceAccess)(1 + random.Next((int)most)) } };
    }
}
