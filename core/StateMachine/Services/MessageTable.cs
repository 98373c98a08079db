using System.Collections.Immutable;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// The types of message that a state machine has. A message from outside is found here by its name, and never by the name of a .NET type. The loop may add an
/// event at its first use while other threads read.
/// </summary>
internal sealed class MessageTable
{
    private volatile Tables _tables = new([], new(StringComparer.OrdinalIgnoreCase), []);

    /// <summary>In the order in which they were added.</summary>
    public ImmutableArray<MessageType> All => _tables.All;

    /// <exception cref="InvalidOperationException">The name or the type is there already.</exception>
    public TType Add<TType>(TType added)
        where TType : MessageType
    {
        Tables old = _tables;
        if ((Find(added.Name) ?? Find(added.Format.Type)) is { } taken)
        {
            throw new InvalidOperationException(taken.Format.Type == added.Format.Type ? $"The message {added.Name} is added twice."
                : $"{taken.Format.Type} and {added.Format.Type} both have the name \"{added.Name}\". Put [MessageName(\"Other\")] on the newer one.");
        }

        _tables = new Tables(
            old.All.Add(added), new(old.ByName, old.ByName.Comparer) { [added.Name] = added }, new(old.ByType) { [added.Format.Type] = added });
        return added;
    }

    /// <summary>The case of the name does not matter. Null: there is none.</summary>
    public MessageType? Find(string name) => _tables.ByName.GetValueOrDefault(name);

    public MessageType? Find(Type type) => _tables.ByType.GetValueOrDefault(type);

    /// <summary>What a caller is told about a name that it may not use. To a remote caller, a message that is not exposed does not exist.</summary>
    public string DescribeUnknown(string name, bool isRemote)
    {
        IEnumerable<string> known = All.Where(type => type.Role is MessageRole.Command or MessageRole.Query && (type.IsExposed || !isRemote)).Select(type => type.Name);
        return $"The service {(isRemote ? "exposes" : "has")} no such message: \"{name}\". It {(isRemote ? "exposes" : "has")}: [{string.Join(", ", known)}]. "
            + (isRemote ? "A message is exposed by .Expose() after its AddCommand or AddQuery." : "Add it with AddCommand or AddQuery in the service's constructor.");
    }

    private sealed record Tables(ImmutableArray<MessageType> All, Dictionary<string, MessageType> ByName, Dictionary<Type, MessageType> ByType);
}
