using System.Buffers;
using System.Text;
using DEngine.Protocol.Access;
using DEngine.Protocol.KeyValue;

namespace DEngine.Simulation.Model;

/// <summary>
/// Models users and roles as flat lists, and decides what they allow at the time an entry is applied. A permission that an earlier entry has revoked is never
/// used. The only engine code that it uses is the encoding of commands and replies.
/// </summary>
internal sealed class AccessModel
{
    private const string Root = "root";

    /// <summary>An upper bound that sorts after every key, because each character of a key is a byte.</summary>
    private const string NoEnd = "\uFFFF";

    private readonly HashSet<string> _roles = [];
    private readonly HashSet<(string User, string Role)> _granted = [];
    private readonly Dictionary<(string Role, string Start, string End, bool IsKey), KeyAccess> _permissions = [];

    /// <summary>The permissions on services. The message name is in upper case, or empty for all messages.</summary>
    private readonly Dictionary<(string Role, string Service, string Message), ServiceAccess> _services = [];

    private readonly HashSet<string> _withPassword = [];

    /// <summary>The index of the last entry that may have changed users or roles.</summary>
    public long ChangedAt { get; private set; }

    /// <summary>For each user, the index of the entry that created the user or last set its password.</summary>
    public Dictionary<string, long> CredentialIds { get; } = [];

    public bool IsEnabled
    {
        get;
        private set => (field, WasEverEnabled, WasEverDisabled) = (value, WasEverEnabled || value, WasEverDisabled || (field && !value));
    }

    public bool WasEverEnabled { get; private set; }

    public bool WasEverDisabled { get; private set; }

    /// <summary>The <see cref="CredentialIds"/> values of the users that have the root role, or null if anyone may administer.</summary>
    public long[]? Administrators { get; private set; }

    /// <summary>The users that have ever had the root role.</summary>
    public SortedSet<string> EverAdministrators { get; } = new(StringComparer.Ordinal);

    /// <summary>The user who sent the last command, or null if it had no user.</summary>
    public string? Caller { get; private set; }

    public bool May(string user, KeyRange keys, KeyAccess access) => Has(user, Root) || Covers(user, keys, access);

    /// <summary>Returns true if a user has one kind of access to a service. An empty message stands for any message.</summary>
    public bool May(string user, string service, ServiceAccess access, string message) => Has(user, Root) || _services.Any(given =>
        Has(user, given.Key.Role) && given.Key.Service == service && given.Value.HasFlag(access)
        && (message.Length == 0 || given.Key.Message.Length == 0 || given.Key.Message.Equals(message, StringComparison.OrdinalIgnoreCase)));

    public bool Has(string user, string role) => _granted.Contains((user, role));

    /// <summary>Returns true if an authenticated user may receive the result of a query in the given state of the store.</summary>
    public bool MayAsk(string user, StoreQuery query, ModelState store) => Has(user, Root) || query switch
    {
        StoreQuery.Ranges ranges => ranges.Queries.All(range => Covers(user, range.Keys, KeyAccess.Read)),
        StoreQuery.Scan scan => Covers(user, KeyRange.Prefix(scan.Prefix), KeyAccess.Read),
        StoreQuery.Evaluate evaluate => UsesOf(evaluate.Transaction, store).All(use => Covers(user, use.Keys, use.Access)),
        StoreQuery.Lease lease => lease.KeysAfter is not { } after || lease.Id == 0
            || store.KeysOf(lease.Id, after).All(key => Covers(user, KeyRange.Key(key), KeyAccess.Read)),
        StoreQuery.Leases => Covers(user, KeyRange.All, KeyAccess.Read),
        StoreQuery.Users { Question: AccessQueryKind.GetUser } one => one.Name == user,
        StoreQuery.Users { Question: AccessQueryKind.GetRole } one => Has(user, one.Name),
        StoreQuery.Users users => users.Question == AccessQueryKind.AuthStatus,
        _ => true,
    };

    /// <summary>Returns the users and roles that a query shows to a user, in the form of <see cref="TextOf"/>. Only root sees those of others.</summary>
    public string ViewOf(string user, StoreQuery.Users query)
    {
        bool seesAll = !IsEnabled || Has(user, Root), isList = query.Question is AccessQueryKind.ListUsers or AccessQueryKind.ListRoles;
        bool IsShown(string name, bool isOwn, bool isAsked) => seesAll ? isList || (isAsked && name == query.Name) : isOwn;
        return TextOf(
            from name in CredentialIds.Keys
            where IsShown(name, name == user, query.Question == AccessQueryKind.GetUser)
            select new StoreUser(name, [.. _granted.Where(grant => grant.User == name).Select(grant => grant.Role)], _withPassword.Contains(name)),
            from role in _roles
            where IsShown(role, Has(user, role), query.Question == AccessQueryKind.GetRole)
            select (role, _permissions.Keys.Count(key => key.Role == role), _services.Keys.Count(key => key.Role == role)));
    }

    /// <summary>Formats users, and roles with their numbers of permissions on keys and on services.</summary>
    public static string TextOf(IEnumerable<StoreUser> users, IEnumerable<(string Name, int Keys, int Services)> roles) => string.Join(", ", users
        .Select(user => $"{user.Name} [{string.Join(' ', user.Roles.Order(StringComparer.Ordinal))}]{(user.HasPassword ? " with a password" : "")}")
        .Concat(roles.Select(role => $"role {role}")).Order(StringComparer.Ordinal));

    public bool HasRole(string role) => _roles.Contains(role);

    /// <summary>Returns true if a command requires a caller, but names none.</summary>
    public bool LacksCaller(ReadOnlySpan<byte> command) => IsEnabled && !CallerMark.IsIn(command) && !IsSentByNode(command);

    /// <summary>
    /// Removes the prefix that identifies the caller from a command, and authorizes the command. Returns the reply if the command is rejected or changes
    /// users and roles, or null if it is left to the store.
    /// </summary>
    public byte[]? Apply(ModelState store, ref ReadOnlySpan<byte> command)
    {
        CallerMark caller = CallerMark.Take(ref command);
        string? user = Caller = CredentialIds.FirstOrDefault(credential => credential.Value == caller.LoginId).Key;
        bool isOfNode = caller == default && IsSentByNode(command);
        if (IsEnabled && !isOfNode && caller.Kind != CallerKind.Trusted)
        {
            if (user is null || ServiceBodyOf(command) is [not 1, ..] || !(Has(user, Root) || Allows(user, store, command)))
                return [user is null ? (byte)4 : (byte)5, 0, .. BitConverter.GetBytes(store.Index)];
        }

        if (AccessCommand.TryRead(command) is not { } change) return null;
        AccessStatus status = Change(change, ChangedAt = store.Index);
        if (status == AccessStatus.Ok && change.Action is AccessAction.AddUser or AccessAction.ChangePassword)
            _ = change.Password is null ? _withPassword.Remove(change.User) : _withPassword.Add(change.User);
        string[] administrators = [.. CredentialIds.Keys.Where(name => Has(name, Root))];
        EverAdministrators.UnionWith(administrators);
        Administrators = IsEnabled ? Array.ConvertAll(administrators, name => CredentialIds[name]) : null;
        var bytes = new ArrayBufferWriter<byte>();
        new StoreReply(StoreStatus.Ok, status == AccessStatus.Ok, store.Index, 0, [(long)status]).Write(new FieldWriter(bytes));
        return bytes.WrittenSpan.ToArray();
    }

    private static bool IsSentByNode(ReadOnlySpan<byte> command) => command is [9, ..] or [0xFF, 0xFF, 0xFF, 0xFF, ..] || ServiceBodyOf(command) is [not 1, ..];

    /// <summary>
    /// Returns the bytes that follow the name in an entry for a service, starting with its kind, or an empty span for any other command. Kind 1 is a remote
    /// call.
    /// </summary>
    private static ReadOnlySpan<byte> ServiceBodyOf(ReadOnlySpan<byte> command) =>
        command is [12, 0xFF, 0xFF, 0xFF, 0xFF, var length, .. var rest] && rest.Length > length ? rest[length..] : [];

    private static (string Start, string End) BoundsOf(KeyRange keys) => (
        StoreModel.Text(keys.Start.Span), keys.IsSingleKey ? $"{StoreModel.Text(keys.Start.Span)}\0"
            : keys.End.IsEmpty ? NoEnd : StoreModel.Text(keys.End.Span));

    /// <summary>Returns every access to keys that a transaction names, regardless of which branches run.</summary>
    private static IEnumerable<(KeyRange Keys, KeyAccess Access)> UsesOf(TxnOperation operation, ModelState store) => operation switch
    {
        PutOperation put => UsesOf(put.Options.Lease, store).Append((put.Key, put.Options.WithPrevious ? KeyAccess.ReadWrite : KeyAccess.Write)),
        DeleteOperation delete => [(delete.Keys, delete.WithPrevious ? KeyAccess.ReadWrite : KeyAccess.Write)],
        GetOperation get => [(get.Keys, KeyAccess.Read)],
        _ => ((Txn)operation).Conditions.Select(condition => (condition.Keys, KeyAccess.Read))
            .Concat(((Txn)operation).Success.Concat(((Txn)operation).Failure).SelectMany(step => UsesOf(step, store))),
    };

    private static IEnumerable<(KeyRange Keys, KeyAccess Access)> UsesOf(long lease, ModelState store) =>
        store.Records.Values.Where(record => lease != 0 && record.Lease == lease)
            .Select(record => (KeyRange.Key(Encoding.Latin1.GetBytes(record.Key)), KeyAccess.Write));

    private bool Allows(string user, ModelState store, ReadOnlySpan<byte> command)
    {
        if (ServiceBodyOf(command) is [1, var length, .. var call])
            return May(user, StoreModel.Text(command.Slice(6, command[5])), ServiceAccess.Commands, StoreModel.Text(call[..length]));
        IEnumerable<(KeyRange Keys, KeyAccess Access)>? uses = KeyValueCommand.TryRead(command, out KeyValueCommand simple)
            ? [(simple.Key.ToArray(), simple.Operation == KeyValueOperation.CompareAndSwap ? KeyAccess.ReadWrite : KeyAccess.Write)]
            : StoreCommand.TryRead(command) switch
            {
                StoreCommand.Transact transact => UsesOf(transact.Transaction, store),
                StoreCommand.Renew renew => renew.Ids.SelectMany(lease => UsesOf(lease, store)),
                StoreCommand.Revoke revoke => UsesOf(revoke.Id, store),
                StoreCommand.Grant => [],
                _ => null,
            };
        return uses is not null && uses.All(use => Covers(user, use.Keys, use.Access & KeyAccess.Read) && Covers(user, use.Keys, use.Access & KeyAccess.Write));
    }

    /// <summary>
    /// Returns true if a user's permissions cover a range. It moves from the start of the range to the end of any permission that contains the current point,
    /// until it is past the range.
    /// </summary>
    private bool Covers(string user, KeyRange keys, KeyAccess access)
    {
        if (access == KeyAccess.None) return true;
        (string at, string end) = BoundsOf(keys);
        do
        {
            string? next = _permissions.FirstOrDefault(given => Has(user, given.Key.Role) && given.Value.HasFlag(access)
                && string.CompareOrdinal(given.Key.Start, at) <= 0 && string.CompareOrdinal(at, given.Key.End) < 0).Key.End;
            if (next is null) return false;
            at = next;
        }
        while (string.CompareOrdinal(at, end) < 0);
        return true;
    }

    private AccessStatus Change(AccessCommand command, long index)
    {
        (string user, string role) = (command.User, command.Role);
        (string start, string end) = BoundsOf(command.Keys);
        switch (command.Action)
        {
            case AccessAction.Enable when !Has(Root, Root):
                return CredentialIds.ContainsKey(Root) ? AccessStatus.RootRoleMissing : AccessStatus.RootUserMissing;
            case AccessAction.Enable or AccessAction.Disable:
                IsEnabled = command.Action == AccessAction.Enable;
                return AccessStatus.Ok;
            case AccessAction.AddUser:
                return CredentialIds.TryAdd(user, index) ? AccessStatus.Ok : AccessStatus.UserExists;
            case AccessAction.AddRole:
                return _roles.Add(role) ? AccessStatus.Ok : AccessStatus.RoleExists;
            case AccessAction.DeleteUser or AccessAction.DeleteRole or AccessAction.RevokeRole when IsEnabled && user is Root or "" && role is Root or "":
                return AccessStatus.RootRequired;
            case var _ when user.Length > 0 && !CredentialIds.ContainsKey(user):
                return AccessStatus.UserNotFound;
            case AccessAction.DeleteUser:
                CredentialIds.Remove(user);
                _granted.RemoveWhere(grant => grant.User == user);
                return AccessStatus.Ok;
            case AccessAction.ChangePassword:
                CredentialIds[user] = index;
                return AccessStatus.Ok;
            case AccessAction.RevokeRole:
                return _granted.Remove((user, role)) ? AccessStatus.Ok : AccessStatus.RoleNotGranted;
            case AccessAction.GrantRole when role == Root || _roles.Contains(role):
                _granted.Add((user, role));
                return AccessStatus.Ok;
            case AccessAction.DeleteRole when _roles.Remove(role):
                _granted.RemoveWhere(grant => grant.Role == role);
                foreach ((string, string, string, bool) key in _permissions.Keys.Where(key => key.Role == role).ToArray()) _permissions.Remove(key);
                foreach ((string, string, string) key in _services.Keys.Where(key => key.Role == role).ToArray()) _services.Remove(key);
                return AccessStatus.Ok;
            case AccessAction.GrantPermission when _roles.Contains(role):
                _permissions[(role, start, end, command.Keys.IsSingleKey)] = command.Access;
                return AccessStatus.Ok;
            case AccessAction.RevokePermission when _roles.Contains(role):
                return _permissions.Remove((role, start, end, command.Keys.IsSingleKey)) ? AccessStatus.Ok : AccessStatus.PermissionNotGranted;
            case AccessAction.GrantServicePermission when _roles.Contains(role):
                _services[(role, command.Service!.Service, command.Service.Message.ToUpperInvariant())] = command.Service.Access;
                return AccessStatus.Ok;
            case AccessAction.RevokeServicePermission when _roles.Contains(role):
                return _services.Remove((role, command.Service!.Service, command.Service.Message.ToUpperInvariant()))
                    ? AccessStatus.Ok
                    : AccessStatus.PermissionNotGranted;
            default:
                return AccessStatus.RoleNotFound;
        }
    }
}
