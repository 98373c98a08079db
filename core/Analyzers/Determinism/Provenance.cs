using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace DEngine.Analyzers.Determinism;

/// <summary>
/// Traces two compared values back to their sources. An item that a command takes from a collection is the same object as the item in that collection, on every
/// node. A restore breaks the sharing of an object only between two locations in the state.
/// </summary>
internal static class Provenance
{
    private const int StepsMax = 32;

    /// <summary>Returns the risk that comparing these values by reference gives a different result after a restore.</summary>
    /// <param name="one">An operand, or the collection that is searched.</param>
    /// <param name="other">The other operand, or the item that is searched for.</param>
    /// <param name="isSearch">Whether <paramref name="one"/> is a collection that is searched.</param>
    public static Risk RiskOf(IOperation one, IOperation other, bool isSearch)
    {
        List<IOperation> first = StepsBack(one), second = StepsBack(other);
        IOperation source = first.Last();
        if (!source.Syntax.IsEquivalentTo(second.Last().Syntax, topLevel: false)) return Risk.Likely;

        // Two versions of one value, as in "has Remove changed the list?".
        if (!isSearch && IsOfType(first[0], source) && IsOfType(second[0], source)) return Risk.None;

        // Two items that were selected by key or position, as in orders[a] == orders[b], may share parts on some nodes but not on others.
        if (!isSearch && !first.Concat(second).Any(IsEachItem)) return Risk.Likely;

        // An earlier item may equal the target item on some nodes but not on others. The first match of a search has no such earlier item.
        bool isFirstMatch = first.Concat(second)
            .Any(static step => step.Member()?.Name is "Find" or "First" or "FirstOrDefault" or "Single" or "SingleOrDefault");
        return isFirstMatch ? Risk.None : Risk.Possible;
    }

    private static bool IsOfType(IOperation value, IOperation other) => SymbolEqualityComparer.Default.Equals(value.Type, other.Type);

    private static bool IsEachItem(IOperation step) =>
        step is IParameterReferenceOperation { Parameter.ContainingSymbol: IMethodSymbol { MethodKind: MethodKind.AnonymousFunction } }
        || (step is ILocalReferenceOperation variable && DeclarationOf(variable)?.Parent is IForEachLoopOperation);

    private static List<IOperation> StepsBack(IOperation value)
    {
        List<IOperation> steps = [];
        for (IOperation? step = value; step is not null && steps.Count < StepsMax; step = SourceOf(steps.Last())) steps.Add(step.WithoutConversions());
        return steps;
    }

    /// <summary>
    /// Returns the collection that a value is an item or a selection of, or the value that it is a modified copy of. Returns null if the trace ends here.
    /// </summary>
    private static IOperation? SourceOf(IOperation value) => value switch
    {
        ILocalReferenceOperation variable => SourceOfVariable(DeclarationOf(variable)),
        IParameterReferenceOperation parameter => ItemsGivenTo(parameter),
        ICoalesceOperation { WhenNull: var fallback } choice when fallback.WithoutConversions() is IThrowOperation => choice.Value,
        IWithOperation copy => copy.Operand,
        IArrayElementReferenceOperation element => element.ArrayReference,
        { Kind: Operations.CollectionExpression or Operations.Spread, ChildOperations.Count: 1 } => value.ChildOperations.First(),
        IInvocationOperation { TargetMethod.Name: "Select" or "SelectMany" or "Concat" or "Union" or "Zip" } => null,
        IInvocationOperation or IPropertyReferenceOperation when value.Member()!.IsIn("System") => value.Receiver(),
        IInvocationOperation call => call.Inputs().FirstOrDefault(input => IsOfType(input, call)),
        _ => null,
    };

    private static IOperation? DeclarationOf(ILocalReferenceOperation variable) =>
        variable.Root().Descendants().FirstOrDefault(candidate => SymbolEqualityComparer.Default.Equals(variable.Local, candidate switch
        {
            IVariableDeclaratorOperation declarator => declarator.Symbol,
            IDeclarationPatternOperation pattern => pattern.DeclaredSymbol,
            IRecursivePatternOperation pattern => pattern.DeclaredSymbol,
            ILocalReferenceOperation { IsDeclaration: true } declared => declared.Local,
            _ => null,
        }));

    private static IOperation? SourceOfVariable(IOperation? declaration) => declaration?.Parent switch
    {
        IForEachLoopOperation loop => loop.Collection,
        IIsPatternOperation test => test.Value,
        INegatedPatternOperation { Parent: IIsPatternOperation test } => test.Value,
        IDeclarationExpressionOperation { Parent: IArgumentOperation { Parent: IInvocationOperation { TargetMethod.Name: "TryGetValue" } lookup } } =>
            lookup.Instance,
        _ => (declaration as IVariableDeclaratorOperation)?.GetVariableInitializer()?.Value,
    };

    /// <summary>Returns the collection whose items a .NET query passes to the lambda that has this parameter.</summary>
    private static IOperation? ItemsGivenTo(IParameterReferenceOperation reference)
    {
        for (IOperation? outer = reference; outer is not null; outer = outer.Parent)
        {
            if (outer is IAnonymousFunctionOperation lambda && SymbolEqualityComparer.Default.Equals(lambda.Symbol, reference.Parameter.ContainingSymbol))
                return lambda.Parent?.Consumer() is IInvocationOperation query && query.TargetMethod.IsIn("System") ? query.Receiver() : null;
        }

        return null;
    }
}
