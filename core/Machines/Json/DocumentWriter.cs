using System.Buffers;
using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// Writes a state as one JSON document, a batch at a time. A batch holds some items of one collection, with placeholders (holes) for the large
/// collections inside them, which are written separately. Each batch is read back and compared before any of it is returned (U4). The bytes do not
/// depend on where batches end.
/// </summary>
internal sealed class DocumentWriter
{
    /// <summary>A batch ends with the item that brings it to at least this size.</summary>
    public const int BatchBytes = 16 << 10;

    private const int InlineItemsMax = 16;

    private readonly JsonTypeInfo _json;
    private readonly JsonRules _rules;

    /// <summary>One level for each nested collection that is being written.</summary>
    private readonly List<Level> _levels = [];

    private DocumentWriter(JsonTypeInfo json, JsonRules rules) => (_json, _rules) = (json, rules);

    /// <summary>Returns the document in parts. Each part is valid until the next one is requested.</summary>
    /// <exception cref="NotSupportedException">Thrown by the enumeration if the state cannot be written, or changes when it is read back.</exception>
    public static IEnumerable<Part> Write<T>(T state, JsonTypeInfo<T> json, JsonRules rules, bool isChecked)
    {
        // The state is the only item of a list whose brackets are left out.
        var root = new Hole(new CollectionConverters.Lists<T>(), ImmutableList.Create(state));
        return new DocumentWriter(json, rules).WriteItems(root, "state", level: 0, depth: -1, isChecked);
    }

    private IEnumerable<Part> WriteItems(Hole collection, string path, int level, int depth, bool isChecked)
    {
        if (depth >= RoundTrip.DepthMax) throw RoundTrip.Reject(_json, "state", $"it is nested more than {RoundTrip.DepthMax} deep");
        if (level == _levels.Count) _levels.Add(new Level(_json.Options, new JsonScope(_rules) { InlineItemsMax = level == 0 ? 0 : InlineItemsMax }));
        Level own = _levels[level];
        IBatchWriter batches = collection.Converter.BeginWrite(collection.Collection, _json.Options);
        ValueComparison? comparison = isChecked
            ? new ValueComparison(path, _rules, own.Scope.Holes) { IsRootAnItem = level == 0, RootMember = collection.Member }
            : null;
        while (true)
        {
            WriteBatch(own, batches, comparison, depth);
            ReadOnlyMemory<byte> batch = own.Bytes.WrittenMemory;
            int start = 1;
            foreach (Hole hole in own.Scope.Holes)
            {
                yield return new(batch[start..hole.Place.Start], own.Scope.NeedsSecondLevel);
                yield return new(hole.Converter.IsDictionary ? Punctuation.OpenObject : Punctuation.OpenArray);
                foreach (Part part in WriteItems(hole, hole.Path ?? path, level + 1, depth + hole.Depth, isChecked && hole.IsRead)) yield return part;
                yield return new(hole.Converter.IsDictionary ? Punctuation.CloseObject : Punctuation.CloseArray);
                start = hole.Place.End.Value;
            }

            yield return new(batch[start..^1], own.Scope.NeedsSecondLevel);
            if (batches.IsDone) break;
            yield return new(Punctuation.Comma);
        }
    }

    private void WriteBatch(Level level, IBatchWriter batches, ValueComparison? comparison, int depth)
    {
        string? difference;
        try
        {
            using JsonScope.Entered entered = level.Scope.Enter();
            level.Write(batches.WriteNext, hasHoles: true);
            try
            {
                difference = ReadBack();
            }
            catch (Exception failure) when (failure is not OutOfMemoryException && level.Scope.Holes.Count > 0)
            {
                // One of the application's converters may write a collection through the serializer, but read it with its own code, which does not understand
                // placeholders.
                level.Write(batches.Rewrite, hasHoles: false);
                difference = ReadBack();
            }
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            throw RoundTrip.Reject(_json, "state", failure);
        }

        if (difference is not null) throw RoundTrip.Reject(_json, "state", difference);

        string? ReadBack()
        {
            if (comparison is null) return null;
            var reader = new Utf8JsonReader(level.Bytes.WrittenSpan, new JsonReaderOptions { MaxDepth = RoundTrip.DepthMax - depth });
            reader.Read();
            return batches.FindDifference(ref reader, comparison);
        }
    }

    /// <param name="Bytes">The next bytes of the document.</param>
    /// <param name="NeedsSecondLevel">Whether the document cannot be read by a release that supports only feature level 0.1.</param>
    internal readonly record struct Part(ReadOnlyMemory<byte> Bytes, bool NeedsSecondLevel = false);

    private static class Punctuation
    {
        public static readonly byte[] OpenObject = [(byte)'{'], CloseObject =
            [(byte)'}'], OpenArray = [(byte)'['], CloseArray = [(byte)']'], Comma = [(byte)','];
    }

    private sealed class Level(JsonSerializerOptions options, JsonScope scope)
    {
        public ArrayBufferWriter<byte> Bytes { get; } = new();

        public JsonScope Scope { get; } = scope;

        public void Write(Action<Utf8JsonWriter> write, bool hasHoles)
        {
            Bytes.ResetWrittenCount();
            Scope.Holes.Clear();
            using var writer = new Utf8JsonWriter(Bytes, new JsonWriterOptions { Encoder = options.Encoder });
            Scope.HoleWriter = hasHoles ? writer : null;
            write(writer);
        }
    }
}
