using System.Collections.Immutable;
using System.Reflection.Metadata;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// The message types of a state machine. An incoming message is looked up here by its message name, and never by the name of a .NET type. Only the constructor
/// of a service adds to the table, so any thread may read it.
/// </summary>
internal sealed class MessageTable
{
    private readonly Dictionary<string, MessageType> _byName = new(StringComparer.OrdinalIgnoreCase);
    private readonly Dictionary<Type, MessageType> _byType = [];

    /// <summary>All message types, in the order in which they were added.</summary>
    public ImmutableArray<MessageType> All { get; private set; } = [];

    /// <inheritdoc cref="CheckIsNew"/>
    public TType Add<TType>(TType added)
        where TType : MessageType
    {
        CheckIsNew(added);
        All = All.Add(_byName[added.Name] = _byType[added.Format.Type] = added);
        return added;
    }

    /// <exception cref="InvalidOperationException">The name or the type has already been added.</exception>
    public void CheckIsNew(MessageType type)
    {
        if ((Find(type.Name) ?? Find(type.Format.Type)) is not { } taken) return;
        throw new InvalidOperationException(taken.Format.Type == type.Format.Type ? $"The message {type.Name} is added twice."
            : $"{taken.Format.Type} and {type.Format.Type} both have the name \"{type.Name}\". Put [MessageName(\"Other\")] on the newer one.");
    }

    /// <summary>Returns the message type with a name, ignoring case, or null if there is none.</summary>
    public MessageType? Find(string name) => _byName.GetValueOrDefault(name);

    public bool IsAnyExposed => All.Any(static type => type.IsExposed);

    public MessageType? Find(Type type) => _byType.GetValueOrDefault(type);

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
