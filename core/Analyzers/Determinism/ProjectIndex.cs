using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Operations;

namespace DEngine.Analyzers.Determinism;

/// <summary>Finds the code of a member, the uses of a symbol and the subtypes of a type. Each index is built once, when it is first needed.</summary>
internal sealed class ProjectIndex(Compilation compilation, CancellationToken cancellationToken)
{
    private readonly Dictionary<SyntaxTree, SemanticModel> _models = [];
    private readonly Dictionary<string, ILookup<ISymbol?, IOperation>> _memberUses = [];
    private readonly Dictionary<IOperation, ILookup<ISymbol?, IOperation>> _variableUses = [];
    private ILookup<string, SimpleNameSyntax>? _names;
    private ILookup<ISymbol?, INamedTypeSymbol>? _subtypes;

    public Compilation Compilation => compilation;

    public IEnumerable<INamedTypeSymbol> Types => TypesIn(compilation.Assembly.GlobalNamespace);

    /// <summary>Returns the body of a method, or the initializer of a field or property, or null if the project has none.</summary>
    public IOperation? CodeOf(ISymbol member)
    {
        member = (member.OriginalDefinition as IMethodSymbol)?.PartialImplementationPart ?? member.OriginalDefinition;
        if (member.IsImplicitlyDeclared || !member.IsInSource(compilation)) return null;
        SyntaxNode? code = member.DeclaringSyntaxReferences.FirstOrDefault()?.GetSyntax(cancellationToken) switch
        {
            VariableDeclaratorSyntax field => field.Initializer,
            PropertyDeclarationSyntax property => property.Initializer,
            ParameterSyntax => null,
            var declaration => declaration,
        };
        return code is null ? null : OperationAt(code);
    }

    /// <summary>Returns the references to a field or property, or the calls to a method, in the whole project.</summary>
    public IEnumerable<IOperation> UsesOf(ISymbol member)
    {
        if (member is IFieldSymbol { AssociatedSymbol: IPropertySymbol property }) return UsesInGetter(member, property);
        _names ??= compilation.SyntaxTrees
            .SelectMany(tree => tree.GetRoot(cancellationToken).DescendantNodes().OfType<SimpleNameSyntax>())
            .ToLookup(static name => name.Identifier.ValueText);
        if (!_memberUses.TryGetValue(member.Name, out ILookup<ISymbol?, IOperation>? uses))
        {
            _memberUses[member.Name] = uses = _names[member.Name].Select(UseAt).OfType<IOperation>()
                .ToLookup(static use => use.Member()?.OriginalDefinition, SymbolEqualityComparer.Default);
        }

        return uses[member.OriginalDefinition];
    }

    /// <summary>Returns the references to a local variable or parameter within the member that contains the operation <paramref name="near"/>.</summary>
    public IEnumerable<IOperation> UsesOf(ISymbol variable, IOperation near)
    {
        IOperation root = near.Root();
        if (!_variableUses.TryGetValue(root, out ILookup<ISymbol?, IOperation>? uses))
            _variableUses[root] = uses = root.Descendants().ToLookup(VariableOf, SymbolEqualityComparer.Default);
        return uses[variable.OriginalDefinition];

        static ISymbol? VariableOf(IOperation use) => (use as ILocalReferenceOperation)?.Local ?? (ISymbol?)(use as IParameterReferenceOperation)?.Parameter;
    }

    /// <summary>Returns the project's types that derive from a class, directly or indirectly, or that implement an interface.</summary>
    public IEnumerable<INamedTypeSymbol> SubtypesOf(ITypeSymbol type)
    {
        _subtypes ??= Types
            .SelectMany(static subtype => subtype.BaseType.AndBases().Concat(subtype.AllInterfaces), static (subtype, supertype) => (subtype, supertype))
            .ToLookup(static pair => pair.supertype.OriginalDefinition, static pair => pair.subtype, SymbolEqualityComparer.Default);
        return _subtypes[type.OriginalDefinition];
    }

    private static IEnumerable<INamedTypeSymbol> TypesIn(INamespaceOrTypeSymbol container) => container is INamedTypeSymbol type
        ? type.GetTypeMembers().SelectMany(TypesIn).Prepend(type)
        : container.GetMembers().OfType<INamespaceOrTypeSymbol>().SelectMany(TypesIn);

    /// <summary>
    /// Returns the uses of a backing field in its property's getter. The <c>field</c> keyword is not a name, so the name index does not find them. Uses in the
    /// setter are omitted, because each use of the setter is a use of the property.
    /// </summary>
    private IEnumerable<IOperation> UsesInGetter(ISymbol field, IPropertySymbol property) =>
        (property.GetMethod is { } getter ? CodeOf(getter) : null).Descendants()
        .Where(use => SymbolEqualityComparer.Default.Equals(use.Member()?.OriginalDefinition, field.OriginalDefinition));

    private IOperation? UseAt(SimpleNameSyntax name)
    {
        SyntaxNode use = name.Parent is MemberBindingExpressionSyntax || (name.Parent as MemberAccessExpressionSyntax)?.Name == name ? name.Parent! : name;
        return OperationAt(use.Parent is InvocationExpressionSyntax call ? call : use);
    }

    private IOperation? OperationAt(SyntaxNode node)
    {
        // Binding on demand analyzes only the code that a state machine reaches. Operation callbacks would run for every method in the project.
#pragma warning disable RS1030
        if (!_models.TryGetValue(node.SyntaxTree, out SemanticModel? model)) _models[node.SyntaxTree] = model = compilation.GetSemanticModel(node.SyntaxTree);
#pragma warning restore RS1030
        return model.GetOperation(node, cancellationToken);
    }
}
