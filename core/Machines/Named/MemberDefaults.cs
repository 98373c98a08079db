using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Json;
using DEngine.Core.StateMachine.Services;

namespace DEngine.Core.StateMachine.Named;

/// <summary>
/// The default values of the members that an application stores. A member that has its default value is omitted from the JSON, so the default is part of the
/// stored data. A member is identified by its path in the JSON, such as <c>state.Items[].Price</c>, so that its type can be renamed.
/// </summary>
internal sealed class MemberDefaults
{
    /// <summary>
    /// The maximum number of paths that are followed to one type. A recursive type has infinitely many, but the shortest few are enough, because all paths lead
    /// to the same defaults.
    /// </summary>
    private const int PathsOfTypeMax = 4;

    /// <summary>The bit in an item of <see cref="StateMembers"/> that marks an optional member.</summary>
    private const uint OptionalBit = 1;

    /// <summary>The default of each member, by path. The value is null if the member has no default.</summary>
    private readonly SortedDictionary<string, string?> _members = new(StringComparer.Ordinal);

    /// <summary>The members of the state. A member precedes those inside it.</summary>
    private readonly List<(string Path, Type Owner, string Name)> _inState = [];

    /// <param name="state">The contract with which the state is stored.</param>
    /// <param name="service">The service that defines the commands, timers and events.</param>
    public MemberDefaults(JsonTypeInfo state, ServiceCore service)
    {
        // One of the application's converters may name the values of an enum according to the culture.
        using var culture = new InvariantCultureScope(isWanted: true);
        Add("state", state, isState: true);
        if (service.Unnamed is { } command) Add("command", command.Format.Contract);
        foreach (MessageType message in service.Messages.All.Where(message => message.Role != MessageRole.Query)) Add(message.Name, message.Format.Contract);
        foreach (CallType call in service.Messages.All.OfType<CallType>()) Add(CallType.ResponseNameOf(call.Name), call.ReplyFormat!.Contract);
        Declared = FindDeclared();
        StateMembers = [0, .. _inState.Select(member => IdOf(member.Path))];
    }

    /// <param name="commands">The commands of a database, whose state is not JSON.</param>
    public MemberDefaults(IEnumerable<(string Name, JsonTypeInfo Contract)> commands)
    {
        using var culture = new InvariantCultureScope(isWanted: true);
        foreach ((string name, JsonTypeInfo contract) in commands) Add(name, contract);
        (Declared, StateMembers) = (FindDeclared(), []);
    }

    /// <summary>The text of each default value, by the path of its member.</summary>
    public ImmutableSortedDictionary<string, string> Declared { get; }

    /// <summary>
    /// Identifies the members of the state, in the order in which they are written. Each item is a hash of a member's path, whose lowest bit is set if the
    /// member is optional. The first item is 0 and stands for the state itself, so the list is never empty.
    /// </summary>
    public IReadOnlyList<uint> StateMembers { get; }

    /// <summary>Returns how to write the state with the <see cref="StateMembers"/> of another release, or null if those are the same as this one's.</summary>
    public StateLayout? LayoutOf(List<uint> compared)
    {
        if (compared.SequenceEqual(StateMembers)) return null;
        Dictionary<(Type Owner, string Name), StateLayout.Place?> places = [];
        foreach ((string path, Type owner, string name) in _inState)
        {
            uint id = IdOf(path);
            int order = compared.FindIndex(other => (other | OptionalBit) == (id | OptionalBit));
            places[(owner, name)] = places.GetValueOrDefault((owner, name)) ?? (order < 0 ? null : new(order, WritesDefault: id > compared[order]));
        }

        return new StateLayout(places);
    }

    /// <summary>
    /// Returns a clause that describes a member whose default in this application is missing or differs from the cluster's, or null if all defaults agree. If
    /// there are several such members, the one with the shortest path is described.
    /// </summary>
    public string? DifferenceFrom(ImmutableSortedDictionary<string, string> cluster)
    {
        foreach ((string path, string stored) in cluster.OrderBy(member => member.Key.Length))
        {
            if (_members.TryGetValue(path, out string? own) && own != stored)
                return $"{path} has {(own is null ? "no default" : $"the default {own}")} in this program, and was stored with the default {stored}";
        }

        return null;
    }

    /// <summary>
    /// Returns the state's members that have a default in this release, and had none in an earlier one. Members that are nested inside them are omitted.
    /// </summary>
    /// <param name="hadDefault">Returns whether the earlier release declared a default for a path.</param>
    public HashSet<(Type Owner, string Name)> NewInState(Predicate<string> hadDefault)
    {
        HashSet<(Type Owner, string Name)> added = [];
        List<string> addedPaths = [];
        foreach ((string path, Type owner, string name) in _inState)
        {
            if (_members[path] is null || hadDefault(path) || addedPaths.Exists(outer => IsInside(path, outer))) continue;
            added.Add((owner, name));
            addedPaths.Add(path);
        }

        return added;

        static bool IsInside(string path, string outer) =>
            path.StartsWith(outer, StringComparison.Ordinal) && path.AsSpan(outer.Length) is ['.' or '[' or '(', ..];
    }

    /// <summary>
    /// Returns the text of a property's default value, or null if it has none. The text is the same in every culture, and the same with reflection as with a
    /// source-generated context.
    /// </summary>
    [UnconditionalSuppressMessage("Trimming", "IL2072", Justification = "The type is a struct, and no constructor is called.")]
    private static string? DefaultOf(JsonPropertyInfo property)
    {
        if (property.IsRequired || property.AssociatedParameter is not { HasDefaultValue: true } optional) return null;
        Type type = JsonOptions.Unwrap(property.PropertyType);
        bool isStruct = property.PropertyType == type && type is { IsValueType: true, IsByRefLike: false };
        string text = (optional.DefaultValue ?? (isStruct ? RuntimeHelpers.GetUninitializedObject(property.PropertyType) : null)) switch
        {
            null => "null",
            string given => $"\"{given}\"",
            { } number when type.IsEnum => TextOf(Enum.ToObject(type, number), property),
            IConvertible plain => plain.ToString(CultureInfo.InvariantCulture),
            _ => "default",
        };
        return string.Concat(text.Select(sign => char.IsControl(sign) || char.IsSurrogate(sign) ? $"\\u{(int)sign:x4}" : $"{sign}"));
    }

    /// <summary>
    /// Returns the text of an enum value as it is stored, so that an enum that is stored by name can be renumbered, and one that is stored by number can be
    /// renamed.
    /// </summary>
    private static string TextOf(object value, JsonPropertyInfo property) =>
        !Enum.IsDefined(value.GetType(), value) ? ((Enum)value).ToString("D")
        : property.CustomConverter is null && property.Options.TryGetTypeInfo(value.GetType(), out JsonTypeInfo? json) ? JsonSerializer.Serialize(value, json)
        : $"\"{value}\"";

    private uint IdOf(string path) => (Vocabulary.HashOf(path) & ~OptionalBit) | (_members[path] is null ? 0 : OptionalBit);

    private ImmutableSortedDictionary<string, string> FindDeclared() =>
        MachineCode.NoDefaults.AddRange(_members.Where(member => member.Value is not null).Select(member => KeyValuePair.Create(member.Key, member.Value!)));

    private void Add(string name, JsonTypeInfo root, bool isState = false)
    {
        Dictionary<Type, int> visits = [];
        Queue<(string Path, Type Type)> pending = new([(name, root.Type)]);
        while (pending.TryDequeue(out (string Path, Type Type) next))
        {
            Type type = JsonOptions.Unwrap(next.Type);
            if ((visits[type] = visits.GetValueOrDefault(type) + 1) > PathsOfTypeMax || !root.Options.TryGetTypeInfo(type, out JsonTypeInfo? json)) continue;
            if (json.ElementType is { } item) pending.Enqueue(($"{next.Path}[]", item));
            foreach (JsonDerivedType derived in json.PolymorphismOptions?.DerivedTypes ?? [])
            {
                if (derived.TypeDiscriminator is { } kind) pending.Enqueue(($"{next.Path}({kind})", derived.DerivedType));
            }

            foreach (JsonPropertyInfo property in json.Properties.Where(property => property.Get is not null))
            {
                string path = $"{next.Path}.{property.Name}";
                _members[path] = DefaultOf(property);
                if (isState) _inState.Add((path, type, property.Name));
                if (property.CustomConverter is null) pending.Enqueue((path, property.PropertyType));
            }
        }
    }
}
