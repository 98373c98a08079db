using System.Buffers;
using System.Collections.Immutable;
using DEngine.Protocol.Access;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Access;

/// <summary>
/// Holds users and roles in persistent trees, so that the cost of a change depends on the size of the affected user or role, and not on their number.
/// Immutable. Invariant: each user has a unique login ID, and each of a user's roles other than root exists.
/// </summary>
internal sealed record AccessTables
{
    private static readonly Comparer<(string Role, string User)> GrantOrder = Comparer<(string Role, string User)>.Create(static (left, right) =>
        string.CompareOrdinal(left.Role, right.Role) is not 0 and var byRole ? byRole : string.CompareOrdinal(left.User, right.User));

    private AccessTables()
    {
    }

    public static AccessTables Empty { get; } = new();

    public ImmutableSortedDictionary<string, Account> Users { get; private init; } = ImmutableSortedDictionary.Create<string, Account>(StringComparer.Ordinal);

    public ImmutableSortedDictionary<string, StoreRole> Roles { get; private init; } =
        ImmutableSortedDictionary.Create<string, StoreRole>(StringComparer.Ordinal);

    /// <summary>The encoded size of all users and roles, excluding the two counts.</summary>
    public long ItemBytes { get; private init; }

    /// <summary>The sum of the digests of all users and roles.</summary>
    public ulong Digest { get; private init; }

    private ImmutableDictionary<long, UserEntry> UsersByLoginId { get; init; } = ImmutableDictionary<long, UserEntry>.Empty;

    private ImmutableSortedSet<(string Role, string User)> Grants { get; init; } = ImmutableSortedSet.Create<(string Role, string User)>(GrantOrder);

    /// <summary>
    /// A token that is replaced on every change to a role. A log index cannot serve this purpose, because states are also built from entries that are never
    /// committed.
    /// </summary>
    private object RolesVersion { get; init; } = new();

    public Account? FindUser(string name) => Users.TryGetValue(name, out Account? user) ? user : null;

    public StoreRole? FindRole(string name) => Roles.TryGetValue(name, out StoreRole? role) ? role : null;

    public Account? FindUserByLoginId(long loginId) => UsersByLoginId.TryGetValue(loginId, out UserEntry? found) ? found.User : null;

    public bool MayGrant(string role) => role == AccessFields.Root || Roles.ContainsKey(role);

    public IEnumerable<StoreRole> RolesOf(Account user) => user.Roles.Select(FindRole).OfType<StoreRole>();

    /// <summary>
    /// Returns the permissions of the user with the given login ID, or null if there is no such user. The result is cached until the user or any role changes.
    /// Threads that race compute equal results.
    /// </summary>
    public UserPermissions? PermissionsOf(long loginId)
    {
        if (!UsersByLoginId.TryGetValue(loginId, out UserEntry? found)) return null;
        if (found.Known is { } known && known.RolesVersion == RolesVersion) return known.Permissions;
        var permissions = new UserPermissions(found.User.Has(AccessFields.Root), [.. RolesOf(found.User)]);
        found.Known = new CachedPermissions(permissions, RolesVersion);
        return permissions;
    }

    /// <summary>Adds a user, or replaces the user with the same name.</summary>
    public AccessTables With(Account user)
    {
        AccessTables others = FindUser(user.Name) is { } old ? Without(old) : this;
        Invariant.Holds(others.FindUserByLoginId(user.LoginId) is null, "a login ID belongs to only one user", user.LoginId, user.Name);
        Invariant.Holds(Array.TrueForAll(user.Roles, MayGrant), "a user has only roles that exist", user.Name, user.Roles.Length);
        (int bytes, ulong digest) = Measure(user);
        return others with
        {
            Users = others.Users.Add(user.Name, user),
            UsersByLoginId = others.UsersByLoginId.Add(user.LoginId, new UserEntry(user)),
            Grants = others.Grants.Union(GrantsOf(user)),
            ItemBytes = others.ItemBytes + bytes,
            Digest = others.Digest + digest,
        };
    }

    public AccessTables Without(Account user)
    {
        Invariant.Holds(ReferenceEquals(FindUserByLoginId(user.LoginId), user), "a removed user owns its login ID", user.LoginId, user.Name);
        (int bytes, ulong digest) = Measure(user);
        return this with
        {
            Users = Users.Remove(user.Name),
            UsersByLoginId = UsersByLoginId.Remove(user.LoginId),
            Grants = Grants.Except(GrantsOf(user)),
            ItemBytes = ItemBytes - bytes,
            Digest = Digest - digest,
        };
    }

    /// <summary>Adds a role, or replaces the role with the same name.</summary>
    public AccessTables With(StoreRole role)
    {
        (int oldBytes, ulong oldDigest) = FindRole(role.Name) is { } old ? Measure(old) : default;
        (int bytes, ulong digest) = Measure(role);
        return this with
        {
            Roles = Roles.SetItem(role.Name, role),
            RolesVersion = new(),
            ItemBytes = ItemBytes - oldBytes + bytes,
            Digest = Digest - oldDigest + digest,
        };
    }

    /// <summary>Removes a role, and revokes it from all its users.</summary>
    public AccessTables Without(StoreRole role)
    {
        AccessTables rest = this;

        // No user has an empty name, so the search finds the position of the role's first grant.
        for (int at = ~Grants.IndexOf((role.Name, "")); at < Grants.Count && Grants[at].Role == role.Name; at++)
            rest = rest.With(Users[Grants[at].User].Without(role.Name));
        (int bytes, ulong digest) = Measure(role);
        return rest with { Roles = Roles.Remove(role.Name), RolesVersion = new(), ItemBytes = rest.ItemBytes - bytes, Digest = rest.Digest - digest };
    }

    private static IEnumerable<(string, string)> GrantsOf(Account user) => user.Roles.Select(role => (role, user.Name));

    private static (int Bytes, ulong Digest) Measure(Account user) => Measure(kind: 0, user.Write);

    private static (int Bytes, ulong Digest) Measure(StoreRole role) => Measure(kind: 1, fields => fields.Role(role));

    private static (int Bytes, ulong Digest) Measure(ulong kind, Action<FieldWriter> write)
    {
        var bytes = new ArrayBufferWriter<byte>();
        write(new FieldWriter(bytes));
        var hash = default(StateHash);
        hash.Add(kind);
        hash.Add(bytes.WrittenSpan);
        return (bytes.WrittenCount, hash.Value());
    }

    private sealed record CachedPermissions(UserPermissions Permissions, object RolesVersion);

    private sealed class UserEntry(Account user)
    {
        public Account User => user;

        public CachedPermissions? Known { get; set; }
    }
}
