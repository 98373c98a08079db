using System.Collections;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// JSON drops much without an error: members that are not public, derived types, comparers. So whatever is written is read back, and compared field by field
/// with the original (U4).
/// </summary>
internal static class RoundTrip
{
    public const int DepthMax = 256;

    /// <exception cref="NotSupportedException">It cannot be written or read, or comes back changed. The message names the member.</exception>
    public static byte[] Write<T>(T value, JsonTypeInfo<T> json, string what)
    {
        string problem;
        try
        {
            byte[] document = JsonSerializer.SerializeToUtf8Bytes(value, json);
            if (FindDifference(value, JsonSerializer.Deserialize(document, json), depth: 0) is not { } difference) return document;
            problem = what + difference;
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            problem = $"{failure.Message} Look for a computed property that throws (mark it [JsonIgnore]), or an ImmutableArray that was never set";
        }

        throw new NotSupportedException($"The {what} of type {typeof(T).Name} does not survive JSON: {problem}.");
    }

    /// <summary>The instance fields of a type and its bases.</summary>
    public static IEnumerable<FieldInfo> FieldsOf(Type? type)
    {
        for (; type is not null; type = type.BaseType)
        {
            foreach (FieldInfo field in type.GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly))
                yield return field;
        }
    }

    /// <summary>Of a property's backing field, the property's.</summary>
    public static string NameOf(FieldInfo field) => field.Name.Split('>')[0].TrimStart('<');

    private static string? FindDifference(object? written, object? read, int depth)
    {
        const string Changed = " comes back with another value. It must be a public property with init, or a parameter of the record; a string must be valid Unicode";
        if (ReferenceEquals(written, read)) return null;
        if (written is null || read is null || depth > 2 * DepthMax) return Changed;
        if (written is IConvertible) return written.Equals(read) ? null : Changed;
        if (written is byte[] bytes && read is byte[] again) return bytes.AsSpan().SequenceEqual(again) ? null : Changed;
        if (written is IEnumerable items && read is IEnumerable others) return FindDifferenceOfItems(items, others, depth);
        Type type = written.GetType();
        if (type != read.GetType()) return $" is a {type.Name} and comes back as a {read.GetType().Name}. Name it in a [JsonDerivedType] of that type";
        if (IsPlain(type)) return written.Equals(read) || written is JsonElement or ReadOnlyMemory<byte> or Memory<byte> ? null : Changed;
        foreach (FieldInfo field in FieldsOf(type))
        {
            if (FindDifference(field.GetValue(written), field.GetValue(read), depth + 1) is { } inner) return $".{NameOf(field)}{inner}";
        }

        return null;
    }

    private static string? FindDifferenceOfItems(IEnumerable written, IEnumerable read, int depth)
    {
        foreach (string name in (ReadOnlySpan<string>)["KeyComparer", "ValueComparer", "Comparer"])
        {
            if (written.GetType() == read.GetType() && written.GetType().GetProperty(name) is { } rule && !Equals(rule.GetValue(written), rule.GetValue(read)))
                return " loses its comparer. Use the default one, and normalise the keys instead";
        }

        IEnumerator others = read.GetEnumerator();
        foreach (object? item in written)
        {
            if (!others.MoveNext()) return " loses items. It must be a public property with init, or a parameter of the record";
            if (FindDifference(item, others.Current, depth + 1) is { } inner) return $"[]{inner}";
        }

        return others.MoveNext() ? " gains items" : null;
    }

    /// <summary>A value of .NET itself, such as a Guid or a Uri, and no pair or tuple.</summary>
    private static bool IsPlain(Type type) => type.Namespace is "System" or "System.Text.Json" && !type.Name.Contains("Tuple", StringComparison.Ordinal);
}
