using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Operations;

namespace DEngine.Analyzers.Determinism;

/// <summary>Finds the members that C# runs although the code does not name them, such as an operator, or Dispose at the end of a using.</summary>
internal sealed class ImplicitCalls(ProjectIndex project, Dispatch dispatch)
{
    public IEnumerable<ISymbol?> CalleesOf(IOperation operation) => operation switch
    {
        IObjectCreationOperation creation => Construction(creation.Type, creation.Initializer),
        IWithOperation { Type: { IsRecord: true, IsReferenceType: true } record } => CopyConstructors(record),
        { Kind: Operations.CollectionExpression, Type: { } type } => CollectionExpressionCalls(type, operation),
        { Kind: Operations.Spread } => Enumeration(operation.ChildOperations.First().WithoutConversions().Type),
        IArgumentOperation { Parameter: { Type.Name: "IEnumerable" } parameter } argument when parameter.IsIn("System") =>
            Enumeration(argument.Value.WithoutConversions().Type),
        IForEachLoopOperation { Syntax: CommonForEachStatementSyntax syntax } loop => Loop(loop, syntax),
        IUsingOperation block => Disposal(block.Resources),
        IUsingDeclarationOperation declaration => Disposal(declaration.DeclarationGroup),
        IDeconstructionAssignmentOperation { Syntax: AssignmentExpressionSyntax syntax } =>
            Deconstruction(operation.SemanticModel.GetDeconstructionInfo(syntax)),
        IRecursivePatternOperation pattern => Calls(pattern.DeconstructSymbol),
        IListPatternOperation pattern => Calls(pattern.LengthSymbol, pattern.Patterns.IsEmpty ? null : pattern.IndexerSymbol),
        ISlicePatternOperation pattern => Calls(pattern.SliceSymbol),
        IImplicitIndexerReferenceOperation element => Calls(element.LengthSymbol, element.IndexerSymbol, SetterOf(element)),
        IEventAssignmentOperation { EventReference: IEventReferenceOperation { Event: var raised } } change =>
            Calls(change.Adds ? raised.AddMethod : raised.RemoveMethod),
        IBinaryOperation binary => Calls(binary.OperatorMethod).Concat(ShortCircuit(binary)),
        ITupleBinaryOperation { LeftOperand.Type: INamedTypeSymbol tuple } comparison => tuple.TypeArguments
            .SelectMany(part => dispatch.MethodsOf(part, comparison.OperatorKind == BinaryOperatorKind.Equals ? "op_Equality" : "op_Inequality")),
        IUnaryOperation unary => Calls(unary.OperatorMethod),
        ICompoundAssignmentOperation compound => Calls(compound.OperatorMethod, compound.InConversion.MethodSymbol, compound.OutConversion.MethodSymbol),
        IIncrementOrDecrementOperation step => Calls(step.OperatorMethod),
        IConversionOperation conversion => Calls(conversion.OperatorMethod),
        ICoalesceOperation coalesce => Calls(coalesce.ValueConversion.MethodSymbol),
        _ => [],
    };

    private static IMethodSymbol? SetterOf(IImplicitIndexerReferenceOperation element) =>
        (element.Parent as IAssignmentOperation)?.Target == element ? (element.IndexerSymbol as IPropertySymbol)?.SetMethod : null;

    /// <summary>Returns the methods that calls to these methods, or reads of these properties, can run.</summary>
    private IEnumerable<ISymbol> Calls(params ISymbol?[] members) =>
        members.SelectMany(member => dispatch.TargetsOn(type: null, (member as IPropertySymbol)?.GetMethod ?? member as IMethodSymbol));

    private IEnumerable<ISymbol> ShortCircuit(IBinaryOperation binary) => binary.OperatorKind switch
    {
        BinaryOperatorKind.ConditionalAnd => dispatch.MethodsOf(binary.OperatorMethod?.ContainingType, "op_False"),
        BinaryOperatorKind.ConditionalOr => dispatch.MethodsOf(binary.OperatorMethod?.ContainingType, "op_True"),
        _ => [],
    };

    /// <summary>
    /// Returns the base class constructors that are called implicitly, and the initializers of the members that the object creation does not set itself.
    /// </summary>
    private IEnumerable<ISymbol?> Construction(ITypeSymbol? created, IObjectOrCollectionInitializerOperation? initializer)
    {
        HashSet<string?> given = [.. initializer?.Initializers.Select(static set => (set as ISimpleAssignmentOperation)?.Target.Member()?.Name) ?? []];
        bool callsBaseImplicitly = false;
        foreach (INamedTypeSymbol type in created.AndBases().TakeWhile(type => type.IsInSource(project.Compilation)))
        {
            IMethodSymbol? parameterless = type.InstanceConstructors.FirstOrDefault(static constructor => constructor.Parameters.IsEmpty);
            if (callsBaseImplicitly) yield return parameterless;
            callsBaseImplicitly = parameterless is { IsImplicitlyDeclared: true };
            foreach (ISymbol member in type.GetMembers())
            {
                if (member is IFieldSymbol or IPropertySymbol && !member.IsStatic && !given.Contains(member.Name)) yield return member;
            }
        }

        // A loop may see its enumerator only as an IEnumerator, so the enumerator's methods are checked where it is created.
        foreach (ISymbol step in dispatch.TargetsAs(created, "IEnumerator")) yield return step;
    }

    private IEnumerable<ISymbol> CopyConstructors(ITypeSymbol record) =>
        from type in record.AndBases().Concat(project.SubtypesOf(record))
        from constructor in type.InstanceConstructors
        where constructor.Parameters.Length == 1 && SymbolEqualityComparer.Default.Equals(constructor.Parameters[0].Type, type)
        select constructor;

    /// <summary>Returns what a collection expression calls: the builder that its type names, or otherwise a constructor and an Add for each item.</summary>
    private IEnumerable<ISymbol?> CollectionExpressionCalls(ITypeSymbol type, IOperation collection)
    {
        if (type is not INamedTypeSymbol named || !type.IsInSource(project.Compilation)) return [];
        if (type.GetAttributes().FirstOrDefault(static attribute => attribute.AttributeClass?.Name == "CollectionBuilderAttribute") is { } builder)
        {
            return dispatch.MethodsOf(builder.ConstructorArguments[0].Value as ITypeSymbol, builder.ConstructorArguments[1].Value as string ?? "")
                .Where(static method => method.Parameters.Length == 1 && method.Parameters[0].Type.Name == "ReadOnlySpan");
        }

        IMethodSymbol[] adds = [.. collection.SemanticModel!.LookupSymbols(collection.Syntax.SpanStart, type, "Add", includeReducedExtensionMethods: true)
            .OfType<IMethodSymbol>().Where(TakesOneItem)];
        return Construction(type, initializer: null)
            .Prepend(named.InstanceConstructors.OrderBy(static constructor => constructor.Parameters.Length).FirstOrDefault())
            .Concat(collection.ChildOperations.SelectMany(AddsOf).SelectMany(add => dispatch.TargetsOn(type, add)));

        IEnumerable<IMethodSymbol> AddsOf(IOperation item) =>
            Array.Find(adds, add => SymbolEqualityComparer.Default.Equals(add.Parameters[0].Type, item.Type)) is { } exact ? [exact] : adds;

        static bool TakesOneItem(IMethodSymbol method) =>
            !method.Parameters.IsEmpty && method.Parameters.Skip(1).All(static parameter => parameter.IsOptional || parameter.IsParams);
    }

    private IEnumerable<ISymbol> Enumeration(ITypeSymbol? collection) => dispatch.TargetsAs(collection, "IEnumerable");

    private IEnumerable<ISymbol?> Loop(IForEachLoopOperation loop, CommonForEachStatementSyntax syntax)
    {
        ForEachStatementInfo info = loop.SemanticModel.GetForEachStatementInfo(syntax);
        IMethodSymbol?[] steps = [info.MoveNextMethod, info.CurrentProperty?.GetMethod, info.DisposeMethod];
        return dispatch.Targets(info.GetEnumeratorMethod, loop.Collection)
            .Concat(steps.SelectMany(step => dispatch.TargetsOn(info.GetEnumeratorMethod?.ReturnType, step)))
            .Concat(Calls(info.ElementConversion.MethodSymbol))
            .Concat(syntax is ForEachVariableStatementSyntax parts ? Deconstruction(loop.SemanticModel.GetDeconstructionInfo(parts)) : []);
    }

    private IEnumerable<ISymbol> Deconstruction(DeconstructionInfo info) =>
        Calls(info.Method, info.Conversion?.MethodSymbol).Concat(info.Nested.SelectMany(Deconstruction));

    private IEnumerable<ISymbol> Disposal(IOperation resources)
    {
        IEnumerable<IOperation?> values = resources is IVariableDeclarationGroupOperation group
            ? group.Declarations.SelectMany(static line => line.Declarators).Select(static variable => variable.GetVariableInitializer()?.Value)
            : [resources];

        // A ref struct needs no interface to be disposed of.
        return values.Select(static value => value?.WithoutConversions().Type.WithoutNullable()).SelectMany(type => type is { IsRefLikeType: true }
            ? dispatch.MethodsOf(type, "Dispose").Where(static method => method.Parameters.IsEmpty)
            : dispatch.TargetsAs(type, "IDisposable"));
    }
}
