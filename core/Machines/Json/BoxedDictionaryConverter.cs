using System.Collections;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// Converts an <c>ImmutableSortedDictionary&lt;string, T&gt;</c> when a Native AOT application has no generic converter for <c>T</c>. The serializer's own
/// converter would give the dictionary the default comparer, so a restored replica would sort differently.
/// </summary>
/// <remarks>
/// A Native AOT application built with release 0.4 uses the serializer's converter, and cannot read the marker that names a sort order. A snapshot therefore
/// has the same bytes at every feature level, and the comparer is inferred from the order of the keys. If both comparers produce that order,
/// <see cref="JsonRules.IsOrdinal"/> decides.
/// </remarks>
internal sealed class BoxedDictionaryConverter(Type type) : CollectionConverter<IDictionary, KeyValuePair<string, object?>>
{
    private readonly TextDictionaries _dictionaries = new(type);
    private readonly PropertyInfo _order = TypeFacts.Of(type).TextOrder!;

    public override Type ValueType { get; } = type.GenericTypeArguments[1];

    public override bool IsDictionary => true;

    /// <summary>Always true, because all keys are needed to infer their sort order.</summary>
    protected override bool IsCopiedByAppend => true;

    public static bool IsNeededFor(Type collection) => TextDictionaries.Includes(collection) && collection.GenericTypeArguments[1].IsValueType;

    public override bool CanConvert(Type typeToConvert) => typeToConvert == type;

    protected override IEnumerable<KeyValuePair<string, object?>> ItemsOf(IDictionary collection)
    {
        for (IDictionaryEnumerator items = collection.GetEnumerator(); items.MoveNext();) yield return new((string)items.Key, items.Value);
    }

    protected override IDictionary Empty(StringComparer? order) => _dictionaries.Empty(order);

    protected override IDictionary Append(IDictionary collection, List<KeyValuePair<string, object?>> items) => _dictionaries.Append(JsonScope.Current switch
    {
        { Rules.BehavesAsRelease4: true } => Empty(null),
        { IsMessage: true } => collection,
        _ when Ascends(items, OrderOf(collection)) => collection,
        _ when Ascends(items, StringComparer.Ordinal) => Empty(StringComparer.Ordinal),
        _ => Ascends(items, Comparer<string>.Default) ? Empty(null) : collection,
    }, items);

    /// <summary>
    /// Returns the marker that names the sort order, or null if none is written. Only the commands of a versioned <c>JsonStateMachine</c> need a
    /// marker. Their JSON rules require an exact round trip, but read keys back with the default comparer unless a marker says that they are ordinal.
    /// </summary>
    protected override string? MarkOf(IComparer<string> order, JsonScope scope) =>
        scope.Rules is { IsStrict: true, IsOrdinal: false, BehavesAsRelease4: false } && StringComparer.Ordinal.Equals(order) ? ExactText.OrdinalMark : null;

    protected override bool HasMoreThan(IDictionary collection, int count) => collection.Count > count;

    protected override IComparer<string> OrderOf(IDictionary collection) => (IComparer<string>)_order.GetValue(collection)!;

    protected override bool Precedes(IDictionary collection, KeyValuePair<string, object?> first, KeyValuePair<string, object?> second) =>
        OrderOf(collection).Compare(first.Key, second.Key) < 0;

    protected override void WriteItem(Utf8JsonWriter writer, KeyValuePair<string, object?> item, JsonSerializerOptions options)
    {
        KeysOf(options).WriteAsPropertyName(writer, item.Key, options);
        JsonSerializer.Serialize(writer, item.Value, options.GetTypeInfo(ValueType));
    }

    protected override KeyValuePair<string, object?> ReadItem(ref Utf8JsonReader reader, JsonSerializerOptions options)
    {
        string key = KeysOf(options).ReadAsPropertyName(ref reader, typeof(string), options);
        reader.Read();
        return new(key, JsonSerializer.Deserialize(ref reader, options.GetTypeInfo(ValueType)));
    }

    private static bool Ascends(List<KeyValuePair<string, object?>> items, IComparer<string> order) =>
        items.Zip(items.Skip(1)).All(pair => order.Compare(pair.First.Key, pair.Second.Key) < 0);

    private static JsonConverter<string> KeysOf(JsonSerializerOptions options) => (JsonConverter<string>)options.GetTypeInfo<string>().Converter;
}
