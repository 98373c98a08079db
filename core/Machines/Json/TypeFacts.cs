using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace DEngine.Core.StateMachine.Json;

/// <summary>Caches information about a type that is obtained through reflection.</summary>
internal sealed class TypeFacts
{
    private const string Unused = "A field that was trimmed away holds nothing, and the comparers of the collections of a state are kept.";
    private const BindingFlags OwnFields = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConcurrentDictionary<Type, TypeFacts> Known = new();
    private static readonly string[] ComparerNames = ["KeyComparer", "ValueComparer", "Comparer"];

#pragma warning disable RS0030 // Date and time types are only inspected here, as application values. No clock is read.
    private static readonly Type[] AlwaysSaved =
    [
        typeof(bool), typeof(char), typeof(string), typeof(byte), typeof(sbyte), typeof(short), typeof(ushort), typeof(int), typeof(uint),
        typeof(long), typeof(ulong), typeof(Int128), typeof(UInt128), typeof(decimal), typeof(double), typeof(float), typeof(Half),
        typeof(Guid), typeof(TimeSpan), typeof(DateTimeOffset), typeof(DateOnly), typeof(TimeOnly),
    ];
#pragma warning restore RS0030

    [DynamicDependency(DynamicallyAccessedMemberTypes.PublicProperties, typeof(ImmutableSortedDictionary<,>))]
    [DynamicDependency(DynamicallyAccessedMemberTypes.PublicProperties, typeof(ImmutableSortedSet<>))]
    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = Unused)]
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = Unused)]
    [UnconditionalSuppressMessage("Trimming", "IL2111", Justification = Unused)]
    private TypeFacts(Type type)
    {
        List<FieldInfo> fields = [];
        for (Type? level = type; level is not null; level = level.BaseType) fields.AddRange(level.GetFields(OwnFields));
        Fields = [.. fields];
        IsPlain = type.Namespace is "System" or "System.Text.Json" && !type.Name.Contains("Tuple", StringComparison.Ordinal);
        if (!type.IsAssignableTo(typeof(System.Collections.IEnumerable))) return;
        Comparers = [.. ComparerNames.Select(type.GetProperty).OfType<PropertyInfo>()];
        TextOrder =
            Array.Find(Comparers, comparer => Is(comparer.PropertyType, typeof(IComparer<>)) && HoldsText(comparer.PropertyType.GenericTypeArguments[0]));
        HasRandomOrder = IsHashTable(type) && type.GenericTypeArguments[0] is { IsPrimitive: false, IsEnum: false } key && key != typeof(Guid);
    }

    /// <summary>The instance fields of the type and its bases.</summary>
    public FieldInfo[] Fields { get; }

    /// <summary>Whether the type is one of .NET's own values, such as a Guid or a Uri, and is not a pair or a tuple.</summary>
    public bool IsPlain { get; }

    public PropertyInfo[] Comparers { get; } = [];

    /// <summary>The comparer of a collection that is sorted by strings, or by tuples with strings.</summary>
    public PropertyInfo? TextOrder { get; }

    /// <summary>Whether the type is a collection that is ordered by hash codes which differ between processes.</summary>
    public bool HasRandomOrder { get; }

    public static TypeFacts Of(Type type) => Known.GetOrAdd(type, static type => new TypeFacts(type));

    /// <summary>Returns the field with a name, or null if the type has no such field or reflection cannot see it.</summary>
    public FieldInfo? FieldNamed(string name) => Array.Find(Fields, field => field.Name == name);

    /// <summary>Returns whether every value of a type survives a JSON round trip, provided that the application has no converter for it.</summary>
    public static bool IsAlwaysSaved(Type type) => AlwaysSaved.Contains(type);

    public static bool IsHashTable(Type type) => Is(type, typeof(ImmutableDictionary<,>)) || Is(type, typeof(ImmutableHashSet<>));

    /// <summary>Returns the name of a field or, for a property's backing field, the name of the property.</summary>
    public static string NameOf(FieldInfo field) => field.Name.Split('>')[0].TrimStart('<');

    /// <summary>Returns the name of a type with its type arguments, such as <c>List&lt;Order&gt;</c>.</summary>
    public static string NameOf(Type type) =>
        type.Name.Split('`') is [var name, _] ? $"{name}<{string.Join(", ", type.GenericTypeArguments.Select(NameOf))}>" : type.Name;

    public static bool Is(Type type, Type definition) => type.IsGenericType && type.GetGenericTypeDefinition() == definition;

    private static bool HoldsText(Type key) => key == typeof(string) || (key.IsAssignableTo(typeof(ITuple)) && key.GenericTypeArguments.Any(HoldsText));
}
