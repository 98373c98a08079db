using System.Collections;
using System.Reflection;
using System.Text.Json;

namespace DEngine.Core.StateMachine.Json;

// The date and time types are only inspected here, as values of the application.
#pragma warning disable RS0030

/// <summary>
/// Compares a value with the result of its JSON round trip, field by field, and detects anything that would have a different value on another machine.
/// </summary>
/// <param name="root">The path of the value, such as <c>state.Orders</c>.</param>
/// <param name="rules">The JSON rules, or null to treat all equal values as identical, as for replies at feature level 0.1.</param>
/// <param name="holes">The collections that were replaced with placeholders in the JSON. The comparison records the path of each.</param>
internal sealed class ValueComparison(string root, JsonRules? rules, List<Hole>? holes = null)
{
    private const string Changed =
        "comes back with another value. It must be a public property with init, or a parameter that the record's constructor keeps as it is";
    private const string Inexact = "comes back equal but not the same: with another scale, sign of zero, offset or kind. Let its JsonConverter keep that";
    private const string LocalTime = "is a DateTime of kind Local, which each node reads in its own time zone. Use UTC (ToUniversalTime) or a DateTimeOffset";
    private const string CultureOrder = "is sorted by the culture of the thread, so nodes may differ in its order and in which keys are equal. Make it an "
        + "ImmutableSortedDictionary or ImmutableSortedSet with StringComparer.Ordinal; in place of a tuple, "
        + "use a record whose CompareTo calls string.CompareOrdinal";

    private const string LostOrdinal =
        "may be restored with a culture-sensitive sort order under Native AOT. Declare a version, which makes all string keys ordinal";

    private const string RandomOrder =
        "has another order in each process. Use ImmutableSortedDictionary or ImmutableSortedSet, with StringComparer.Ordinal for strings";

    /// <summary>The path from the root to the value that is being compared. A null element stands for an item of a collection.</summary>
    private readonly List<StoredMember?> _path = [];

    private readonly StoredMembers _members = rules?.Members ?? StoredMembers.OfRuntime;

    /// <summary>Whether <c>root</c> is the path of the items themselves, rather than of their collection.</summary>
    public bool IsRootAnItem { get; init; }

    /// <summary>The field that holds the root.</summary>
    public StoredMember? RootMember { get; init; }

    /// <summary>Returns whether two equal values also behave alike. For example, 0.00 prints differently from 0, and 1 / -0.0 is not 1 / 0.0.</summary>
    public static bool IsIdentical(object? one, object? other, StoredMembers members) => (one, other) switch
    {
        (decimal a, decimal b) => a.Scale == b.Scale && decimal.IsNegative(a) == decimal.IsNegative(b),
        (double a, double b) => a != 0 || double.IsNegative(a) == double.IsNegative(b),
        (float a, float b) => a != 0 || float.IsNegative(a) == float.IsNegative(b),
        (Half a, Half b) => a != Half.Zero || Half.IsNegative(a) == Half.IsNegative(b),
        (DateTime a, DateTime b) => a.Kind == b.Kind,
        (DateTimeOffset a, DateTimeOffset b) => a.Offset == b.Offset,
        (ValueType and not IConvertible, ValueType) when !TypeFacts.Of(one.GetType()).IsPlain => HasIdenticalFields(one, other, members),
        _ => true,
    };

    /// <summary>Returns a message with the path of the first difference and how to fix it, or null if there is no difference.</summary>
    public string? OfValues(object? written, object? read)
    {
        if (written is IEnumerable and not string && rules is not null)
        {
            if (FindUnportableOrder(written, rules) is { } unportable) return unportable;
            if (written is ValueType ? written.Equals(read) && CollectionConverters.Knows(written.GetType()) : written == read) return NameHole(written);
        }

        if (ReferenceEquals(written, read)) return null;
        if (written is null || read is null || _path.Count > 2 * RoundTrip.DepthMax) return PrefixWithPath(Changed);
        if (written is IConvertible && (rules?.Tolerance is null || read is not JsonElement)) return OfPlainValues(written, read);
        if (written is byte[] bytes && read is byte[] again) return bytes.AsSpan().SequenceEqual(again) ? null : PrefixWithPath(Changed);
        if (rules?.Tolerance?.AreEquivalent(written, read) == true) return null;
        if (written is IEnumerable items && read is IEnumerable others)
            return OfCollections(items, rules?.Tolerance is null ? others : MessageTolerance.InOrderOf(items, others));
        Type type = written.GetType();
        if (type != read.GetType())
            return PrefixWithPath(
                $"is a {TypeFacts.NameOf(type)} and comes back as a {TypeFacts.NameOf(read.GetType())}. Name it in a [JsonDerivedType] of that type");
        if (TypeFacts.Of(type).IsPlain) return written is JsonElement or ReadOnlyMemory<byte> or Memory<byte> ? null : OfPlainValues(written, read);
        foreach (StoredMember field in _members.Of(type))
        {
            if (rules?.Tolerance?.Ignores(field) == true) continue;
            if (CompareMember(field, field.ValueIn(written), field.ValueIn(read)) is { } difference) return difference;
        }

        return null;
    }

    /// <summary>Compares two items of the collection at the root.</summary>
    public string? OfItems(object? written, object? read) => IsRootAnItem ? OfValues(written, read) : CompareMember(null, written, read);

    /// <summary>Compares how two collections order their items, and not the items.</summary>
    public string? OfComparers(object written, object read) => (rules is null ? null : FindUnportableOrder(written, rules)) ?? FindLostComparer(written, read);

    public string OutOfOrder() =>
        PrefixWithPath("comes back in another order. Its comparer must be the same on every thread: use StringComparer.Ordinal for strings");

    private static bool HasIdenticalFields(object one, object other, StoredMembers members) => Array.TrueForAll(members.Of(one.GetType()),
        field => Equals(field.ValueIn(one), field.ValueIn(other)) && IsIdentical(field.ValueIn(one), field.ValueIn(other), members));

    private string? CompareMember(StoredMember? field, object? written, object? read)
    {
        _path.Add(field);
        try
        {
            return OfValues(written, read);
        }
        finally
        {
            _path.RemoveAt(_path.Count - 1);
        }
    }

    private string? OfPlainValues(object written, object read)
    {
        if (written is DateTime { Kind: DateTimeKind.Local }
            && (rules is { RejectsLocalTimes: true } ? PrefixWithPath(LocalTime) : Unportable(LocalTime)) is { } local)
            return local;
        if (rules?.Tolerance is not null && written is string && !written.Equals(read)) return PrefixWithPath($"{Changed}; a string must be valid Unicode");
        if (!written.Equals(read))
            return PrefixWithPath(rules is null && written is string ? $"{Changed}; a string must be valid Unicode at feature level 0.1" : Changed);
        return IsIdentical(written, read, _members) ? null : Unportable(Inexact);
    }

    private string? FindLostComparer(object written, object read)
    {
        foreach (PropertyInfo comparer in written.GetType() == read.GetType() ? TypeFacts.Of(written.GetType()).Comparers : [])
        {
            (object? own, object? restored) = (comparer.GetValue(written), comparer.GetValue(read));
            if (IsSameComparer(comparer, own, restored)) continue;
            if (rules is { IsNative: true, BehavesAsRelease4: false } && BoxedDictionaryConverter.IsNeededFor(written.GetType()))
            {
                // The stored order of the keys may fit both comparers. The default one has been reported by FindUnportableOrder.
                if (own == Comparer<string>.Default) continue;
                if (StringComparer.Ordinal.Equals(own) && !rules.IsStrict && !rules.IsOrdinal)
                {
                    if (!rules.IsInvariant) _ = Unportable(LostOrdinal);
                    continue;
                }
            }

            return PrefixWithPath("loses its comparer. Use the default one, or StringComparer.Ordinal in an ImmutableSortedDictionary or ImmutableSortedSet"
                + (rules is null ? ". At feature level 0.1 a reply keeps ordinal keys only if the initial state has them" : ""));
        }

        return null;
    }

    private string? OfCollections(IEnumerable written, IEnumerable read)
    {
        if (FindLostComparer(written, read) is { } lost) return lost;
        IEnumerator others = read.GetEnumerator();
        foreach (object? item in written)
        {
            if (!others.MoveNext()) return PrefixWithPath("loses items. It must be a public property with init, or a parameter of the record");
            if (CompareMember(null, item, others.Current) is { } difference) return difference;
        }

        return others.MoveNext() ? PrefixWithPath("gains items") : null;
    }

    private bool IsSameComparer(PropertyInfo comparer, object? written, object? read)
    {
        if (Equals(written, read)) return true;
        if (rules is null) return false;
        if (comparer.PropertyType == typeof(IEqualityComparer<string>))
            return StringComparer.Ordinal.Equals(written) && read == EqualityComparer<string>.Default;
        return rules.IsInvariant && written == Comparer<string>.Default && StringComparer.Ordinal.Equals(read);
    }

    private string? FindUnportableOrder(object collection, JsonRules known)
    {
        TypeFacts facts = TypeFacts.Of(collection.GetType());
        if (facts.HasRandomOrder) return Unportable(RandomOrder);
        if (known.AcceptsBoxedOrder && BoxedDictionaryConverter.IsNeededFor(collection.GetType())) return null;
        bool isDefault = !known.IsInvariant && facts.TextOrder?.GetValue(collection)?.GetType().BaseType is { IsGenericType: true } kind
            && kind.GetGenericTypeDefinition() == typeof(Comparer<>);
        return isDefault ? Unportable(CultureOrder) : null;
    }

    /// <summary>Records the path of a collection that was read back as the same instance, if it is a hole. A hole's items are compared later.</summary>
    private string? NameHole(object collection)
    {
        for (int i = 0; i < holes?.Count; i++)
        {
            if (holes[i].Path is not null || !holes[i].Collection.Equals(collection)) continue;
            (holes[i].Path, holes[i].Member) = (Path(), Member());
            break;
        }

        return null;
    }

    /// <summary>
    /// Reports a value that may differ between nodes. Returns the reason for rejecting it under strict rules. Under other rules, records a warning and returns
    /// null.
    /// </summary>
    private string? Unportable(string cause)
    {
        if (rules is null) return null;
        if (rules.IsStrict) return PrefixWithPath(cause);
        if (rules.Warnings.IsFirst(Member() ?? (object)root, cause))
            rules.Warnings.Add(rules.IsNative
                ? $"{PrefixWithPath(cause)}."
                : $"{PrefixWithPath(cause)}. A state machine that declares a version rejects such a value.");
        return null;
    }

    /// <summary>The innermost field that the application has declared.</summary>
    private StoredMember? Member() => _path.FindLast(static field => field is not null && field.Owner.Assembly != typeof(object).Assembly) ?? RootMember;

    private string Path() => root + string.Concat(_path.Select(field => field is null ? "[]" : $".{field.Name}"));

    private string PrefixWithPath(string what) => $"{Path()} {what}";
}
