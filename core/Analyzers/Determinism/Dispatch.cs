using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace DEngine.Analyzers.Determinism;

/// <summary>Finds the project's methods that a call can run.</summary>
internal sealed class Dispatch(ProjectIndex project)
{
    private readonly Dictionary<ISymbol, HashSet<ISymbol>> _receiverTypes = new(SymbolEqualityComparer.Default);

    public IEnumerable<ISymbol> Targets(IMethodSymbol? method, IOperation? instance) =>
        method is not null && instance?.Syntax is BaseExpressionSyntax ? [method] : TargetsOn(instance?.WithoutConversions().Type, method);

    public IEnumerable<ISymbol> TargetsOn(ITypeSymbol? type, IMethodSymbol? method)
    {
        if (method is null) return [];
        if (!method.IsVirtual && !method.IsAbstract && !method.IsOverride) return [method.ReducedFrom ?? method];
        ITypeSymbol receiver = type is INamedTypeSymbol known && !known.IsIn("System") ? known : method.ContainingType;

        // An object or an IEnumerable could be any type in the project. Following them all would warn about code that no state machine runs.
        return receiver.IsIn("System") ? [] : Overrides(method, receiver).Prepend(method);
    }

    /// <summary>Returns the methods that a type in the project runs for the methods of a .NET interface, such as IDisposable.</summary>
    public IEnumerable<ISymbol> TargetsAs(ITypeSymbol? type, string interfaceName)
    {
        if (type is null || !type.IsInSource(project.Compilation)) return [];

        // The members of IEnumerable<T> hide those of IEnumerable. No loop resets its enumerator.
        return type.AllInterfaces.Where(interfaceType => interfaceType.Name == interfaceName && interfaceType.IsIn("System"))
            .OrderByDescending(static interfaceType => interfaceType.Arity)
            .SelectMany(static interfaceType => interfaceType.GetMembers().OfType<IMethodSymbol>())
            .GroupBy(static method => method.Name)
            .Where(static methods => methods.Key != "Reset")
            .SelectMany(methods => TargetsOn(type, methods.First()));
    }

    public IEnumerable<IMethodSymbol> MethodsOf(ITypeSymbol? type, string name) => type is not null && type.IsInSource(project.Compilation)
        ? type.AndBases().SelectMany(ancestor => ancestor.GetMembers(name)).OfType<IMethodSymbol>()
        : [];

    /// <summary>
    /// Returns the methods that a virtual call can run on a receiver of this type. A second call for the same method and type returns nothing.
    /// </summary>
    public IEnumerable<IMethodSymbol> Overrides(IMethodSymbol method, ITypeSymbol receiver)
    {
        IMethodSymbol declared = FirstDeclaration(method);
        if (!_receiverTypes.TryGetValue(declared, out HashSet<ISymbol>? asked)) _receiverTypes[declared] = asked = new(SymbolEqualityComparer.Default);
        if (!asked.Add(receiver.OriginalDefinition)) return [];
        return project.SubtypesOf(receiver).Prepend(receiver).SelectMany(type => Implementations(declared, type));
    }

    private static IEnumerable<IMethodSymbol> Implementations(IMethodSymbol declared, ITypeSymbol type)
    {
        IEnumerable<IMethodSymbol> slots = declared.ContainingType.TypeKind != TypeKind.Interface ? [declared] : type.AllInterfaces
            .SelectMany(interfaceType => interfaceType.GetMembers(declared.Name))
            .Where(member => SymbolEqualityComparer.Default.Equals(member.OriginalDefinition, declared))
            .Select(type.FindImplementationForInterfaceMember)
            .OfType<IMethodSymbol>();
        return slots.Select(slot => type.AndBases().SelectMany(ancestor => ancestor.GetMembers(slot.Name)).OfType<IMethodSymbol>()
            .FirstOrDefault(candidate => SymbolEqualityComparer.Default.Equals(FirstDeclaration(candidate), FirstDeclaration(slot))) ?? slot);
    }

    private static IMethodSymbol FirstDeclaration(IMethodSymbol method)
    {
        while (method.OverriddenMethod is { } overridden) method = overridden;
        return method.OriginalDefinition;
    }
}
