using Microsoft.CodeAnalysis;

namespace DEngine.Analyzers.Determinism;

/// <summary>Finds the types that every node serializes as JSON, and the getters that serialization runs.</summary>
internal sealed class SavedTypes
{
    private const string Serialization = "System.Text.Json.Serialization";

    /// <summary>The value of JsonIgnoreCondition.Always, which is also the default of JsonIgnore.</summary>
    private const int IgnoredAlways = 1;

    private readonly HashSet<ITypeSymbol> _types = new(SymbolEqualityComparer.Default);

    private SavedTypes(IEnumerable<ITypeSymbol?> roots)
    {
        Queue<ITypeSymbol?> pending = new(roots);
        while (pending.Count > 0)
        {
            if (pending.Dequeue() is not { } type || type.IsNestedTooDeeply() || !_types.Add(type)) continue;
            foreach (ITypeSymbol? part in PartsOf(type)) pending.Enqueue(part);
        }
    }

    public IEnumerable<IMethodSymbol> Getters =>
        _types.SelectMany(WrittenMembersOf).Select(static member => (member as IPropertySymbol)?.GetMethod).OfType<IMethodSymbol>();

    /// <summary>Finds the state types of the project's services and JsonStateMachines, and all the types that they contain.</summary>
    public static SavedTypes OfStates(ProjectIndex project) => new(project.Types.SelectMany(Symbols.AndBases)
        .Where(static type => type.IsNamed(Symbols.Service) || type.IsNamed(Symbols.JsonStateMachine))
        .Select(Symbols.FirstTypeArgument));

    /// <summary>Finds the types that a command produces in addition to the state: its reply, events, calls and timers.</summary>
    public static SavedTypes OfResults(ProjectIndex project) => new(project.Types.SelectMany(ResultsNamedBy).Concat(ServiceHandlers.TimerCommands(project)));

    /// <summary>Returns the types that JsonDerivedType attributes declare on this type. No other derived type can be serialized in its place.</summary>
    public static IEnumerable<ITypeSymbol> DerivedTypesOf(ITypeSymbol type) =>
        AttributesOf(type, "JsonDerivedType").Select(static kind => kind.ConstructorArguments.FirstOrDefault().Value).OfType<ITypeSymbol>();

    public static bool HasConverter(ISymbol symbol) => AttributesOf(symbol, "JsonConverter").Any();

    public bool Contains(ITypeSymbol type) =>
        _types.Contains(type) || _types.Any(saved => saved.AndBases().Contains(type, SymbolEqualityComparer.Default));

    private static IEnumerable<ITypeSymbol> ResultsNamedBy(INamedTypeSymbol type)
    {
        foreach (INamedTypeSymbol contract in type.AllInterfaces.Concat(type.AndBases()))
        {
            if (contract.IsNamed("DEngine.IEvent") || contract.IsNamed("DEngine.ICall")) yield return type;
            else if (contract.Arity > 0 && (contract.IsNamed("DEngine.ICommand") || contract.IsNamed(Symbols.JsonStateMachine)))
                yield return contract.TypeArguments.Last();
        }
    }

    private static IEnumerable<ITypeSymbol?> PartsOf(ITypeSymbol type) => type switch
    {
        IArrayTypeSymbol array => [array.ElementType],
        INamedTypeSymbol named when named.IsIn("System") => named.TypeArguments,
        _ => WrittenMembersOf(type).Where(static member => !HasConverter(member)).Select(Symbols.TypeOfValue).Concat(DerivedTypesOf(type)),
    };

    private static IEnumerable<ISymbol> WrittenMembersOf(ITypeSymbol type) => HasConverter(type) ? [] : type.AndBases()
        .Where(static owner => !owner.IsIn("System"))
        .SelectMany(static owner => owner.GetMembers())
        .Where(static member => member is IFieldSymbol { IsStatic: false } or IPropertySymbol { IsStatic: false, IsIndexer: false })
        .GroupBy(static member => member.Name, static (_, overrides) => overrides.First())
        .Where(IsWritten);

    private static bool IsWritten(ISymbol member) =>
        (((member as IPropertySymbol)?.GetMethod ?? member).DeclaredAccessibility == Accessibility.Public || AttributesOf(member, "JsonInclude").Any())
        && !AttributesOf(member, "JsonIgnore").Any(static ignore => ignore.NamedArguments.All(static condition => condition.Value.Value is IgnoredAlways));

    private static IEnumerable<AttributeData> AttributesOf(ISymbol symbol, string name) =>
        symbol.GetAttributes().Where(attribute => attribute.AttributeClass.DerivesFrom($"{Serialization}.{name}Attribute"));
}
