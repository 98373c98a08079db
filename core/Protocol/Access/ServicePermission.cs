using System.Diagnostics.CodeAnalysis;
using System.Text;
using DEngine.Protocol.Access;
using DEngine.Protocol.Services;

namespace DEngine;

/// <summary>
/// Specifies the operations that a permission allows on a service. The service must also open each command, query or event to other processes, by calling
/// <c>Expose</c>.
/// </summary>
/// <remarks>The numeric values are stored in the log, and must never change.</remarks>
[Flags]
public enum ServiceAccess
{
    /// <summary>No access. This value cannot be granted.</summary>
    None = 0,

    /// <summary>Allows sending commands.</summary>
    Commands = 1,

    /// <summary>Allows running queries.</summary>
    Queries = 2,

    /// <summary>Allows reading events.</summary>
    Events = 4,

    /// <summary>
    /// Allows viewing a service's whole state, its timers and its recent commands, even commands that it has not opened to other processes with <c>Expose</c>.
    /// This permission cannot be limited to one command, query or event.
    /// </summary>
    Inspect = 8,

    /// <summary>Allows sending commands, running queries, reading events and viewing the service's state (<see cref="Inspect"/>).</summary>
    All = Commands | Queries | Events | Inspect,
}

/// <summary>A role's permission on a service, or on one of the service's commands, queries or events.</summary>
/// <param name="Service">The name under which the service is registered on the nodes. It is case-sensitive.</param>
/// <param name="Access">The operations that the permission allows.</param>
/// <param name="Message">The case-insensitive name of one command, query or event, or an empty string for all of them.</param>
[SuppressMessage("Naming", "CA1711", Justification = "Permission is the standard term in access control.")]
public sealed record ServicePermission(string Service, ServiceAccess Access, string Message = "")
{
    /// <summary>
    /// Orders permissions by service and then by message. A role has one permission for each service and message, so the access is not compared.
    /// </summary>
    internal static Comparer<ServicePermission> Order { get; } = Comparer<ServicePermission>.Create(static (left, right) =>
        string.CompareOrdinal(left.Service, right.Service) is not 0 and var byService
            ? byService
            : StringComparer.OrdinalIgnoreCase.Compare(left.Message, right.Message));

    /// <summary>The reason why the service name or message name is invalid, or null if both are valid.</summary>
    internal string? NameValidationError => NamePrefix.IsValid(Service) && (Message.Length == 0 || NamePrefix.IsValid(Message)) ? null
        : $"A service or message name must be 1 to {NamePrefix.NameLengthMax} letters, digits, '_', '-' and '.'.";

    /// <summary>The reason why the permission cannot be granted, or null if it can.</summary>
    internal string? ValidationError => NameValidationError
        ?? (Access is <= ServiceAccess.None or > ServiceAccess.All
            ? "A service permission must be one or more of commands, queries, events and inspect."
            : null)
        ?? (Message.Length > 0 && Access.HasFlag(ServiceAccess.Inspect)
            ? "The inspect and all permissions cannot be limited to one message, because inspecting a service reveals its whole state. "
                + "Grant commands, queries or events on the message instead."
            : null);

    /// <summary>Returns the permission that a remote call needs. Only the header of the call is read, so its JSON is not copied.</summary>
    /// <param name="command">The command, without its session envelope and caller mark.</param>
    /// <returns>The permission, or null if the command is not a remote call with valid service and message names.</returns>
    internal static ServicePermission? NeededBy(ReadOnlySpan<byte> command)
    {
        if (CallerMark.IsIn(command) || !ServiceCommand.TryFind(command, out ReadOnlySpan<byte> named)) return null;
        if (NamePrefix.After(named) is not [(byte)ServiceCommandKind.RemoteCall, > 0 and <= NamePrefix.NameLengthMax and var length, .. var rest]
            || rest.Length < length)
            return null;
        var needed = new ServicePermission(NamePrefix.NameIn(named), ServiceAccess.Commands, Encoding.ASCII.GetString(rest[..length]));
        return needed.NameValidationError is null ? needed : null;
    }
}
