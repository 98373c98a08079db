using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace DEngine.Analyzers.Determinism;

/// <summary>Finds the handlers that a project's services and replicated databases register, and those that are never registered.</summary>
internal static class ServiceHandlers
{
    private static readonly string[] BaseTypes = [Symbols.Service + "`1", Symbols.Database];

    /// <summary>The methods and lambdas that every replica runs.</summary>
    public static IEnumerable<IMethodSymbol> Replicated(ProjectIndex project) => GivenTo(project, "AddCommand", "AddTimer", "AddCall", "AddMigration");

    public static IEnumerable<IMethodSymbol> Queries(ProjectIndex project) => GivenTo(project, "AddQuery");

    public static IEnumerable<ITypeSymbol?> TimerCommands(ProjectIndex project) =>
        CallsOf(project, "AddTimer").Select(static call => (call.Member() as IMethodSymbol)?.TypeArguments.FirstOrDefault());

    /// <summary>Warns about each method that has the signature of a handler, but is not used anywhere in the project.</summary>
    public static IEnumerable<Diagnostic> NeverAdded(ProjectIndex project) =>
        from type in project.Types
        let state = type.AndBases().FirstOrDefault(static ancestor => ancestor.IsNamed(Symbols.Service)).FirstTypeArgument()
        where state is not null
        from method in type.GetMembers().OfType<IMethodSymbol>()

            // A subclass in another project may register a method that it inherits.
        where method is { MethodKind: MethodKind.Ordinary, IsOverride: false } && (method.DeclaredAccessibility == Accessibility.Private || !type.IsAbstract)
        let call = CallThatAdds(method, state)
        where call is not null && !project.UsesOf(method).Any()
        select Diagnostic.Create(Rules.NeverAdded, method.Locations[0], method.ShortName(), method.Parameters[1].Type.Name, $"{call}({method.Name})");

    private static IEnumerable<IOperation> CallsOf(ProjectIndex project, params string[] names) =>
        BaseTypes.Select(project.Compilation.GetTypeByMetadataName).OfType<INamedTypeSymbol>()
            .Where(type => project.SubtypesOf(type).Any())
            .SelectMany(type => type.GetMembers().Where(member => names.Contains(member.Name)).SelectMany(project.UsesOf));

    private static IEnumerable<IMethodSymbol> GivenTo(ProjectIndex project, params string[] names) => CallsOf(project, names)
        .SelectMany(static call => call.PassedArguments())
        .SelectMany(static argument => argument.Walk(static inner => inner is IBlockOperation))
        .Select(static handler => (handler as IAnonymousFunctionOperation)?.Symbol ?? (handler as IMethodReferenceOperation)?.Method)
        .OfType<IMethodSymbol>()
        .Where(handler => handler.IsInSource(project.Compilation));

    /// <summary>Returns the call that would register the method, or null if the method is not a handler.</summary>
    private static string? CallThatAdds(IMethodSymbol method, ITypeSymbol state)
    {
        if (method.Parameters.Length < 2 || !SymbolEqualityComparer.Default.Equals(method.Parameters[0].Type, state)) return null;
        ITypeSymbol message = method.Parameters[1].Type;
        ITypeSymbol? third = method.Parameters.ElementAtOrDefault(2)?.Type;
        if (third is null || (method.Parameters.Length == 3 && third.IsNamed("DEngine.QueryContext")))
            return ResultTypeOf("DEngine.IQuery") is { } result ? $"AddQuery<{message.Name}, {result}>" : null;
        if (!method.TakesContext()) return null;
        bool returnsState = SymbolEqualityComparer.Default.Equals(method.ReturnType, state);
        if (method.Parameters.Length == 4 && returnsState && third.IsNamed("DEngine.CallResult")) return $"AddCall<{message.Name}, {ArgumentOf(third)}>";
        if (method.Parameters.Length > 3) return null;
        if (returnsState) return $"AddTimer<{message.Name}>";
        return method.ReturnType.IsTupleType && ResultTypeOf("DEngine.ICommand") is { } reply ? $"AddCommand<{message.Name}, {reply}>" : null;

        string? ResultTypeOf(string contract) => ArgumentOf(message.AllInterfaces.FirstOrDefault(interfaceType => interfaceType.IsNamed(contract)));

        static string? ArgumentOf(ITypeSymbol? type) => type.FirstTypeArgument()?.ToDisplayString(SymbolDisplayFormat.MinimallyQualifiedFormat);
    }
}
