using System.Collections.Concurrent;
using System.Reflection.Metadata;
using System.Text.Json.Serialization.Metadata;

namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// Tracks whether hot reload has changed the types of one state machine's state and messages. Their JSON contracts, the hash of their members and
/// their defaults are fixed at startup and announced to the cluster, so a member that is added later would be dropped from commands and snapshots.
/// Thread-safe.
/// </summary>
internal sealed class StoredTypes
{
    private readonly ConcurrentDictionary<Type, bool> _isChanged = new();
    private volatile Type? _firstChanged;

    /// <summary>Is called after each hot reload with the updated types, or with null if those are unknown. The host sets it before the node starts.</summary>
    public Action<Type[]?>? OnUpdated { get; set; }

    /// <summary>A clause that says why the state machine cannot run until a restart, or null if no type has changed.</summary>
    public string? Problem => _firstChanged is { } type ? Describe(type) : null;

    /// <summary>Tracks a type and every type inside it.</summary>
    public void Add(JsonTypeInfo root)
    {
        if (!MetadataUpdater.IsSupported) return;
        HotReload.Subscribe(this);
        foreach (Type type in TypesIn(root))
        {
            if (_isChanged.TryAdd(type, false) && HotReload.HasChanged(type)) OnChanged(type);
        }
    }

    public void OnHotReload(Type[]? updatedTypes)
    {
        foreach (Type type in _isChanged.Keys.Where(HotReload.HasChanged)) OnChanged(type);
        OnUpdated?.Invoke(updatedTypes);
    }

    public void OnChanged(Type type)
    {
        _isChanged[type] = true;
        _firstChanged ??= type;
    }

    /// <exception cref="NotSupportedException">The contract is outdated, so a message that is written with it may lack members.</exception>
    public void ThrowIfChanged(JsonTypeInfo root)
    {
        if (_firstChanged is null) return;
        foreach (Type type in TypesIn(root))
        {
            if (_isChanged.TryGetValue(type, out bool isChanged) && isChanged) throw new NotSupportedException($"{Describe(type)}.");
        }
    }

    private static IEnumerable<Type> TypesIn(JsonTypeInfo root) =>
        JsonOptions.PartsOf(root).SelectMany(static part => (Type?[])[part.Type, part.KeyType]).OfType<Type>();

    private static string Describe(Type type) =>
        $"hot reload has changed the members of {TypeFacts.NameOf(type)}, and the changed type cannot be used until you restart the application";
}
