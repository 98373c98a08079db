using Microsoft.CodeAnalysis;

namespace DEngine.Analyzers.Determinism;

/// <summary>Helper methods with which the rules inspect types and members.</summary>
internal static class Symbols
{
    public const string StateMachine = "DEngine.Core.StateMachine.IStateMachine";
    public const string VersionedStateMachine = "DEngine.Core.StateMachine.IVersionedStateMachine";
    public const string Service = "DEngine.ReplicatedService";
    public const string Database = "DEngine.ReplicatedDatabase";
    public const string JsonStateMachine = "DEngine.Core.StateMachine.JsonStateMachine";
    public const string ApplyContext = "DEngine.Core.StateMachine.ApplyContext";

    /// <summary>Returns the name with its namespace and without type arguments, such as System.Collections.Generic.List.</summary>
    public static string FullName(this ISymbol symbol) =>
        symbol.ContainingSymbol is null or INamespaceSymbol { IsGlobalNamespace: true } ? symbol.Name : $"{symbol.ContainingSymbol.FullName()}.{symbol.Name}";

    /// <summary>Returns the name to use in a message, such as DateTime.UtcNow or new Random.</summary>
    public static string ShortName(this ISymbol member) => member switch
    {
        IMethodSymbol { MethodKind: MethodKind.Constructor } => $"new {member.ContainingType.Name}",
        IMethodSymbol { MethodKind: MethodKind.LocalFunction } or IParameterSymbol => member.Name,
        IMethodSymbol { MethodKind: MethodKind.AnonymousFunction, Parameters.Length: > 1 } lambda =>
            $"{member.ContainingType.Name}'s handler of {lambda.Parameters[1].Type.Name}",
        IMethodSymbol { AssociatedSymbol: { } property } => property.ShortName(),
        IFieldSymbol { AssociatedSymbol: { } property } => property.ShortName(),

        // The name of an explicit implementation begins with that of its interface.
        _ => $"{member.ContainingType?.Name}.{member.Name.Split('.').Last()}",
    };

    public static bool IsInSource(this ISymbol symbol, Compilation compilation) =>
        SymbolEqualityComparer.Default.Equals(symbol.ContainingAssembly, compilation.Assembly);

    /// <summary>
    /// Returns whether a method is written in the application's source, in this project or another. A record's equality is not, because the compiler generates
    /// it.
    /// </summary>
    public static bool IsHandwritten(this IMethodSymbol method) => !method.IsImplicitlyDeclared && !method.IsIn("System")
        && !method.GetAttributes().Any(static attribute => attribute.AttributeClass?.Name == "CompilerGeneratedAttribute");

    public static ITypeSymbol? TypeOfValue(this ISymbol member) => (member as IPropertySymbol)?.Type ?? (member as IFieldSymbol)?.Type;

    /// <summary>
    /// Returns whether type arguments are nested too deeply. This ends the walk through a generic type that contains itself with ever deeper type arguments.
    /// </summary>
    public static bool IsNestedTooDeeply(this ITypeSymbol type, int levelsLeft = 8) =>
        levelsLeft == 0 || (type is IArrayTypeSymbol array ? array.ElementType.IsNestedTooDeeply(levelsLeft - 1)
            : type is INamedTypeSymbol named && named.TypeArguments.Any(argument => argument.IsNestedTooDeeply(levelsLeft - 1)));

    public static bool IsIn(this ISymbol symbol, string space) => symbol.FullName().StartsWith(space + ".", StringComparison.Ordinal);

    public static bool IsNamed(this ITypeSymbol? type, string fullName) =>
        type is not null && fullName.EndsWith(type.Name, StringComparison.Ordinal) && type.FullName() == fullName;

    public static IEnumerable<INamedTypeSymbol> AndBases(this ITypeSymbol? type)
    {
        for (INamedTypeSymbol? next = type as INamedTypeSymbol ?? type?.BaseType; next is not null; next = next.BaseType) yield return next;
    }

    public static bool DerivesFrom(this ITypeSymbol? type, string fullName) => type.AndBases().Any(ancestor => ancestor.IsNamed(fullName));

    public static bool IsStateMachine(this ITypeSymbol? type) =>
        type is not null && type.AllInterfaces.Any(static interfaceType => interfaceType.IsNamed(StateMachine));

    public static bool TakesContext(this IMethodSymbol method) => method.Parameters.Any(static parameter => parameter.Type.IsNamed(ApplyContext));

    public static ITypeSymbol? WithoutNullable(this ITypeSymbol? type) =>
        type is INamedTypeSymbol { OriginalDefinition.SpecialType: SpecialType.System_Nullable_T } nullable ? nullable.TypeArguments[0] : type;

    public static bool IsInteger(this ITypeSymbol? type) => type.WithoutNullable()?.SpecialType is >= SpecialType.System_SByte and <= SpecialType.System_UInt64;

    public static bool IsFloatingPoint(this ITypeSymbol? type) => type.WithoutNullable()?.SpecialType is SpecialType.System_Single or SpecialType.System_Double;

    public static bool IsString(this ITypeSymbol? type) => type?.SpecialType == SpecialType.System_String;

    /// <summary>Returns whether the type is a .NET set or dictionary, sorted or hashed, or the builder of one.</summary>
    public static bool IsSetOrDictionary(this ITypeSymbol? type) =>
        type is not null && type.IsIn("System.Collections") && type.WithoutBuilder().Name is var name
        && (name.EndsWith("Set", StringComparison.Ordinal) || name.EndsWith("Dictionary", StringComparison.Ordinal) || name is "SortedList" or "ILookup");

    public static ITypeSymbol WithoutBuilder(this ITypeSymbol type) => type is { Name: "Builder", ContainingType: { } collection } ? collection : type;

    public static ITypeSymbol? FirstTypeArgument(this ITypeSymbol? type) => (type as INamedTypeSymbol)?.TypeArguments.FirstOrDefault();

    /// <summary>Returns the type of the keys by which a .NET call such as OrderBy or List.Sort sorts, or null for any other call.</summary>
    public static ITypeSymbol? SortKey(this IMethodSymbol method)
    {
        bool isSort = method.Name is "Order" or "OrderDescending" or "OrderBy" or "OrderByDescending" or "ThenBy" or "ThenByDescending"
            or "Min" or "Max" or "MinBy" or "MaxBy" or "Sort" or "BinarySearch";
        if (!isSort || !method.IsIn("System")) return null;
        if (method.Name is "Min" or "Max") return method.ReturnType;
        return method.TypeArguments.IsEmpty ? method.ContainingType.WithoutBuilder().FirstTypeArgument()
            : method.Name == "Sort" ? method.TypeArguments[0]
            : method.TypeArguments.Last();
    }
}
