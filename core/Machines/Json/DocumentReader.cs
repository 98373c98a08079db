using System.Buffers;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// Reads a state from a JSON document that arrives in pieces. A collection that extends beyond one piece is built batch by batch, and is represented
/// by a placeholder (a hole) in the JSON of the value that contains it. As a result, only the serializer creates values, and never from much more
/// than one piece.
/// </summary>
internal sealed class DocumentReader<T>
{
    private readonly JsonSerializerOptions _options;
    private readonly JsonRules _rules;
    private readonly Stack<Frame> _open = new();
    private ArrayBufferWriter<byte> _unread = new();
    private JsonReaderState _state = new(new JsonReaderOptions { MaxDepth = RoundTrip.DepthMax });

    /// <summary>
    /// The number of unread bytes to wait for. A long value that cannot be split is parsed again only when its bytes have doubled, so that the total work stays
    /// linear.
    /// </summary>
    private long _bytesWanted;

    public DocumentReader(JsonTypeInfo<T> json, JsonRules rules)
    {
        (_options, _rules) = (json.Options, rules);

        // The state is the only item of a list whose brackets are left out.
        _open.Push(new Frame(new Batch(new CollectionConverters.Lists<T>(), _options, rules, "the state")));
    }

    /// <summary>The path of the members that are being read, such as <c>state.Orders[]</c>.</summary>
    public string Path => "state" + string.Concat(_open.Reverse().Select(frame => frame.Name));

    public void Read(ReadOnlySpan<byte> piece, bool isLast)
    {
        _unread.Write(piece);
        if (!isLast && _unread.WrittenCount < _bytesWanted) return;
        ReadOnlySpan<byte> bytes = _unread.WrittenSpan;
        var reader = new Utf8JsonReader(bytes, isLast, _state);
        for (Utf8JsonReader next = reader; TryStep(ref next, bytes);) reader = next;
        _state = reader.CurrentState;
        ReadOnlySpan<byte> rest = bytes[(int)reader.BytesConsumed..];
        _bytesWanted = 2L * rest.Length;
        if (_unread.Capacity > 4L * (piece.Length + rest.Length)) _unread = new();
        _unread.ResetWrittenCount();
        _unread.Write(rest);
    }

    /// <summary>Returns the state. Call it after the last piece.</summary>
    public T Finish() => ((ImmutableList<T>)_open.Peek().Batch.Finish().Collection)[0];

    /// <summary>
    /// Consumes a complete value, or the start or end of a value that is split. Returns false, without changing anything, if more bytes are needed.
    /// </summary>
    private bool TryStep(ref Utf8JsonReader reader, ReadOnlySpan<byte> bytes)
    {
        if (!reader.Read()) return false;
        Frame frame = _open.Peek();
        if (reader.TokenType is JsonTokenType.EndArray or JsonTokenType.EndObject)
        {
            Close(frame);
            return true;
        }

        ReadOnlySpan<byte> name = default;
        string? member = null;
        if (reader.TokenType == JsonTokenType.PropertyName)
        {
            name = bytes.Slice((int)reader.TokenStartIndex, reader.ValueSpan.Length + 2);
            if (frame.Object is not null) member = reader.GetString();
            if (!reader.Read()) return false;
        }

        int start = (int)reader.TokenStartIndex;
        if (reader.TrySkip())
        {
            if (frame.Object?.PolymorphismOptions is { } family && member == family.TypeDiscriminatorPropertyName) ChooseDerivedType(frame, family, ref reader);
            frame.BeginValue(name);
            frame.Batch.Bytes.Write(bytes[start..(int)reader.BytesConsumed]);
            frame.EndValue();
            return true;
        }

        if (Open(frame, member, reader.TokenType == JsonTokenType.StartObject) is not { } inner) return false;
        frame.BeginValue(name);
        if (inner.Object is not null) frame.Batch.Bytes.Write("{"u8);
        _open.Push(inner);
        return true;
    }

    /// <summary>Returns a frame for a value that is read in parts, or null if the value cannot be split.</summary>
    private Frame? Open(Frame outer, string? member, bool isObject)
    {
        Type? type = outer.Object is null ? outer.Batch.Converter.ValueType : outer.Object.Properties.FirstOrDefault(property =>
            property.Name == member && property.CustomConverter is null
                && (property.Set is not null || property.AssociatedParameter is not null))?.PropertyType;
        if (type is null || !_options.TryGetTypeInfo(type, out JsonTypeInfo? json)) return null;
        if (Nullable.GetUnderlyingType(type) is { } inner && json.Converter.GetType().Assembly == typeof(JsonSerializer).Assembly)
            json = _options.GetTypeInfo(inner);
        string name = member is not null ? $".{member}" : _open.Count > 1 ? "[]" : "";
        if (json.Converter is ICollectionConverter items)
            return items.IsDictionary == isObject ? new Frame(new Batch(items, _options, _rules, Path + name)) { Name = name } : null;
        return json.Kind == JsonTypeInfoKind.Object && isObject ? new Frame(outer.Batch) { Object = json, Name = name } : null;
    }

    private void Close(Frame frame)
    {
        Hole? collection = frame.Object is null ? frame.Batch.Finish() : null;
        _open.Pop();
        Frame outer = _open.Peek();
        outer.Batch.Bytes.Write(collection is null ? "}"u8 : Hole.Placeholder(outer.Batch.Scope.Holes.Count));
        if (collection is not null) outer.Batch.Scope.Holes.Add(collection);
        outer.EndValue();
    }

    private void ChooseDerivedType(Frame frame, JsonPolymorphismOptions family, ref Utf8JsonReader reader)
    {
        object? named = reader.TokenType switch
        {
            JsonTokenType.String => reader.GetString(),
            JsonTokenType.Number => reader.GetInt32(),
            _ => null,
        };
        Type? derived = family.DerivedTypes.FirstOrDefault(derived => Equals(derived.TypeDiscriminator, named)).DerivedType;
        if (derived is not null) frame.Object = _options.GetTypeInfo(derived);
    }

    /// <summary>A collection that is being read, or an object that is being read within a collection's batch.</summary>
    private sealed class Frame(Batch batch)
    {
        private bool _hasValues;

        public Batch Batch { get; } = batch;

        /// <summary>The contract of the object, or null if this frame is the collection itself.</summary>
        public JsonTypeInfo? Object { get; set; }

        public string Name { get; init; } = "";

        public void BeginValue(ReadOnlySpan<byte> quotedName)
        {
            if (_hasValues) Batch.Bytes.Write(","u8);
            _hasValues = true;
            if (quotedName.IsEmpty) return;
            Batch.Bytes.Write(quotedName);
            Batch.Bytes.Write(":"u8);
        }

        public void EndValue()
        {
            if (Object is not null || Batch.Bytes.WrittenCount < DocumentWriter.BatchBytes) return;
            Batch.Flush();
            _hasValues = false;
        }
    }

    /// <summary>The items of a collection that have been received but not yet deserialized.</summary>
    private sealed class Batch
    {
        private readonly IBatchReader _items;
        private readonly JsonSerializerOptions _options;
        private readonly string _path;
        private readonly ArrayBufferWriter<byte> _writtenBack = new();

        public Batch(ICollectionConverter converter, JsonSerializerOptions options, JsonRules rules, string path)
        {
            (Converter, _items, Scope) = (converter, converter.BeginRead(options), new JsonScope(rules) { IsRestore = true });
            (_options, _path) = (options, path);
            Begin();
        }

        public ICollectionConverter Converter { get; }

        public JsonScope Scope { get; }

        public ArrayBufferWriter<byte> Bytes { get; } = new();

        public void Flush()
        {
            Bytes.Write(Converter.IsDictionary ? "}"u8 : "]"u8);
            var reader = new Utf8JsonReader(Bytes.WrittenSpan, new JsonReaderOptions { MaxDepth = RoundTrip.DepthMax + 1 });
            reader.Read();
            using (Scope.Enter()) _items.Read(ref reader);
            if (TryWriteBack()) new RestoreCheck(_options, Scope.Rules).Verify(Bytes.WrittenMemory, _writtenBack.WrittenMemory, Converter, _path);
            Begin();
        }

        public Hole Finish()
        {
            Flush();
            return new Hole(Converter, _items.Finish() ?? throw RestoreCheck.Changed(_path));
        }

        [SuppressMessage("Design", "CA1031", Justification = "A state that cannot be written never replaces the stored one, and halts at its next snapshot.")]
        private bool TryWriteBack()
        {
            _writtenBack.ResetWrittenCount();
            try
            {
                using var writer = new Utf8JsonWriter(_writtenBack, new JsonWriterOptions { Encoder = _options.Encoder });
                using (Scope.Enter()) _items.WriteBack(writer);
                return true;
            }
            catch (Exception failure) when (failure is not OutOfMemoryException)
            {
                return false;
            }
        }

        private void Begin()
        {
            Scope.Holes.Clear();
            Bytes.ResetWrittenCount();
            Bytes.Write(Converter.IsDictionary ? "{"u8 : "["u8);
        }
    }
}
