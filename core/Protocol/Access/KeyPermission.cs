using System.Diagnostics.CodeAnalysis;

namespace DEngine;

/// <summary>Specifies the operations that a permission allows on keys.</summary>
/// <remarks>The numeric values are stored in the log, and must never change.</remarks>
[Flags]
public enum KeyAccess
{
    /// <summary>No access. This value cannot be granted.</summary>
    None = 0,

    /// <summary>Allows getting, scanning, comparing and watching keys.</summary>
    Read = 1,

    /// <summary>Allows putting and deleting keys.</summary>
    Write = 2,

    /// <summary>Allows both reading and writing keys.</summary>
    ReadWrite = Read | Write,
}

/// <summary>A role's permission on a key or a range of keys.</summary>
/// <param name="Keys">The key or range that the permission covers.</param>
/// <param name="Access">The operations that the permission allows.</param>
[SuppressMessage("Naming", "CA1711", Justification = "Permission is the standard term in access control.")]
public sealed record KeyPermission(KeyRange Keys, KeyAccess Access);

/// <summary>A role and its permissions. The <c>root</c> role has full access, regardless of the permissions that it lists.</summary>
/// <param name="Name">The name of the role.</param>
/// <param name="Permissions">The role's permissions on keys, in ascending key order.</param>
public sealed record StoreRole(string Name, IReadOnlyList<KeyPermission> Permissions)
{
    /// <summary>Gets the role's permissions on services, sorted by service and then by message. A permission on keys grants no access to a service.</summary>
    public IReadOnlyList<ServicePermission> ServicePermissions { get; init; } = [];
}

/// <summary>A user and the roles that are granted to the user.</summary>
/// <param name="Name">The user name. A client certificate with this common name (CN) authenticates as the user.</param>
/// <param name="Roles">The names of the user's roles, in ascending order. The user has the permissions of all of them.</param>
/// <param name="HasPassword">Whether the user has a password. If false, the user can authenticate only with a client certificate.</param>
public sealed record StoreUser(string Name, IReadOnlyList<string> Roles, bool HasPassword);

/// <summary>The authentication status of a cluster.</summary>
/// <param name="IsEnabled">Whether authentication is enabled. If false, every caller has full access.</param>
/// <param name="Revision">The log index of the last change to users, roles or the authentication status, or 0 if there has been none.</param>
public sealed record StoreAuthStatus(bool IsEnabled, long Revision);
