using System.Buffers;
using DEngine.Protocol.Access;
using DEngine.Protocol.KeyValue;

namespace DEngine.Core.StateMachine.Access;

/// <summary>Users, roles and whether logins are required, as of one entry. Immutable, so any thread and any snapshot may keep it.</summary>
internal sealed partial class AccessState
{
    private readonly Account[] _users;
    private readonly StoreRole[] _roles;
    private readonly Dictionary<string, int> _userByName = new(StringComparer.Ordinal);
    private readonly Dictionary<long, int> _userByLogin = [];
    private readonly Dictionary<string, StoreRole> _roleByName = new(StringComparer.Ordinal);

    /// <summary>Of each user, from its first request on. Threads that race make equal ones.</summary>
    private readonly Rights?[] _rights;

    private AccessState(long revision, long enabledAt, IEnumerable<Account> users, IEnumerable<StoreRole> roles)
    {
        (Revision, EnabledAt) = (revision, enabledAt);
        _users = [.. users.OrderBy(static user => user.Name, StringComparer.Ordinal)];
        _roles = [.. roles.OrderBy(static role => role.Name, StringComparer.Ordinal)];
        _rights = new Rights?[_users.Length];
        for (int i = 0; i < _users.Length; i++) _userByName[_users[i].Name] = _userByLogin[_users[i].Login] = i;
        foreach (StoreRole role in _roles) _roleByName[role.Name] = role;
        if (revision == 0) return;
        Bytes = Encode();
        var hash = default(StateHash);
        hash.Add(Bytes.Span);
        Digest = hash.Value();
    }

    public static AccessState Blank { get; } = new(0, 0, [], []);

    /// <summary>Index of the last change; 0: there was none.</summary>
    public long Revision { get; }

    /// <summary>Index of the entry that turned authentication on; 0: it is off.</summary>
    public long EnabledAt { get; }

    public bool IsEnabled => EnabledAt > 0;

    /// <summary>As a snapshot has it; empty before the first change.</summary>
    public ReadOnlyMemory<byte> Bytes { get; }

    /// <summary>0 before the first change.</summary>
    public ulong Digest { get; }

    public static AccessState Read(FieldReader fields) => new(
        fields.Number(min: 1), fields.Number(min: 0),
        fields.List(int.MaxValue, static fields => new Account(fields.Name(), fields.Number(min: 1), PasswordHash.Read(fields), fields.Names())), fields.Roles());

    public Account? FindUser(string name) => _userByName.TryGetValue(name, out int at) ? _users[at] : null;

    /// <summary>Null: the user is gone, or has another password.</summary>
    public Account? FindLogin(long login) => _userByLogin.TryGetValue(login, out int at) ? _users[at] : null;

    /// <summary>Null: the caller has no valid login, and needs one.</summary>
    public Rights? RightsOf(CallerMark caller)
    {
        if (!IsEnabled || caller.Kind == CallerKind.Trusted) return Rights.Root;
        if (caller.Kind == CallerKind.Anonymous || !_userByLogin.TryGetValue(caller.Login, out int at)) return null;
        return _rights[at] ??= new Rights(_users[at].Has(AccessFields.Root), [.. RolesOf(_users[at]).SelectMany(static role => role.Permissions)]);
    }

    public AccessView ViewOf(CallerMark caller)
    {
        var status = new StoreAuthStatus(IsEnabled, Revision);
        if (RightsOf(caller) is not { } rights) return new(status, [], []) { Whole = AccessVerdict.Unauthenticated };
        if (rights.IsRoot) return new(status, Array.ConvertAll(_users, static user => user.Describe()), Array.ConvertAll(_roles, Copy)) { Whole = AccessVerdict.Allowed };
        Account own = FindLogin(caller.Login)!;
        return new(status, [own.Describe()], [.. RolesOf(own).Select(Copy)]) { Whole = AccessVerdict.Denied };

        static StoreRole Copy(StoreRole role) => role with { Permissions = [.. role.Permissions] };
    }

    private IEnumerable<StoreRole> RolesOf(Account user) => user.Roles.Select(name => _roleByName.GetValueOrDefault(name)).OfType<StoreRole>();

    private byte[] Encode()
    {
        var bytes = new ArrayBufferWriter<byte>();
        FieldWriter fields = new FieldWriter(bytes).Number(Revision).Number(EnabledAt).Number(_users.Length);
        foreach (Account user in _users)
        {
            PasswordHash.Write(fields.Name(user.Name).Number(user.Login), user.Password);
            fields.Names(user.Roles);
        }

        fields.Roles(_roles);
        return bytes.WrittenSpan.ToArray();
    }
}
