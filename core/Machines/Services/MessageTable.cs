using System.Collections.Immutable;
using System.Reflection.Metadata;

namespace DEngine.Core.StateMachine.Services;

/// <summary>The message types of a service.</summary>
internal sealed class MessageTable
{
    private readonly NamedTypes<MessageType> _types = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>All message types, in the order in which they were added.</summary>
    public ImmutableArray<MessageType> All { get; private set; } = [];

    /// <inheritdoc cref="CheckIsNew"/>
    public TType Add<TType>(TType added)
        where TType : MessageType
    {
        _types.Add(added.Name, added.Format.Type, added);
        All = All.Add(added);
        return added;
    }

    /// <inheritdoc cref="NamedTypes{TEntry}.CheckIsNew"/>
    public void CheckIsNew(MessageType type) => _types.CheckIsNew(type.Name, type.Format.Type);

    /// <summary>Returns the message type with a name, ignoring case, or null if there is none.</summary>
    public MessageType? Find(string name) => _types.Find(name);

    public bool IsAnyExposed => All.Any(static type => type.IsExposed);

    public MessageType? Find(Type type) => _types.Find(type);

    /// <summary>
    /// Returns the error message for a name that a caller may not use. A message that is not exposed appears to a remote caller not to exist.
    /// </summary>
    public string DescribeUnknown(string name, bool isRemote)
    {
        IEnumerable<string> known = All.Where(type => type.Role is MessageRole.Command or MessageRole.Query && (type.IsExposed || !isRemote))
            .Select(type => type.Name);
        return $"The service {(isRemote ? "exposes" : "has")} no such message: \"{name}\". It {(isRemote ? "exposes" : "has")}: [{string.Join(", ", known)}]. "
            + (isRemote ? "To expose a message, call .Expose() on the result of its AddCommand or AddQuery."
                : "Add it with AddCommand or AddQuery in the service's constructor.")
            + (MetadataUpdater.IsSupported ? " Then restart the application, because hot reload does not run the constructor again." : "");
    }
}
