using Microsoft.CodeAnalysis;

namespace DEngine.Analyzers.Determinism;

/// <summary>Breaks down the default equality of a type into its parts. Records, structs and tuples are equal if their members are.</summary>
internal static class EqualityParts
{
    /// <summary>
    /// Returns the types within this type that have an application-defined Equals or are compared by reference. Plain values are omitted. Each result includes
    /// the member that holds the part, which is null for the type itself.
    /// </summary>
    public static IEnumerable<(ITypeSymbol Type, ISymbol? Member)> Of(ITypeSymbol? type) => Of(type, member: null, new(SymbolEqualityComparer.Default));

    /// <summary>Returns the methods with this name that the application has written for a type, including explicit interface implementations.</summary>
    public static IEnumerable<IMethodSymbol> OwnMethods(ITypeSymbol type, string name) => type.IsIn("System") ? [] : type.GetMembers().OfType<IMethodSymbol>()
        .Where(method => !method.IsStatic && method.Name.Split('.').Last() == name && method.IsHandwritten());

    /// <summary>Returns whether the type is a .NET collection, or a struct that only points to its data.</summary>
    public static bool IsCollection(ITypeSymbol type) => type is IArrayTypeSymbol || (type.IsIn("System") && !type.IsString()
        && (type.Name is "JsonElement" or "Memory" or "ReadOnlyMemory" || type.AllInterfaces.Any(static interfaceType => interfaceType.Name == "IEnumerable")));

    private static IEnumerable<(ITypeSymbol, ISymbol?)> Of(ITypeSymbol? declared, ISymbol? member, HashSet<ITypeSymbol> seen)
    {
        if (declared.WithoutNullable() is not { } type || type.IsNestedTooDeeply() || !seen.Add(type)) return [];
        if (type is ITypeParameterSymbol || IsCollection(type)) return [(type, member)];
        if (type is INamedTypeSymbol named && type.IsIn("System"))
            return type.Name is "ValueTuple" or "Tuple" or "KeyValuePair" ? named.TypeArguments.SelectMany(part => Of(part, member, seen)) : [];
        return OfExactly(type, member, seen).Concat(SavedTypes.DerivedTypesOf(type).SelectMany(kind => Of(kind, member, seen)));
    }

    private static IEnumerable<(ITypeSymbol, ISymbol?)> OfExactly(ITypeSymbol type, ISymbol? member, HashSet<ITypeSymbol> seen)
    {
        if (type.TypeKind is not (TypeKind.Class or TypeKind.Struct)) return [];
        INamedTypeSymbol? withEquals = type.AndBases().FirstOrDefault(static owner => OwnMethods(owner, "Equals").Any());
        if (!type.IsRecord && !type.IsValueType && !type.IsAnonymousType) return withEquals is null && type.IsAbstract ? [] : [(withEquals ?? type, member)];

        // A derived record compares its own members, and leaves the others to its base.
        IEnumerable<(ITypeSymbol, ISymbol?)> parts = type.AndBases()
            .TakeWhile(owner => !SymbolEqualityComparer.Default.Equals(owner, withEquals))
            .SelectMany(DataOf)
            .SelectMany(data => Of(data.TypeOfValue(), type.IsAnonymousType ? member : data, seen));
        return withEquals is null ? parts : parts.Append((withEquals, member));
    }

    /// <summary>
    /// Returns the members that hold a type's data. The compiler hides another assembly's private fields, so for such a type the properties with a setter are
    /// used instead.
    /// </summary>
    private static IEnumerable<ISymbol> DataOf(INamedTypeSymbol type)
    {
        bool showsFields = !type.DeclaringSyntaxReferences.IsEmpty && !type.IsAnonymousType;
        return type.GetMembers().Where(static member => !member.IsStatic).Select(member => member switch
        {
            IFieldSymbol field when showsFields || field.CanBeReferencedByName => field.AssociatedSymbol ?? field,
            IPropertySymbol { IsIndexer: false } property when !showsFields && (type.IsAnonymousType || !property.IsReadOnly) => property,
            _ => null,
        }).OfType<ISymbol>();
    }
}
