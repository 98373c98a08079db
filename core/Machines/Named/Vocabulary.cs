using System.IO.Hashing;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using DEngine.Core.StateMachine.Json;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Named;

/// <summary>A state machine that can describe its commands and its state.</summary>
internal interface IDescribedStateMachine
{
    Vocabulary Commands { get; }

    /// <summary>Returns the default values of the stored members. Call it after all messages have been added.</summary>
    MemberDefaults FindDefaults();

    /// <summary>A hash that is equal for two releases only if they write equal states as equal snapshots. It is never 0.</summary>
    uint Shape { get; }

    StoredTypes Types { get; }

    /// <inheritdoc cref="EarlierShape.Find"/>
    EarlierShape? ShapeWithout(IReadOnlySet<(Type Owner, string Name)> added);

    /// <summary>Captures the state in another release's layout, for hashing.</summary>
    IStateCapture CaptureAs(StateLayout layout);
}

/// <summary>
/// The words that the JSON of a type may use, such as "add.Count" for a property, and "command=add" for a derived type or an enum value. Members announce their
/// words, so that the leader can detect a command that another member could not read.
/// </summary>
internal sealed class Vocabulary
{
    private const string Root = "command";

    private readonly List<string> _inOrder = [];
    private readonly HashSet<string> _words = new(StringComparer.Ordinal);
    private readonly HashSet<(Type, string)> _seen = [];
    private readonly IReadOnlySet<(Type Owner, string Name)>? _omitted;
    private StateHash _types;

    /// <param name="type">The contract of the type.</param>
    /// <param name="omitted">Properties to leave out, as if their types did not have them.</param>
    public Vocabulary(JsonTypeInfo type, IReadOnlySet<(Type Owner, string Name)>? omitted = null)
    {
        _omitted = omitted;
        Add(type.Type, Root, type.Options);
    }

    /// <summary>Creates the vocabulary of a service, whose commands carry their names separately from their JSON.</summary>
    public Vocabulary(IEnumerable<(string Name, JsonTypeInfo Type)> commands)
    {
        foreach ((string name, JsonTypeInfo type) in commands)
        {
            Add($"{Root}={name}");
            Add(type.Type, name, type.Options);
        }
    }

    public IReadOnlyList<string> Words => _inOrder;

    public static uint HashOf(string word) => XxHash32.HashToUInt32(Encoding.UTF8.GetBytes(word));

    /// <summary>Returns the word for the name of a service's command.</summary>
    public static string WordOf(ServiceCommand.Call call) => $"{Root}={call.Message}";

    /// <summary>
    /// Returns a hash of the words in order, of the types of the values, and of any other circumstances that determine how values are written.
    /// </summary>
    public uint ShapeWith(string circumstances)
    {
        StateHash hash = _types;
        foreach (string word in _inOrder.Append(circumstances)) hash.Add(Encoding.UTF8.GetBytes(word));
        return (uint)hash.Value() | 1;
    }

    /// <summary>Returns the first word in a command that matches a predicate, or null if there is none or the command is not JSON.</summary>
    public string? FindIn(ReadOnlySpan<byte> command, Predicate<string> isSought) => FindIn(command, Root, isSought);

    /// <summary>Returns the first word in a service's command that matches a predicate, or null if there is none.</summary>
    public string? FindIn(ServiceCommand.Call call, Predicate<string> isSought) =>
        WordOf(call) is var word && isSought(word) ? word : FindIn(call.Json.Span, call.Message, isSought);

    /// <summary>
    /// Returns the first word in a message that matches a predicate, or null if there is none or the message is not JSON. The message's name is the owner of
    /// its words.
    /// </summary>
    public string? FindIn(ReadOnlySpan<byte> command, string owner, Predicate<string> isSought)
    {
        try
        {
            var reader = new Utf8JsonReader(command, new JsonReaderOptions { MaxDepth = 1024 });
            using JsonDocument document = JsonDocument.ParseValue(ref reader);
            return Find(document.RootElement, owner, isSought);
        }
        catch (Exception unreadable) when (unreadable is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    /// <summary>
    /// Returns the last two segments of a property's path. They are enough to distinguish similar properties of two commands, and keep the vocabulary of a
    /// recursive type finite.
    /// </summary>
    private static string OwnerBelow(string owner, string property) => $"{owner[(owner.LastIndexOf('.') + 1)..]}.{property}";

    private static string WordOf(string owner, JsonElement value) => $"{owner}={value.GetRawText().Trim('"')}";

    private string? Find(JsonElement value, string owner, Predicate<string> isSought)
    {
        if (value.ValueKind == JsonValueKind.Array)
            return value.EnumerateArray().Select(item => Find(item, owner, isSought)).FirstOrDefault(found => found is not null);
        if (value.ValueKind != JsonValueKind.Object) return WordOf(owner, value) is var word && isSought(word) ? word : null;

        bool isFirst = true;
        foreach (JsonProperty property in value.EnumerateObject())
        {
            // A name that is not a property is either a dictionary key, or the discriminator of a derived type, which comes first.
            string word = $"{owner}.{property.Name}";
            bool isProperty = _words.Contains(word);
            if ((isProperty ? word : $"{owner}={property.Name}") is var used && isSought(used)) return used;
            if (Find(property.Value, isProperty ? OwnerBelow(owner, property.Name) : owner, isSought) is { } found) return found;
            if (isFirst && !isProperty && _words.Contains(WordOf(owner, property.Value))) owner = property.Value.GetRawText().Trim('"');
            isFirst = false;
        }

        return null;
    }

    private void Add(string word)
    {
        if (_words.Add(word)) _inOrder.Add(word);
    }

    private void Add(Type type, string owner, JsonSerializerOptions options)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (!_seen.Add((type, owner)) || !options.TryGetTypeInfo(type, out JsonTypeInfo? json)) return;
        if (json.KeyType is { IsEnum: true } key) Add(key, owner, options);
        if (json.ElementType is { } element) Add(element, owner, options);
        else if (type.IsEnum) AddValues(json, owner);
        else if (json.Kind == JsonTypeInfoKind.None) _types.Add(Encoding.UTF8.GetBytes(type.Name));

        foreach (JsonPropertyInfo property in json.Kind == JsonTypeInfoKind.Object ? json.Properties : [])
        {
            if (_omitted?.Contains((type, property.Name)) == true) continue;
            Add($"{owner}.{property.Name}");
            if (property.CustomConverter is null && (property.Get is not null || property.Set is not null))
                Add(property.PropertyType, OwnerBelow(owner, property.Name), options);
        }

        foreach (JsonDerivedType derived in json.PolymorphismOptions?.DerivedTypes ?? [])
        {
            string? name = derived.TypeDiscriminator is { } given ? JsonEncodedText.Encode($"{given}", options.Encoder).Value : null;
            if (name is not null) Add($"{owner}={name}");
            Add(derived.DerivedType, name ?? owner, options);
        }
    }

    private void AddValues(JsonTypeInfo json, string owner)
    {
        foreach (object number in Enum.GetValuesAsUnderlyingType(json.Type))
            Add(WordOf(owner, JsonSerializer.SerializeToElement(Enum.ToObject(json.Type, number), json)));
    }
}
