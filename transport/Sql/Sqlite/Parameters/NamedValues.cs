using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace DEngine.Sqlite;

/// <summary>
/// Finds the value of a named parameter in a dictionary, or in the public properties of an object. A key can have a parameter's prefix. Case is ignored
/// unless several names differ only in case, and the result never depends on the order of the keys or properties.
/// </summary>
internal static class NamedValues
{
    public const string ListAdvice = "For a list, write IN @ids and pass new { ids }, or write IN (SELECT value FROM json_each(?1)) and pass JSON text.";

    private static readonly ConditionalWeakTable<Type, KeyValuePair<string, MethodInfo>[]> Getters = [];

    /// <summary>Nothing calls the getter of the probe's property, so trimming and Native AOT remove it.</summary>
    private static readonly bool IsTrimmed = !RuntimeFeature.IsDynamicCodeSupported || ReadGetters(new TrimmingProbe().GetType()).Length == 0;

    /// <summary>Returns whether an argument can provide named values, which a single value or a list cannot.</summary>
    public static bool IsSource(object argument) => argument is IDictionary or IEnumerable<KeyValuePair<string, object?>>
        or not (IEnumerable or IConvertible or Guid or DateTimeOffset or DateOnly or TimeOnly or TimeSpan);

    /// <param name="source">A dictionary or an object.</param>
    /// <param name="parameter">The name of the parameter, with its prefix.</param>
    /// <exception cref="InvalidOperationException">The source has no such value, on any node.</exception>
    /// <exception cref="MissingMemberException">Trimming may have removed the property, which another build would find. The replica must halt.</exception>
    public static object? Find(object source, string parameter)
    {
        if ((source as IEnumerable<KeyValuePair<string, object?>> ?? (source is IDictionary untyped ? ReadEntries(untyped) : null)) is { } entries)
        {
            return TryFind(entries, parameter, out object? value) ? value
                : throw new InvalidOperationException($"The parameter {parameter} has no value, because the dictionary has no key {parameter[1..]}.");
        }

        if (TryFind(Getters.GetValue(source.GetType(), ReadGetters), parameter, out MethodInfo? getter))
            return getter.Invoke(source, BindingFlags.DoNotWrapExceptions, binder: null, parameters: null, culture: null);
        string message = $"The parameter {parameter} has no value, because {source.GetType().Name} has no public property {parameter[1..]}.";
        throw IsTrimmed
            ? new MissingMemberException($"{message} Trimming or Native AOT may have removed it. Pass the values in a Dictionary<string, object?> instead.")
            : new InvalidOperationException(message);
    }

    private static bool TryFind<T>(IEnumerable<KeyValuePair<string, T>> entries, string parameter, [MaybeNullWhen(false)] out T value)
    {
        (int best, bool isAmbiguous, value) = (0, false, default);
        foreach ((string key, T candidate) in entries)
        {
            ReadOnlySpan<char> name = key is ['@' or '$' or ':', ..] ? key.AsSpan(1) : key, wanted = parameter.AsSpan(1);
            if (!name.Equals(wanted, StringComparison.OrdinalIgnoreCase)) continue;
            int rank = key == parameter ? 3 : name.SequenceEqual(wanted) ? 2 : 1;
            if (rank >= best) (isAmbiguous, best, value) = (rank == best, rank, candidate);
        }

        return !isAmbiguous ? best > 0 : throw new InvalidOperationException($"Several names match the parameter {parameter}. Make one of them match exactly.");
    }

    private static IEnumerable<KeyValuePair<string, object?>> ReadEntries(IDictionary dictionary)
    {
        for (IDictionaryEnumerator entry = dictionary.GetEnumerator(); entry.MoveNext();)
        {
            if (entry.Key is string key) yield return new(key, entry.Value);
        }
    }

    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "A property that trimming has removed halts the replica, with an explanation.")]
    private static KeyValuePair<string, MethodInfo>[] ReadGetters(Type type) =>
    [
        .. type.GetProperties(BindingFlags.Public | BindingFlags.Instance)
            .Where(static property => property.GetMethod is { IsPublic: true } getter && getter.GetParameters().Length == 0)

            // Reflection also returns a property that a derived type hides with one of another type.
            .GroupBy(static property => property.Name, StringComparer.Ordinal)
            .Select(static named => KeyValuePair.Create(
                named.Key, named.Aggregate(static (a, b) => b.DeclaringType!.IsSubclassOf(a.DeclaringType!) ? b : a).GetMethod!)),
    ];

    private sealed class TrimmingProbe
    {
        public int Unused { get; }
    }
}
