using System.Text.Json;

namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// Writes and reads one type of immutable collection in batches. A batch is a JSON array, or an object for a dictionary, with some of the items.
/// </summary>
internal interface ICollectionConverter
{
    /// <summary>The type of the items, or of a dictionary's values.</summary>
    Type ValueType { get; }

    bool IsDictionary { get; }

    IBatchWriter BeginWrite(object collection, JsonSerializerOptions options);

    IBatchReader BeginRead(JsonSerializerOptions options);

    /// <summary>Builds an array or a list from copies of the collection's items, as deserialization does. Returns null if an item cannot be copied.</summary>
    object? Copy(object collection, TryCopy item, int depth);
}

/// <summary>Writes one collection, a batch at a time.</summary>
internal interface IBatchWriter
{
    bool IsDone { get; }

    /// <summary>Writes the next batch. An empty collection is written as one batch.</summary>
    void WriteNext(Utf8JsonWriter writer);

    /// <summary>Writes the items of the last batch again.</summary>
    void Rewrite(Utf8JsonWriter writer);

    /// <summary>Reads the last batch back, and returns how it differs from the original items, or null if it does not.</summary>
    string? FindDifference(ref Utf8JsonReader reader, ValueComparison comparison);
}

/// <summary>Builds one collection.</summary>
internal interface IBatchReader
{
    void Read(ref Utf8JsonReader reader);

    /// <summary>Writes the items of the last batch as a collection of this type holds them, which may be sorted and without duplicates.</summary>
    void WriteBack(Utf8JsonWriter writer);

    /// <returns>The collection, or null if it has fewer items than were read.</returns>
    object? Finish();
}
