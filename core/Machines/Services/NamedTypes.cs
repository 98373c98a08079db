namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// Finds what a service or a database has registered for a message. An incoming message is looked up by its message name, and never by the name of a .NET type.
/// Only the constructor of the state machine adds entries, so any thread may read them.
/// </summary>
/// <param name="names">Decides which names are the same.</param>
internal sealed class NamedTypes<TEntry>(StringComparer names)
    where TEntry : class
{
    private readonly Dictionary<string, (Type Type, TEntry Entry)> _byName = new(names);
    private readonly Dictionary<Type, TEntry> _byType = [];

    /// <summary>All entries, in no particular order.</summary>
    public IEnumerable<(Type Type, TEntry Entry)> Entries => _byName.Values;

    /// <inheritdoc cref="CheckIsNew"/>
    public void Add(string name, Type type, TEntry entry)
    {
        CheckIsNew(name, type);
        AddVariant(name, type, entry);
    }

    /// <summary>Adds one of several names that share a type. A lookup by that type returns the last of them.</summary>
    public void AddVariant(string name, Type type, TEntry entry) => _byName.Add(name, (type, _byType[type] = entry));

    /// <exception cref="InvalidOperationException">The name or the type has already been added.</exception>
    public void CheckIsNew(string name, Type type)
    {
        if (_byType.ContainsKey(type)) throw new InvalidOperationException($"The message {name} is added twice.");
        if (_byName.TryGetValue(name, out (Type Type, TEntry) taken))
            throw new InvalidOperationException($"{taken.Type} and {type} both have the name \"{name}\". Put [MessageName(\"Other\")] on the newer one.");
    }

    public TEntry? Find(string name) => _byName.GetValueOrDefault(name).Entry;

    public TEntry? Find(Type type) => _byType.GetValueOrDefault(type);
}
