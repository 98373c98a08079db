using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace DEngine.Core.StateMachine.Json;

/// <summary>Checks an immutable collection. Its comparers must survive a restore, and its new keys and items must pass their own rules.</summary>
/// <param name="json">The contract with which the collection is saved.</param>
/// <param name="rules">The JSON rules of the state.</param>
/// <param name="keys">The rule for the keys, or null if there are no keys or every key can be saved.</param>
/// <param name="items">The rule for the items, or null if every item can be saved.</param>
/// <param name="hasSmallItems">Whether the items contain no collection.</param>
internal sealed class CollectionRule(JsonTypeInfo json, JsonRules rules, ValueRule? keys, ValueRule? items, bool hasSmallItems) : ValueRule
{
    /// <summary>With up to this many small items, checking all of them is cheaper than finding the new ones.</summary>
    private const int FewItems = 8;

    private readonly ValueCopier? _copier = hasSmallItems ? new(json) : null;
    private readonly ChangedItems _changes = new(json.Type);
    private readonly bool _isSorted = TypeFacts.Of(json.Type).Comparers.Length > 0;

    /// <summary>The default value of an <c>ImmutableArray</c>, or null for any other collection.</summary>
    private readonly object? _neverSet = DefaultOf(json.Type);

    /// <summary>An empty collection with the comparers that a restore produces.</summary>
    private object? _restored;

    protected override Faults CheckChanged(object value, object? before, int depth)
    {
        if (depth >= RoundTrip.DepthMax) return Faults.TooDeep;
        if (IsSame(value, _neverSet)) return Faults.Of(" is an ImmutableArray that was never set. Use [] in place of default");
        Faults faults = _isSorted ? Faults.Of(new ValueComparison("", rules).OfComparers(value, _restored ??= RestoreEmpty())) : default;
        if (keys is null && items is null) return faults;
        if (_copier is not null && value is ICollection { Count: <= FewItems } && _copier.TryVerify(value, "", rules, depth)) return faults;
        foreach (ChangedItem item in _changes.Between(IsSame(before, _neverSet) ? null : before, value))
            faults = faults.With(keys?.Check(item.Key, before: null, depth) ?? default, "[]")
                .With(items?.Check(item.Value, item.Before, depth + 1) ?? default, "[]");
        return faults;
    }

    [UnconditionalSuppressMessage("Trimming", "IL2067", Justification = "The type is a struct, and no constructor is called.")]
    private static object? DefaultOf(Type type) => type.IsValueType ? RuntimeHelpers.GetUninitializedObject(type) : null;

    private object RestoreEmpty() => JsonSerializer.Deserialize(json.Type.IsAssignableTo(typeof(IDictionary)) ? "{}"u8 : "[]"u8, json)!;
}
