using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Access;
using DEngine.Storage.Backups;

namespace DEngine.Directories;

/// <summary>
/// Collects another system's users and roles for an <see cref="ImportedStore"/>. Adding one twice has no effect, and neither does granting a role that does not
/// exist. The methods throw <see cref="InvalidDataException"/> for data that a store cannot hold.
/// </summary>
internal sealed class ImportedAccess
{
    public const string Root = AccessFields.Root;

    private AccessState _state = AccessState.Blank;

    /// <summary>
    /// The log index that the changes are applied with. An authenticated user is identified by the index of the entry that created it, so each user gets its
    /// own index. All other changes reuse the current index.
    /// </summary>
    private long _index = 1;

    public bool RequiresAuthentication => _state.IsEnabled;

    public IReadOnlyList<StoreUser> Users => _state.ViewOf(CallerMark.Trusted).Users;

    public IReadOnlyList<StoreRole> Roles => _state.ViewOf(CallerMark.Trusted).Roles;

    /// <summary>Returns why a name is invalid for a user or role, or null if it is valid.</summary>
    public static string? ValidateName(string what, string name) => AccessFields.ValidateName(what, name);

    public void AddRole(StoreRole role)
    {
        Apply(new AccessCommand(AccessAction.AddRole, Role: role.Name));
        foreach ((KeyRange keys, KeyAccess access) in role.Permissions)
            Apply(new AccessCommand(AccessAction.GrantPermission, Role: role.Name) { Keys = keys, Access = access });
    }

    public void AddUser(string name, string? password, IEnumerable<string> roles)
    {
        Apply(new AccessCommand(AccessAction.AddUser, name) { Password = password is null ? null : Hash(name, password) });
        foreach (string role in roles) Apply(new AccessCommand(AccessAction.GrantRole, name, role));
    }

    /// <summary>Enables authentication. Adds the root user, without a password, if it does not exist.</summary>
    public void RequireAuthentication()
    {
        foreach (AccessCommand command in RootAccount.EnablingCommands) Apply(command);
    }

    public void CopyTo(ImportedStore store) => store.Access = _state;

    private static PasswordHash Hash(string user, string password)
    {
        try
        {
            return StoreAuth.Hash(password, PasswordHash.DefaultIterations);
        }
        catch (InvalidRequestException unusable)
        {
            throw new InvalidDataException($"the password of {user} cannot be imported. {unusable.Message}", unusable);
        }
    }

    private void Apply(AccessCommand command)
    {
        if (command.ValidationError is not null) return;
        if (command.Action == AccessAction.AddUser) _index++;
        _state = _state.After(command, _index, out AccessStatus status);
        if (status == AccessStatus.Full)
        {
            throw new InvalidDataException(
                $"its users and roles take more than {AccessFields.StateBytesMax >> 20} MiB. Delete some, or use --without-logins to import none of them");
        }
    }
}
