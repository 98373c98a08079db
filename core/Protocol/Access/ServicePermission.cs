using System.Diagnostics.CodeAnalysis;
using System.Text;
using DEngine.Protocol.Access;
using DEngine.Protocol.Services;

namespace DEngine;

/// <summary>What may be done with a service, as far as the service exposes it. In the log: never renumber.</summary>
[Flags]
public enum ServiceAccess
{
    /// <summary>Nothing; it cannot be granted.</summary>
    None = 0,

    /// <summary>Send commands.</summary>
    Commands = 1,

    /// <summary>Ask queries.</summary>
    Queries = 2,

    /// <summary>Read events.</summary>
    Events = 4,

    /// <summary>See the whole state, the timers and the recent commands, exposed or not. It cannot be limited to one message.</summary>
    Inspect = 8,

    /// <summary>All four.</summary>
    All = Commands | Queries | Events | Inspect,
}

/// <summary>What a role may do with a service, or with one of its messages.</summary>
/// <param name="Service">The name under which the nodes register the service. Its case matters.</param>
/// <param name="Access">The kinds of use that are allowed.</param>
/// <param name="Message">The name of one command, query or event, whose case does not matter. Empty: all of them.</param>
[SuppressMessage("Naming", "CA1711", Justification = "It is the field's word.")]
public sealed record ServicePermission(string Service, ServiceAccess Access, string Message = "")
{
    /// <summary>A role has one permission for each service and message, so the access does not count here.</summary>
    internal static Comparer<ServicePermission> Order { get; } = Comparer<ServicePermission>.Create(static (left, right) =>
        string.CompareOrdinal(left.Service, right.Service) is not 0 and var byService ? byService : StringComparer.OrdinalIgnoreCase.Compare(left.Message, right.Message));

    /// <summary>Why no service or no message can have these names; null: they are valid.</summary>
    internal string? MistakeOfNames => NamePrefix.IsValid(Service) && (Message.Length == 0 || NamePrefix.IsValid(Message)) ? null
        : $"The name of a service, and of a message, is 1 to {NamePrefix.NameLengthMax} letters, digits, '_', '-' and '.'.";

    /// <summary>Why it cannot be granted; null: it can.</summary>
    internal string? Mistake => MistakeOfNames
        ?? (Access is <= ServiceAccess.None or > ServiceAccess.All ? "A permission on a service is one or more of commands, queries, events and inspect." : null)
        ?? (Message.Length > 0 && Access.HasFlag(ServiceAccess.Inspect)
            ? "To inspect a service shows all of it, so neither inspect nor all can be limited to one message. Grant commands, queries or events on the message."
            : null);

    /// <summary>What a remote call needs. Only the head of the call is read, so its JSON is not copied.</summary>
    /// <param name="command">Without its session and its caller's mark.</param>
    /// <returns>Null: it is no remote call with a valid name of a message.</returns>
    internal static ServicePermission? NeededBy(ReadOnlySpan<byte> command)
    {
        if (CallerMark.IsIn(command) || !ServiceCommand.TryFind(command, out ReadOnlySpan<byte> named)) return null;
        if (NamePrefix.After(named) is not [(byte)ServiceCommandKind.RemoteCall, > 0 and <= NamePrefix.NameLengthMax and var length, .. var rest] || rest.Length < length)
            return null;
        var needed = new ServicePermission(NamePrefix.NameIn(named), ServiceAccess.Commands, Encoding.ASCII.GetString(rest[..length]));
        return needed.MistakeOfNames is null ? needed : null;
    }
}
