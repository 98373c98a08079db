using System.Diagnostics.CodeAnalysis;

namespace DEngine;

/// <summary>What may be done with keys. In the log: never renumber.</summary>
[Flags]
public enum KeyAccess
{
    /// <summary>Nothing; it cannot be granted.</summary>
    None = 0,

    /// <summary>Get, scan, compare and watch.</summary>
    Read = 1,

    /// <summary>Put and delete.</summary>
    Write = 2,

    /// <summary>Both.</summary>
    ReadWrite = Read | Write,
}

/// <summary>What a role may do with a key or a range of keys.</summary>
[SuppressMessage("Naming", "CA1711", Justification = "It is the field's word.")]
public sealed record KeyPermission(KeyRange Keys, KeyAccess Access);

/// <summary>A role and its permissions, in ascending order of key. The role <c>root</c> may do everything, whatever it lists.</summary>
public sealed record StoreRole(string Name, IReadOnlyList<KeyPermission> Permissions)
{
    /// <summary>What it may do with services, in ascending order of service and message. A permission on keys grants nothing of a service.</summary>
    public IReadOnlyList<ServicePermission> ServicePermissions { get; init; } = [];
}

/// <summary>A user and its roles, in ascending order.</summary>
/// <param name="Name">Also the common name of the certificate that logs it in.</param>
/// <param name="Roles">It may do what any of them may.</param>
/// <param name="HasPassword">False: only a certificate logs it in.</param>
public sealed record StoreUser(string Name, IReadOnlyList<string> Roles, bool HasPassword);

/// <summary>Whether callers have to log in.</summary>
/// <param name="IsEnabled">False: every caller may do everything.</param>
/// <param name="Revision">Log index of the last change of users, roles or this switch; 0 before the first.</param>
public sealed record StoreAuthStatus(bool IsEnabled, long Revision);
