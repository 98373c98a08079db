using System.Buffers;
using DEngine.Protocol.Access;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Access;

/// <summary>The users and roles, and whether authentication is required, as of one entry. Immutable, so any thread or snapshot may keep it.</summary>
internal sealed class AccessState
{
    private readonly AccessTables _tables;
    private readonly ulong _digestOfParts;

    /// <summary>The encoded form, which is created on first use. Threads that race create equal values.</summary>
    private Encoded? _encoded;

    private AccessState(long revision, long enabledAt, AccessTables tables)
    {
        Invariant.Holds(enabledAt <= revision, "authentication was enabled at or before the current revision", enabledAt, revision);
        Invariant.Holds(enabledAt == 0 || AccessRules.ValidateEnable(tables) == AccessStatus.Ok,
            "root has its role while authentication is on", enabledAt, revision);
        (Revision, EnabledAt, _tables) = (revision, enabledAt, tables);
        if (revision == 0)
        {
            _encoded = new Encoded([], 0);
            return;
        }

        var hash = default(StateHash);
        hash.Add((ulong)revision);
        hash.Add((ulong)enabledAt);
        hash.Add(tables.Digest);
        _digestOfParts = hash.Value();
    }

    public static AccessState Blank { get; } = new(0, 0, AccessTables.Empty);

    /// <summary>The index of the last change, or 0 if there was none.</summary>
    public long Revision { get; }

    /// <summary>The index of the entry that turned authentication on, or 0 if it is off.</summary>
    public long EnabledAt { get; }

    public bool IsEnabled => EnabledAt > 0;

    /// <summary>
    /// The keys that the tokens of these users are signed with. They are not replicated state: a node attaches its keys before it lets callers be checked
    /// against this state (<see cref="AccessControl.WithTokenKeys"/>).
    /// </summary>
    public TokenKeys? TokenKeys { get; set; }

    /// <summary>The state as it is encoded in a snapshot, which is empty before the first change. The first call encodes all users and roles.</summary>
    public ReadOnlyMemory<byte> Bytes => (_encoded ??= Encode()).Bytes;

    /// <summary>The digest of <see cref="Bytes"/>, or 0 before the first change.</summary>
    public ulong Digest => (_encoded ??= Encode()).Digest;

    private long ByteCount => FieldWriter.BytesOf(Revision) + FieldWriter.BytesOf(EnabledAt) + FieldWriter.BytesOf(_tables.Users.Count)
        + FieldWriter.BytesOf(_tables.Roles.Count) + _tables.ItemBytes;

    /// <summary>Decodes a state. If the bytes are not a valid state, the reader is marked invalid.</summary>
    public static AccessState Read(FieldReader fields)
    {
        long revision = fields.Number(min: 1);
        long enabledAt = fields.Number(0, revision);
        Account[] users = fields.List(int.MaxValue, Account.Read);
        AccessTables tables = fields.Roles().Aggregate(AccessTables.Empty, static (tables, role) => tables.With(role));
        foreach (Account user in users)
        {
            fields.Require(user.LoginId <= revision && tables.FindUserByLoginId(user.LoginId) is null && Array.TrueForAll(user.Roles, tables.MayGrant));
            if (fields.IsValid) tables = tables.With(user);
        }

        fields.Require(enabledAt == 0 || AccessRules.ValidateEnable(tables) == AccessStatus.Ok);
        return fields.IsValid ? new(revision, enabledAt, tables) : Blank;
    }

    /// <summary>
    /// Returns this state's contribution to the digest that replicas compare after each entry. Below feature level 0.3, replicas may run release 0.2.0, which
    /// hashes all users and roles on every change.
    /// </summary>
    public ulong DigestAt(FeatureLevel level) => EntryRules.Of(level).HashesAccessInParts ? _digestOfParts : Digest;

    /// <summary>Returns the state after a command, or this state if the command is rejected.</summary>
    public AccessState After(AccessCommand command, long index, out AccessStatus status)
    {
        status = AccessRules.Validate(command, _tables, IsEnabled);
        if (status != AccessStatus.Ok) return this;
        Invariant.Holds(index >= Revision, "users and roles change in the order of the log", index, Revision);
        AccessState next = command.Action switch
        {
            AccessAction.Enable => IsEnabled ? this : new(index, enabledAt: index, _tables),
            AccessAction.Disable => IsEnabled ? new(index, enabledAt: 0, _tables) : this,
            _ => new(index, EnabledAt, AccessRules.Apply(command, _tables, index)),
        };
        bool adds = command.Action is AccessAction.AddUser or AccessAction.AddRole or AccessAction.GrantRole or AccessAction.GrantPermission
            or AccessAction.GrantServicePermission;
        if (!adds || next.ByteCount <= AccessFields.StateBytesMax) return next;
        status = AccessStatus.Full;
        return this;
    }

    public Account? FindUser(string name) => _tables.FindUser(name);

    /// <summary>Returns the user with the given login ID, or null if that user has been deleted or has changed its password.</summary>
    public Account? FindUserByLoginId(long loginId) => _tables.FindUserByLoginId(loginId);

    /// <summary>Returns a caller's permissions, or null if authentication is required and the caller has no valid credentials.</summary>
    public UserPermissions? PermissionsOf(CallerMark caller) =>
        !IsEnabled || caller.Kind == CallerKind.Trusted ? UserPermissions.Root
            : caller.Kind == CallerKind.Anonymous ? null : _tables.PermissionsOf(caller.LoginId);

    /// <param name="caller">The caller that requests the view.</param>
    /// <param name="query">The query that limits root's view to the users and roles that it asks about, or null to include all of them.</param>
    public AccessView ViewOf(CallerMark caller, StoreQuery.Users? query = null)
    {
        if (PermissionsOf(caller) is not { } permissions) return View([], [], AccessCheckResult.Unauthenticated);
        if (!permissions.IsRoot && FindUserByLoginId(caller.LoginId) is { } own) return View([own], _tables.RolesOf(own), AccessCheckResult.Denied);
        return query?.Question switch
        {
            AccessQueryKind.AuthStatus => View([], [], AccessCheckResult.Allowed),
            AccessQueryKind.GetUser => View(FindUser(query.Name) is { } user ? [user] : [], [], AccessCheckResult.Allowed),
            AccessQueryKind.GetRole => View([], _tables.FindRole(query.Name) is { } role ? [role] : [], AccessCheckResult.Allowed),
            _ => View(_tables.Users.Values, _tables.Roles.Values, AccessCheckResult.Allowed),
        };
    }

    private AccessView View(IEnumerable<Account> users, IEnumerable<StoreRole> roles, AccessCheckResult fullAccess) => new(
        new StoreAuthStatus(IsEnabled, Revision),
        [.. users.Select(static user => user.Describe())],
        [.. roles.Select(static role => role with { Permissions = [.. role.Permissions], ServicePermissions = [.. role.ServicePermissions] })])
    {
        FullAccess = fullAccess,
    };

    private Encoded Encode()
    {
        var bytes = new ArrayBufferWriter<byte>();
        FieldWriter fields = new FieldWriter(bytes).Number(Revision).Number(EnabledAt).Number(_tables.Users.Count);
        foreach (Account user in _tables.Users.Values) user.Write(fields);
        fields.Roles([.. _tables.Roles.Values]);
        Invariant.Holds(bytes.WrittenCount == ByteCount, "users and roles encode to their counted size", bytes.WrittenCount, ByteCount);
        var hash = default(StateHash);
        hash.Add(bytes.WrittenSpan);
        return new Encoded(bytes.WrittenSpan.ToArray(), hash.Value());
    }

    private sealed record Encoded(byte[] Bytes, ulong Digest);
}
