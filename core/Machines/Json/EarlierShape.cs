using System.Buffers;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using DEngine.Core.StateMachine.Named;

namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// Lets a state be compared with that of an earlier release of the application, after this release has added optional constructor parameters to the
/// state type. States are normally compared only if they have the same shape, which is a hash of the type's members, and this class reconstructs the
/// earlier shape. An added member is not stored while it has its default value, so a state that stores none of them must have the same hash as in the
/// earlier release.
/// </summary>
/// <remarks>
/// The log holds only a hash of the earlier type, so this class derives a candidate: this type without the members for which the earlier release announced no
/// default. The candidate is used only if its shape equals the logged one. Any other change to the members gives a different shape, including a parameter that
/// has become optional, which the two releases would store differently. A shape does not cover the JSON format, so a release with a custom format gets no
/// candidate. A format that only the earlier release had, or another kind of collection, cannot be detected, and halts as it does without an added member.
/// </remarks>
internal sealed class EarlierShape
{
    /// <summary>The added members as they appear in JSON, such as <c>"Limit":</c>.</summary>
    private readonly byte[][] _addedNames;

    private EarlierShape(uint shape, byte[][] addedNames) => (Shape, _addedNames) = (shape, addedNames);

    public uint Shape { get; }

    /// <summary>Returns null if no optional member was added, or if application code may write the other members differently in this release.</summary>
    /// <param name="state">The contract of the state.</param>
    /// <param name="added">The members that the earlier release may lack.</param>
    /// <param name="circumstances">See <see cref="Vocabulary.ShapeWith"/>.</param>
    public static EarlierShape? Find(JsonTypeInfo state, IReadOnlySet<(Type Owner, string Name)> added, string circumstances)
    {
        if (added.Count == 0 || HasCustomFormat(state.Options)) return null;
        foreach (JsonTypeInfo part in JsonOptions.PartsOf(state))
        {
            if (HasCustomFormat(part) || part.Properties.Any(property => !added.Contains((part.Type, property.Name)) && HasCustomFormat(property))) return null;
        }

        IEnumerable<byte[]> names = added.Select(member => QuoteName(member.Name));
        return new EarlierShape(new Vocabulary(state, omitted: added).ShapeWith(circumstances), [.. names]);
    }

    /// <summary>Wraps a capture of the state, to find out whether it stores an added member. The result owns the capture.</summary>
    public Search SearchIn(IStateCapture capture) => new(this, capture);

    private static byte[] QuoteName(string name) => [(byte)'"', .. JsonEncodedText.Encode(name).EncodedUtf8Bytes, .. "\":"u8];

    private static bool HasCustomFormat(JsonSerializerOptions options) => options.NumberHandling.HasFlag(JsonNumberHandling.WriteAsString) || options is not
    {
        DefaultIgnoreCondition: JsonIgnoreCondition.Never, Encoder: null, DictionaryKeyPolicy: null, ReferenceHandler: null, WriteIndented: false,
        IgnoreReadOnlyProperties: false, IgnoreReadOnlyFields: false,
    };

    private static bool HasCustomFormat(JsonTypeInfo type) => !JsonOptions.IsOfSerializer(type.Converter) || type.NumberHandling is not null
        || type.OnSerializing is not null || type.PolymorphismOptions is { TypeDiscriminatorPropertyName: not "$type" }
        || (type.KeyType is { } key && type.Options.TryGetTypeInfo(key, out JsonTypeInfo? keys) && !JsonOptions.IsOfSerializer(keys.Converter));

    /// <summary>
    /// Returns whether application code can affect how a property is written. That includes a computed property, because a correct release may compute it from
    /// an added member.
    /// </summary>
    private static bool HasCustomFormat(JsonPropertyInfo property) => property.Get is not null
        && (!StoredMembers.IsRestored(property) || property.CustomConverter is not null || property.NumberHandling is not null
            || property.IsExtensionData || property.AttributeProvider?.IsDefined(typeof(JsonIgnoreAttribute), inherit: false) == true);

    /// <summary>Passes the pieces of a capture through unchanged, and searches them for the names of the added members.</summary>
    internal sealed class Search(EarlierShape earlier, IStateCapture capture) : IStateCapture
    {
        private readonly int _nameBytesMax = earlier._addedNames.Max(static name => name.Length);
        private IStateCapture? _capture = capture;
        private ArrayBufferWriter<byte>? _piece;

        /// <summary>The end of the JSON so far, because a name can span pieces.</summary>
        private byte[] _tail = [];
        private bool _hasFoundName;

        /// <summary>
        /// Returns whether the pieces must equal those of a release with the given shape. Call it after the last piece. Another member or a dictionary key
        /// with the name of an added member makes the result false, which costs a comparison but never halts a correct release.
        /// </summary>
        public bool IsComparableWith(uint shape) => shape == earlier.Shape && !_hasFoundName;

        public bool WriteNext(IBufferWriter<byte> output)
        {
            _piece ??= new ArrayBufferWriter<byte>();
            _piece.ResetWrittenCount();
            bool hasWritten = _capture!.WriteNext(_piece);
            output.Write(_piece.WrittenSpan);

            // The pieces of a JsonCapture begin with 0 or 1. The others hold timers and events.
            if (!_hasFoundName && _piece.WrittenSpan is [0 or 1, .. var json]) Scan(json);
            return hasWritten;
        }

        /// <summary>Releases the capture. This object outlives it, and must not keep an old state in memory.</summary>
        public void Dispose()
        {
            _capture?.Dispose();
            (_capture, _piece) = (null, null);
        }

        private void Scan(ReadOnlySpan<byte> json)
        {
            byte[] boundary = [.. _tail, .. json[..Math.Min(json.Length, _nameBytesMax)]];
            _hasFoundName = ContainsName(boundary) || ContainsName(json);
            ReadOnlySpan<byte> end = json.Length > _nameBytesMax ? json : boundary;
            _tail = end[Math.Max(0, end.Length - _nameBytesMax)..].ToArray();
        }

        private bool ContainsName(ReadOnlySpan<byte> json)
        {
            foreach (byte[] name in earlier._addedNames)
            {
                if (json.IndexOf(name) >= 0) return true;
            }

            return false;
        }
    }
}
