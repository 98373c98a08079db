using System.Text.Json;

namespace DEngine.Core.StateMachine.Json;

/// <summary>Writes and reads one type of immutable collection in batches. A batch is a JSON array, or an object for a dictionary, with some of the items.</summary>
internal interface ICollectionConverter
{
    /// <summary>Of the items, or of a dictionary's values.</summary>
    Type ValueType { get; }

    bool IsDictionary { get; }

    IBatchWriter BeginWrite(object collection, JsonSerializerOptions options);

    IBatchReader BeginRead(JsonSerializerOptions options);

    /// <summary>Builds an array or a list from the copies of its items, as reading does; null: one cannot be copied.</summary>
    object? Copy(object collection, TryCopy item, int depth);
}

/// <summary>Goes through one collection.</summary>
internal interface IBatchWriter
{
    bool IsDone { get; }

    /// <summary>Writes the next batch. An empty collection has one.</summary>
    void WriteNext(Utf8JsonWriter writer);

    /// <summary>Writes the items of the last batch again.</summary>
    void Rewrite(Utf8JsonWriter writer);

    /// <summary>Reads the last batch back. Returns how it differs; null: in nothing.</summary>
    string? FindDifference(ref Utf8JsonReader reader, Comparison comparison);
}

/// <summary>Builds one collection.</summary>
internal interface IBatchReader
{
    void Read(ref Utf8JsonReader reader);

    object Finish();
}
