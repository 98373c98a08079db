using System.Collections;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace DEngine.Protocol.Services;

/// <summary>
/// Builds one type of <c>ImmutableSortedDictionary&lt;string, T&gt;</c> by reflection. Native AOT compiles no generic code of ours for an application's
/// <c>T</c> that is a struct, but it does compile the dictionary's own methods.
/// </summary>
internal sealed class TextDictionaries
{
    private const string TrimmingJustification = "The constructor's dynamic dependencies keep these members.";

    private readonly object _empty;
    private readonly MethodInfo _withComparers;
    private readonly MethodInfo _toBuilder;
    private readonly MethodInfo _toImmutable;

    [DynamicDependency("Empty", typeof(ImmutableSortedDictionary<,>))]
    [DynamicDependency("WithComparers", typeof(ImmutableSortedDictionary<,>))]
    [DynamicDependency("ToBuilder", typeof(ImmutableSortedDictionary<,>))]
    [DynamicDependency("ToImmutable", typeof(ImmutableSortedDictionary<,>.Builder))]
    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = TrimmingJustification)]
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = TrimmingJustification)]
    public TextDictionaries(Type type)
    {
        _empty = type.GetField("Empty")!.GetValue(null)!;
        _withComparers = type.GetMethod("WithComparers", [typeof(IComparer<string>)])!;
        _toBuilder = type.GetMethod("ToBuilder")!;
        _toImmutable = _toBuilder.ReturnType.GetMethod("ToImmutable")!;
    }

    public static bool Includes(Type type) =>
        type.IsGenericType && type.GetGenericTypeDefinition() == typeof(ImmutableSortedDictionary<,>) && type.GenericTypeArguments[0] == typeof(string);

    /// <param name="order">The key comparer, or null for the default one.</param>
    public IDictionary Empty(IComparer<string>? order) => (IDictionary)_withComparers.Invoke(_empty, [order])!;

    /// <exception cref="ArgumentException">A key already exists with a different value.</exception>
    public IDictionary Append(IDictionary dictionary, List<KeyValuePair<string, object?>> items)
    {
        var builder = (IDictionary)_toBuilder.Invoke(dictionary, null)!;
        foreach ((string key, object? value) in items) builder.Add(key, value);
        return (IDictionary)_toImmutable.Invoke(builder, null)!;
    }
}
