using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// Writes an immutable collection as System.Text.Json does, but can do so in batches, and preserves the sort order of string keys. If that order differs from
/// the one that <see cref="JsonRules.IsOrdinal"/> selects, an extra first item names it.
/// </summary>
internal abstract class CollectionConverter<TCollection, TItem> : JsonConverter<TCollection>, ICollectionConverter
    where TCollection : notnull
{
    public virtual Type ValueType => typeof(TItem);

    public virtual bool IsDictionary => false;

    /// <summary>Whether <see cref="Append"/> copies the existing items. If so, it is called only once.</summary>
    protected virtual bool IsCopiedByAppend => false;

    public IBatchWriter BeginWrite(object collection, JsonSerializerOptions options) => new BatchWriter(this, (TCollection)collection, options);

    public IBatchReader BeginRead(JsonSerializerOptions options) => new BatchReader(this, options);

    public object? Copy(object collection, TryCopy item, int depth)
    {
        List<TItem> items = [];
        foreach (TItem one in ItemsOf((TCollection)collection))
        {
            if (!item(one, depth, out object? copy)) return null;
            items.Add((TItem)copy!);
        }

        return Append(Empty(null), items);
    }

    public override TCollection Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        if (Hole.Resolve(ref reader) is { } apart) return (TCollection)apart;
        List<TItem> items = [];
        return Append(ReadItems(ref reader, items, options), items);
    }

    public override void Write(Utf8JsonWriter writer, TCollection value, JsonSerializerOptions options)
    {
        if (JsonScope.Current is { } scope && scope.HoleWriter == writer && HasMoreThan(value, IsFull(writer) ? 0 : scope.InlineItemsMax))
        {
            byte[] placeholder = Hole.Placeholder(scope.Holes.Count);
            writer.WriteRawValue(placeholder, skipInputValidation: true);
            int end = (int)writer.BytesCommitted + writer.BytesPending;
            scope.Holes.Add(new Hole(this, value) { Place = (end - placeholder.Length)..end, Depth = writer.CurrentDepth });
            return;
        }

        if (JsonScope.Current is { IsRestore: true, Holes: [_, ..] holes } && PositionOf(value, holes) is >= 0 and var position)
        {
            writer.WriteRawValue(Hole.Placeholder(position), skipInputValidation: true);
            return;
        }

        WriteStart(writer, value, isFirst: true);
        foreach (TItem item in ItemsOf(value)) WriteItem(writer, item, options);
        WriteEnd(writer);
    }

    /// <param name="order">The comparer for string keys, or null for the default comparer.</param>
    protected abstract TCollection Empty(StringComparer? order);

    protected abstract TCollection Append(TCollection collection, List<TItem> items);

    protected virtual IEnumerable<TItem> ItemsOf(TCollection collection) => (IEnumerable<TItem>)collection;

    protected virtual bool HasMoreThan(TCollection collection, int count) => ((IReadOnlyCollection<TItem>)collection).Count > count;

    /// <summary>Returns the collection's comparer if its keys are strings, and otherwise null.</summary>
    protected virtual IComparer<string>? OrderOf(TCollection collection) => null;

    protected virtual bool Precedes(TCollection collection, TItem first, TItem second) => true;

    protected virtual void WriteItem(Utf8JsonWriter writer, TItem item, JsonSerializerOptions options) =>
        JsonSerializer.Serialize(writer, item, options.GetTypeInfo<TItem>());

    protected virtual TItem ReadItem(ref Utf8JsonReader reader, JsonSerializerOptions options) =>
        JsonSerializer.Deserialize(ref reader, options.GetTypeInfo<TItem>())!;

    /// <summary>Returns the marker that is written as the first item to name the sort order, or null if none is written.</summary>
    protected virtual string? MarkOf(IComparer<string> order, JsonScope scope)
    {
        bool isOrdinal = StringComparer.Ordinal.Equals(order), isDefault = order == Comparer<string>.Default;
        scope.HasOrdinalKeys |= isOrdinal;
        scope.HasDefaultKeys |= isDefault;
        if (scope.Rules.IsOrdinal) return isDefault && !scope.Rules.IsInvariant ? ExactText.CultureMark : null;
        return isOrdinal ? ExactText.OrdinalMark : null;
    }

    private static int PositionOf(object collection, List<Hole> holes) => holes.FindIndex(hole => hole.Collection.Equals(collection));

    private static bool IsFull(Utf8JsonWriter writer) => writer.BytesCommitted + writer.BytesPending >= DocumentWriter.BatchBytes;

    private void WriteStart(Utf8JsonWriter writer, TCollection collection, bool isFirst)
    {
        if (IsDictionary) writer.WriteStartObject();
        else writer.WriteStartArray();
        if (!isFirst || OrderOf(collection) is not { } order || JsonScope.Current is not { } scope || MarkOf(order, scope) is not { } mark) return;
        scope.NeedsSecondLevel = true;
        if (IsDictionary) writer.WriteNull(ExactConverters.Verbatim(mark));
        else writer.WriteStringValue(ExactConverters.Verbatim(mark));
    }

    private void WriteEnd(Utf8JsonWriter writer)
    {
        if (IsDictionary) writer.WriteEndObject();
        else writer.WriteEndArray();
    }

    /// <summary>Reads the items into a list, and returns the empty collection, with the right comparer, to which they should be added.</summary>
    private TCollection ReadItems(ref Utf8JsonReader reader, List<TItem> items, JsonSerializerOptions options)
    {
        if (reader.TokenType != (IsDictionary ? JsonTokenType.StartObject : JsonTokenType.StartArray)) throw new JsonException();
        bool isOrdinal = JsonScope.Current is { Rules.IsOrdinal: true };
        while (reader.Read() && reader.TokenType is not (JsonTokenType.EndArray or JsonTokenType.EndObject))
        {
            if (items.Count == 0 && ExactText.IsMark(reader))
            {
                isOrdinal = Ascii.Equals(reader.ValueSpan, ExactText.OrdinalMark);
                if (IsDictionary) reader.Read();
            }
            else
            {
                items.Add(ReadItem(ref reader, options));
            }
        }

        return Empty(isOrdinal ? StringComparer.Ordinal : null);
    }

    private sealed class BatchWriter : IBatchWriter
    {
        private readonly CollectionConverter<TCollection, TItem> _converter;
        private readonly TCollection _collection;
        private readonly JsonSerializerOptions _options;
        private readonly IEnumerator<TItem> _rest;
        private readonly List<TItem> _written = [];
        private readonly List<TItem> _read = [];
        private int _batches;

        public BatchWriter(CollectionConverter<TCollection, TItem> converter, TCollection collection, JsonSerializerOptions options)
        {
            (_converter, _collection, _options, _rest) = (converter, collection, options, converter.ItemsOf(collection).GetEnumerator());
            IsDone = !_rest.MoveNext();
        }

        public bool IsDone { get; private set; }

        public void WriteNext(Utf8JsonWriter writer)
        {
            _written.Clear();
            _converter.WriteStart(writer, _collection, isFirst: ++_batches == 1);
            for (; !IsDone && !IsFull(writer); IsDone = !_rest.MoveNext())
            {
                _written.Add(_rest.Current);
                _converter.WriteItem(writer, _rest.Current, _options);
            }

            _converter.WriteEnd(writer);
        }

        public void Rewrite(Utf8JsonWriter writer)
        {
            _converter.WriteStart(writer, _collection, isFirst: _batches == 1);
            foreach (TItem item in _written) _converter.WriteItem(writer, item, _options);
            _converter.WriteEnd(writer);
        }

        public string? FindDifference(ref Utf8JsonReader reader, ValueComparison comparison)
        {
            _read.Clear();
            TCollection empty = _converter.ReadItems(ref reader, _read, _options);
            if (_batches == 1 && comparison.OfComparers(_collection, empty) is { } ofComparers) return ofComparers;
            for (int i = 0; i < _written.Count; i++)
            {
                if (comparison.OfItems(_written[i], _read[i]) is { } difference) return difference;
                bool isLast = i + 1 == _written.Count;
                if (isLast && IsDone) break;
                if (!_converter.Precedes(_collection, _read[i], isLast ? _rest.Current : _read[i + 1])) return comparison.OutOfOrder();
            }

            return null;
        }
    }

    private sealed class BatchReader(CollectionConverter<TCollection, TItem> converter, JsonSerializerOptions options) : IBatchReader
    {
        private readonly List<TItem> _items = [];
        private readonly List<TItem> _batch = [];
        private TCollection _collection = converter.Empty(null);
        private TCollection _empty = converter.Empty(null);
        private int _batches;
        private int _count;

        public void Read(ref Utf8JsonReader reader)
        {
            _batch.Clear();
            TCollection empty = converter.ReadItems(ref reader, _batch, options);
            if (++_batches == 1) _collection = _empty = empty;
            _count += _batch.Count;
            if (converter.IsCopiedByAppend) _items.AddRange(_batch);
            else _collection = converter.Append(_collection, _batch);
        }

        public void WriteBack(Utf8JsonWriter writer)
        {
            converter.WriteStart(writer, _empty, isFirst: _batches == 1);
            foreach (TItem item in converter.IsDictionary ? _batch : converter.ItemsOf(converter.Append(_empty, _batch)))
                converter.WriteItem(writer, item, options);
            converter.WriteEnd(writer);
        }

        public object? Finish() =>
            converter.Append(_collection, _items) is var all && (_batches == 1 || converter.HasMoreThan(all, _count - 1)) ? all : null;
    }
}
