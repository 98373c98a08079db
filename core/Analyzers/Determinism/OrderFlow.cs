using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace DEngine.Analyzers.Determinism;

/// <summary>Tracks items that have no deterministic order through queries, variables and calls, to find out whether their order can affect a result.</summary>
internal sealed class OrderFlow(ProjectIndex project, Logging logging)
{
    private readonly Ties _ties = new(project, logging);
    private readonly Dictionary<ISymbol, Risk> _ofSets = new(SymbolEqualityComparer.Default);
    private readonly Dictionary<ISymbol, Risk> _ofSequences = new(SymbolEqualityComparer.Default);

    /// <param name="items">The collection, or a query over it.</param>
    /// <param name="isSet">
    /// Whether the items are a set or a dictionary, which may be stored or returned as it is. In a list, the order has become part of the value.
    /// </param>
    public Risk RiskOf(IOperation items, bool isSet)
    {
        if (items.IsAssigned()) return Risk.None;
        if (items.StoredIn() is { } variable) return RiskOfVariable(variable, variable.Type, items, isSet);
        return items.Parent switch
        {
            IConversionOperation or IConditionalOperation or ICoalesceOperation => RiskOf(items.Parent, isSet),
            IConditionalAccessOperation access => access.Operation == items ? Risk.None : RiskOf(access, isSet),
            IPropertyReferenceOperation { Property.Name: "Keys" or "Values" } view => RiskOf(view, isSet: false),
            IPropertyReferenceOperation { Property.IsIndexer: false } or IBinaryOperation or IIsPatternOperation or IExpressionStatementOperation => Risk.None,
            IForEachLoopOperation loop => Highest(loop.Body.Walk(IsIrrelevantInLoop).Select(step => RiskInLoop(step, loop))),
            { Kind: Operations.Spread, Parent: { } collection } => RiskOfCopy(collection),
            IInvocationOperation call => RiskInCall(call, parameter: null, isSet),
            IArgumentOperation { Parent: { } call } argument => RiskInCall(call, argument.Parameter, isSet),
            IReturnOperation { Kind: OperationKind.Return } result => RiskOfReturning(result, isSet),
            _ => isSet ? Risk.None : Risk.Likely,
        };
    }

    private static Risk Highest(IEnumerable<Risk> risks) => risks.DefaultIfEmpty().Max();

    private static bool IsDeclaredIn(IOperation target, IOperation loop) =>
        target is ILocalReferenceOperation variable && variable.Local.Locations.Any(place => loop.Syntax.Span.Contains(place.SourceSpan));

    /// <summary>
    /// Returns the risk from ties in a sort. A stable sort keeps items with equal keys in their original order, which matters if the order of the sorted items
    /// matters.
    /// </summary>
    private Risk RiskOfTies(IOperation sort)
    {
        Risk risk = _ties.RiskOf(sort);
        bool isOrderIgnored = risk == Risk.Likely && sort.Member()?.Name is not ("MinBy" or "MaxBy") && RiskOf(sort, isSet: false) != Risk.Likely;
        return isOrderIgnored ? Risk.Possible : risk;
    }

    /// <summary>
    /// Returns the risk of a copy of the items. A sorted or immutable set discards the insertion order, whereas a list, a HashSet and a Dictionary keep it.
    /// </summary>
    private Risk RiskOfCopy(IOperation copy)
    {
        bool isSet = copy.Type.IsSetOrDictionary();
        bool keepsOrder = !isSet || copy.Type?.Name is "HashSet" or "Dictionary" or "ILookup";
        return keepsOrder ? RiskOf(copy, isSet) : Risk.None;
    }

    /// <summary>
    /// Returns the risk of a variable that holds the items. A variable of a hash-ordered type is not tracked, because each of its uses is checked separately
    /// and reported on its own line.
    /// </summary>
    private Risk RiskOfVariable(ISymbol variable, ITypeSymbol type, IOperation near, bool isSet) =>
        HashUse.HasHashOrder(type) ? Risk.None : Follow(variable, () => project.UsesOf(variable, near), isSet);

    private Risk Follow(ISymbol holder, Func<IEnumerable<IOperation>> findUses, bool isSet)
    {
        Dictionary<ISymbol, Risk> risks = isSet ? _ofSets : _ofSequences;
        if (risks.TryGetValue(holder, out Risk known)) return known;
        risks[holder] = Risk.None;
        List<IOperation> uses = [.. findUses()];
        if (uses.Any(static use => use.Consumer()?.Member()?.Name == "Sort")) return Risk.None;
        return risks[holder] = Highest(uses.Where(use => !logging.IsOnlyObserved(use)).Select(use => RiskOf(use, isSet)));
    }

    private Risk RiskOfReturning(IOperation result, bool isSet)
    {
        IOperation function = result;
        while (function is not (IAnonymousFunctionOperation or ILocalFunctionOperation) && function.Parent is { } parent) function = parent;
        if (function.Parent?.Consumer() is IInvocationOperation { TargetMethod.Name: "SelectMany" } query) return RiskOf(query, isSet: false);
        if (isSet) return Risk.None;
        if (function is IAnonymousFunctionOperation || result.Owner() is not IMethodSymbol method) return Risk.Likely;

        // The callers of an override refer to a different method, and may be in another assembly.
        if (method.IsOverride || !method.ExplicitInterfaceImplementations.IsEmpty) return Risk.Likely;
        return Follow(method, () => project.UsesOf(method.AssociatedSymbol ?? method), isSet);
    }

    private Risk RiskInCall(IOperation call, IParameterSymbol? parameter, bool isSet)
    {
        if (call.Member() is not IMethodSymbol method || logging.IsLogging(call)) return Risk.None;
        if (parameter is not null && method.MethodKind != MethodKind.Constructor && project.CodeOf(method) is { } body)
            return RiskOfVariable(parameter.OriginalDefinition, parameter.OriginalDefinition.Type, body, isSet);
        if (!method.IsIn("System")) return isSet ? Risk.None : Risk.Likely;
        if (method.ContainingType.Name == "JsonSerializer") return Risk.Likely;

        bool isEnumerated = parameter is null
            || parameter.OriginalDefinition.Type is IArrayTypeSymbol or { Name: "IEnumerable" or "ReadOnlySpan" or "ImmutableArray" or "ParallelQuery" };
        if (!isEnumerated) return isSet || method.Name == "ThrowIfNull" ? Risk.None : Risk.Likely;
        if (parameter is null && isSet)
            return method.Name is "GetEnumerator" or "CopyTo" ? Risk.Likely : method.Name == "ToArray" ? RiskOfCopy(call) : Risk.None;
        if (method.ContainingType.IsSetOrDictionary()) return call is IObjectCreationOperation ? RiskOfCopy(call) : Risk.None;
        return method.Name switch
        {
            "Count" or "LongCount" or "Contains" or "Any" or "All" or "Exists" or "TrueForAll" or "Single" or "SingleOrDefault" or "Min" or "Max" => Risk.None,
            "Order" or "OrderDescending" or "Sort" or "RemoveRange" or "Clear" => Risk.None,
            "Add" or "AddRange" or "Remove" when parameter is null => RiskOf(call, isSet: false),
            "AddRange" when call.Receiver() is ILocalReferenceOperation list && method.ReturnsVoid =>
                RiskOfVariable(list.Local, list.Local.Type, call, isSet: false),
            "Except" or "Intersect" when parameter?.Ordinal == 1 => Risk.None,
            "OrderBy" or "OrderByDescending" or "MinBy" or "MaxBy" => RiskOfTies(call),

            // Rounding makes a sum of floating-point numbers depend on their order. An average of integers adds them exactly.
            "Sum" or "Average" =>
                (method.Parameters.Last().Type as INamedTypeSymbol)?.TypeArguments.LastOrDefault().IsFloatingPoint() == true ? Risk.Likely : Risk.None,

            // A search is deterministic if at most one item matches, and a fold is deterministic if its steps commute.
            "First" or "FirstOrDefault" or "Last" or "LastOrDefault" when call.Passes("Func") || call.Receiver()?.Member()?.Name == "Where" => Risk.Possible,
            "Find" or "ForEach" or "ForAll" or "Aggregate" when !call.Type.IsString() => Risk.Possible,
            "Take" or "TakeLast" or "TakeWhile" or "Skip" or "SkipLast" or "SkipWhile" or "Chunk" or "Zip" or "Index" or "DistinctBy" => Risk.Likely,
            "First" or "FirstOrDefault" or "Last" or "LastOrDefault" or "ElementAt" or "ElementAtOrDefault" => Risk.Likely,
            _ => IsCollection(call.Type) ? RiskOfCopy(call) : Risk.Likely,
        };

        static bool IsCollection(ITypeSymbol? type) =>
            type is IArrayTypeSymbol || type?.IsIn("System.Collections") == true || type?.IsIn("System.Linq") == true;
    }

    private bool IsIrrelevantInLoop(IOperation step) =>
        step is IAnonymousFunctionOperation or ILocalFunctionOperation or IThrowOperation || logging.IsLogging(step);

    /// <summary>
    /// Returns the risk of one operation in a loop over the items. Counting, and filling a set or a dictionary, give the same result in any order.
    /// </summary>
    private Risk RiskInLoop(IOperation step, IForEachLoopOperation loop)
    {
        switch (step)
        {
            case IReturnOperation { Kind: OperationKind.YieldReturn }:
                return RiskOfReturning(step, isSet: false);
            case IReturnOperation { ReturnedValue: { } result } when result.DescendantsAndSelf().Any(part => IsDeclaredIn(part, loop)):
            case IBranchOperation exit when SymbolEqualityComparer.Default.Equals(exit.Target, loop.ExitLabel):
                return step == loop.Body || (step.Parent == loop.Body && loop.Body is IBlockOperation) ? Risk.Likely : Risk.Possible;
            case ICompoundAssignmentOperation sum when !IsDeclaredIn(sum.Target, loop):
                return sum.Type.IsString() || (sum.Type.IsFloatingPoint() && sum.Target is not IPropertyReferenceOperation { Property.IsIndexer: true })
                    ? Risk.Likely
                    : Risk.None;
            case ISimpleAssignmentOperation { Target: ILocalReferenceOperation or IParameterReferenceOperation or IFieldReferenceOperation } last:
                bool commutes = last.Value.ConstantValue.HasValue || last.Type.IsSetOrDictionary() || last.Value.Member()?.Name is "Min" or "Max" or "Add";
                return commutes || IsDeclaredIn(last.Target, loop) ? Risk.None : Risk.Possible;
            case IInvocationOperation { TargetMethod: var method } call:
                if (method.Name == "Emit" && method.ContainingType.IsNamed(Symbols.ApplyContext)) return Risk.Likely;
                if (!method.IsIn("System")) return method.ReturnsVoid ? Risk.Possible : Risk.None;
                if (method.Name is not ("Add" or "AddRange" or "Insert" or "Enqueue" or "Push" or "Append" or "AppendLine" or "Write")) return Risk.None;
                if (call.Receiver() is not { Type: { } type } target || type.IsSetOrDictionary() || IsDeclaredIn(target, loop)) return Risk.None;
                if (type.IsValueType && !type.IsIn("System.Collections")) return Risk.None;
                return target is ILocalReferenceOperation list && type.IsIn("System.Collections")
                    ? RiskOfVariable(list.Local, list.Local.Type, call, isSet: false)
                    : Risk.Likely;
            default:
                return Risk.None;
        }
    }
}
