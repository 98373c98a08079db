using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// Provides converters for the collections that a state may contain. Hash tables are excluded because their order differs between processes. Stacks are
/// excluded because a JSON round trip reverses them.
/// </summary>
internal static class CollectionConverters
{
    public static bool Knows(Type collection) => DefinitionFor(collection) is not null;

    /// <summary>
    /// Returns a converter for a collection, or null if the serializer's own converter is kept. In that case, the collection is not streamed, and is restored
    /// with the default comparer.
    /// </summary>
    /// <param name="collection">The collection's contract under the application's options.</param>
    /// <param name="isNative">Whether to behave as under Native AOT, which has no code for a type argument that is a struct.</param>
    [UnconditionalSuppressMessage("Trimming", "IL2055", Justification = "The converters need no members of their type arguments.")]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = "The exception for missing native code is caught.")]
    public static JsonConverter? For(JsonTypeInfo collection, bool isNative)
    {
        if (collection.Kind == JsonTypeInfoKind.None || DefinitionFor(collection.Type) is not { } definition) return null;
        if (collection.KeyType is { } key && collection.Options.GetTypeInfo(key).Converter.Type != key) return null;
        if (isNative && Array.Exists(collection.Type.GenericTypeArguments, static argument => argument.IsValueType)) return Boxed(collection.Type);
        try
        {
            return (JsonConverter?)Activator.CreateInstance(definition.MakeGenericType(collection.Type.GenericTypeArguments));
        }
        catch (NotSupportedException)
        {
            // An application that was compiled ahead of time has no code for these type arguments.
            return Boxed(collection.Type);
        }
    }

    /// <summary>
    /// Returns a non-generic converter for a sorted dictionary with string keys, or null for other collections. Only string keys can have a non-default order.
    /// </summary>
    private static BoxedDictionaryConverter? Boxed(Type collection) => TextDictionaries.Includes(collection) ? new(collection) : null;

    [return: DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicParameterlessConstructor)]
    private static Type? DefinitionFor(Type collection)
    {
        Type? definition = collection.IsGenericType ? collection.GetGenericTypeDefinition() : null;
        return definition == typeof(ImmutableList<>) ? typeof(Lists<>)
            : definition == typeof(ImmutableArray<>) ? typeof(Arrays<>)
            : definition == typeof(ImmutableQueue<>) ? typeof(Queues<>)
            : definition == typeof(ImmutableSortedSet<>) ? typeof(Sets<>)
            : definition == typeof(ImmutableSortedDictionary<,>) ? typeof(Dictionaries<,>)
            : null;
    }

    internal sealed class Lists<T> : CollectionConverter<ImmutableList<T>, T>
    {
        protected override ImmutableList<T> Empty(StringComparer? order) => [];

        protected override ImmutableList<T> Append(ImmutableList<T> collection, List<T> items) => collection.AddRange(items);
    }

    private sealed class Arrays<T> : CollectionConverter<ImmutableArray<T>, T>
    {
        protected override bool IsCopiedByAppend => true;

        protected override ImmutableArray<T> Empty(StringComparer? order) => [];

        protected override ImmutableArray<T> Append(ImmutableArray<T> collection, List<T> items) => collection.AddRange(items);

        protected override bool HasMoreThan(ImmutableArray<T> collection, int count) => !collection.IsDefault && collection.Length > count;
    }

    private sealed class Queues<T> : CollectionConverter<ImmutableQueue<T>, T>
    {
        protected override ImmutableQueue<T> Empty(StringComparer? order) => [];

        protected override ImmutableQueue<T> Append(ImmutableQueue<T> collection, List<T> items) =>
            items.Aggregate(collection, (queue, item) => queue.Enqueue(item));

        protected override bool HasMoreThan(ImmutableQueue<T> collection, int count) => collection.Skip(count).Any();
    }

    private sealed class Sets<T> : CollectionConverter<ImmutableSortedSet<T>, T>
    {
        protected override ImmutableSortedSet<T> Empty(StringComparer? order) =>
            ImmutableSortedSet.Create(typeof(T) == typeof(string) ? order as IComparer<T> : null);

        protected override ImmutableSortedSet<T> Append(ImmutableSortedSet<T> collection, List<T> items) => collection.Union(items);

        protected override IComparer<string>? OrderOf(ImmutableSortedSet<T> collection) => (collection as ImmutableSortedSet<string>)?.KeyComparer;

        protected override bool Precedes(ImmutableSortedSet<T> collection, T first, T second) => collection.KeyComparer.Compare(first, second) < 0;
    }

    private sealed class Dictionaries<TKey, TValue> : CollectionConverter<ImmutableSortedDictionary<TKey, TValue>, KeyValuePair<TKey, TValue>>
        where TKey : notnull
    {
        public override Type ValueType => typeof(TValue);

        public override bool IsDictionary => true;

        protected override ImmutableSortedDictionary<TKey, TValue> Empty(StringComparer? order) =>
            ImmutableSortedDictionary.Create<TKey, TValue>(typeof(TKey) == typeof(string) ? order as IComparer<TKey> : null);

        protected override ImmutableSortedDictionary<TKey, TValue> Append(
            ImmutableSortedDictionary<TKey, TValue> collection, List<KeyValuePair<TKey, TValue>> items) =>
            collection.AddRange(items);

        protected override IComparer<string>? OrderOf(ImmutableSortedDictionary<TKey, TValue> collection) =>
            (collection as ImmutableSortedDictionary<string, TValue>)?.KeyComparer;

        protected override bool Precedes(
            ImmutableSortedDictionary<TKey, TValue> collection, KeyValuePair<TKey, TValue> first, KeyValuePair<TKey, TValue> second) =>
            collection.KeyComparer.Compare(first.Key, second.Key) < 0;

        protected override void WriteItem(Utf8JsonWriter writer, KeyValuePair<TKey, TValue> item, JsonSerializerOptions options)
        {
            KeysOf(options).WriteAsPropertyName(writer, item.Key, options);
            JsonSerializer.Serialize(writer, item.Value, options.GetTypeInfo<TValue>());
        }

        protected override KeyValuePair<TKey, TValue> ReadItem(ref Utf8JsonReader reader, JsonSerializerOptions options)
        {
            TKey key = KeysOf(options).ReadAsPropertyName(ref reader, typeof(TKey), options);
            reader.Read();
            return new(key, JsonSerializer.Deserialize(ref reader, options.GetTypeInfo<TValue>())!);
        }

        private static JsonConverter<TKey> KeysOf(JsonSerializerOptions options) => (JsonConverter<TKey>)options.GetTypeInfo<TKey>().Converter;
    }
}
