using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace DEngine.Analyzers.Determinism;

/// <summary>
/// Estimates whether a sort encounters items with equal keys. A number or a string may be unique, like a serial number, so for most keys this remains
/// uncertain.
/// </summary>
internal sealed class Ties(ProjectIndex project, Logging logging)
{
    /// <summary>Name suffixes that denote a quantity, which can be equal for two items.</summary>
    private static readonly string[] Quantities = ["Count", "Length", "Size", "Quantity", "Total", "Amount", "Cents", "Price", "Priority", "Score", "Votes"];

    /// <param name="sort">A call such as OrderBy or MinBy.</param>
    public Risk RiskOf(IOperation sort)
    {
        if (sort.Consumer()?.Member()?.Name is "ThenBy" or "ThenByDescending") return Risk.None;

        // Items of a set and keys of a dictionary are never equal.
        IOperation? key = sort.Selected();
        if (key is IParameterReferenceOperation or ITupleOperation or IPropertyReferenceOperation { Property.Name: "Key" or "Id" }) return Risk.None;
        return key is not null && MayHaveDuplicates(key) && UsesMoreThanKey(sort, key.Member(), new(SymbolEqualityComparer.Default))
            ? Risk.Likely
            : Risk.Possible;
    }

    /// <summary>Returns the member that a value is stored in, by an assignment or as a record's parameter.</summary>
    private static (ITypeSymbol? Type, string? Name) DestinationOf(IOperation value)
    {
        while (value.Parent is IBinaryOperation or IConversionOperation || (value.Parent is { } parent && parent.Receiver() == value)) value = value.Parent;
        ISymbol? place = (value.Parent as IArgumentOperation)?.Parameter ?? (value.Parent as ISimpleAssignmentOperation)?.Target.Member();
        return (place?.ContainingType, place?.Name);
    }

    private bool MayHaveDuplicates(IOperation key) => key.Type is { TypeKind: TypeKind.Enum } or { SpecialType: SpecialType.System_Boolean }
        || (key.Member() is { } member && (Quantities.Any(name => member.Name.EndsWith(name, StringComparison.Ordinal)) || HoldsTimeOfCommand(member)));

    /// <summary>Returns whether the member stores a command's time, which is the same for commands that arrive together.</summary>
    private bool HoldsTimeOfCommand(ISymbol member) => project.Compilation.GetTypeByMetadataName(Symbols.ApplyContext) is { } context
        && context.GetMembers().Where(static time => time.Name is "UtcNow" or "Time").SelectMany(project.UsesOf).Select(DestinationOf)
            .Any(place => place.Name == member.Name && SymbolEqualityComparer.Default.Equals(place.Type, member.ContainingType));

    /// <summary>
    /// Returns whether the code uses more of the sorted items than their key. Ties do not matter to code that takes only the key, as in <c>MaxBy(bid =>
    /// bid.Price).Price</c>.
    /// </summary>
    private bool UsesMoreThanKey(IOperation items, ISymbol? key, HashSet<ISymbol> followed)
    {
        if (SymbolEqualityComparer.Default.Equals(items.Member(), key) && key is not null) return false;
        if (items.StoredIn() is { } variable)
        {
            return followed.Add(variable) && project.UsesOf(variable, items)
                .Any(use => !use.IsAssigned() && !logging.IsOnlyObserved(use) && UsesMoreThanKey(use, key, followed));
        }

        return items.Consumer() switch
        {
            IIsPatternOperation { Pattern: IConstantPatternOperation or INegatedPatternOperation } => false,
            IBinaryOperation { RightOperand.ConstantValue: { HasValue: true, Value: null } } => false,
            IConditionalAccessOperation access when access.Operation == items => UsesMoreThanKey(access.WhenNotNull, key, followed),
            IInvocationOperation query when key is not null && SymbolEqualityComparer.Default.Equals(query.Selected()?.Member(), key) => false,
            { } next when next.Receiver() == items => UsesMoreThanKey(next, key, followed),
            _ => true,
        };
    }
}
