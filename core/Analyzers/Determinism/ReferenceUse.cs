using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace DEngine.Analyzers.Determinism;

/// <summary>
/// Finds code whose result depends on the memory layout of a state. A restore preserves every value, but creates a separate object for each location that holds
/// one, and rebuilds each tree.
/// </summary>
internal sealed class ReferenceUse(ProjectIndex project, SavedTypes state, MachineKind kind)
{
    public Finding? Check(IOperation operation)
    {
        if (operation.Member() is { Name: "BinarySearch", ContainingType: var list }
            && list.WithoutBuilder().IsNamed("System.Collections.Immutable.ImmutableList"))
            return Finding.Of(Hazard.TreeShape, "ImmutableList.BinarySearch", Risk.Possible);
        if (Equality.Of(operation) is not { } equality) return operation is IInvocationOperation call ? CheckGeneric(call) : null;
        if (equality.Types.Length == 0 || IsShortcut(operation, equality)) return null;

        // Unless both operands can hold a reference, their types alone make them differ.
        (Risk risk, string part) = equality.Types.Select(type => RiskOf(type, equality)).OrderBy(static found => found.Risk).First();
        if (risk != Risk.None) risk = Lesser(risk, RiskOfSides(operation, equality));
        return Finding.Of(Hazard.Reference, $"{equality.Subject} compares {part}", risk);
    }

    private static Risk Lesser(Risk one, Risk other) => one < other ? one : other;

    private static Risk RiskOfSides(IOperation operation, Equality equality) => equality.Sides is var (one, other)
        ? Provenance.RiskOf(one, other, isSearch: operation is IInvocationOperation { TargetMethod.Name: not ("Equals" or "ReferenceEquals") })
        : Risk.Likely;

    /// <summary>
    /// Returns whether a reference comparison is only a fast path. A custom equality often tests the references first, and compares the values if those differ,
    /// so the result is the same either way.
    /// </summary>
    private static bool IsShortcut(IOperation operation, Equality equality)
    {
        if (operation.Parent is IBinaryOperation { OperatorKind: BinaryOperatorKind.ConditionalOr } either && either.LeftOperand == operation
            && either.RightOperand.DescendantsAndSelf().Any(static rest => rest.Member()?.Name is "SequenceEqual" or "SetEquals"))
            return true;
        return operation.Parent is not IReturnOperation && operation.Owner()?.Name.Split('.').Last() is "Equals" or "op_Equality" or "Compare" or "CompareTo"
            && equality.Sides is (IInstanceReferenceOperation or IParameterReferenceOperation, IInstanceReferenceOperation or IParameterReferenceOperation);
    }

    private static string NameOf(ITypeSymbol type, ISymbol? member) =>
        member?.ShortName() ?? type.ToDisplayString(SymbolDisplayFormat.MinimallyQualifiedFormat);

    /// <summary>Returns the values whose hash codes an application's GetHashCode combines.</summary>
    private static IEnumerable<IOperation> HashedBy(IOperation step) => step switch
    {
        IInvocationOperation { TargetMethod: { Name: "Combine" or "Add", ContainingType.Name: "HashCode" } } call when !call.Passes("IEqualityComparer") =>
            call.Arguments.Select(static argument => argument.Value),
        IInvocationOperation { TargetMethod.Name: "GetHashCode", Arguments.IsEmpty: true } call => call.Inputs(),
        _ => [],
    };

    /// <summary>Checks a call to a generic method in the project, which may compare values whose type only its caller knows.</summary>
    private Finding? CheckGeneric(IInvocationOperation call)
    {
        if (!call.TargetMethod.IsGenericMethod || project.CodeOf(call.TargetMethod) is not { } body) return null;
        IEnumerable<Finding?> findings =
            from step in body.Descendants()
            let equality = Equality.Of(step)
            where equality?.Types.FirstOrDefault() is ITypeParameterSymbol
            let place = call.TargetMethod.OriginalDefinition.TypeParameters.IndexOf((ITypeParameterSymbol)equality.Types[0]!, 0, SymbolEqualityComparer.Default)
            where place >= 0
            let found = RiskOf(call.TargetMethod.TypeArguments[place], equality)
            select Finding.Of(Hazard.Reference, $"{call.TargetMethod.ShortName()} compares {found.Part}", Lesser(found.Risk, RiskOfSides(step, equality)));
        return findings.OrderByDescending(static finding => finding?.Risk).FirstOrDefault();
    }

    private (Risk Risk, string Part) RiskOf(ITypeSymbol? type, Equality equality)
    {
        if (type is null) return default;
        if (equality.IsIdentity) return (type.IsString() ? Risk.Likely : RiskOfIdentity(type), NameOf(type, member: null));
        IEnumerable<(ITypeSymbol Type, ISymbol? Member)> parts = equality.Comparer is null ? EqualityParts.Of(type) : [];
        if (equality.UsesHashCodes)
        {
            parts = parts.Concat(
                from method in equality.OwnMethods("GetHashCode")
                from value in project.CodeOf(method).Descendants().SelectMany(HashedBy).Select(Arguments.WithoutConversions)
                from part in EqualityParts.Of(value.Type)
                select (part.Type, part.Member ?? value.Member()));
        }

        return parts.Where(static part => !EqualityParts.OwnMethods(part.Type, "Equals").Any())
            .Select(part => (Risk: RiskOfIdentity(part.Type), Part: NameOf(part.Type, part.Member)))
            .OrderByDescending(static found => found.Risk).FirstOrDefault();
    }

    private Risk RiskOfIdentity(ITypeSymbol type)
    {
        if (EqualityParts.IsCollection(type)) return MayBeRestored(type) ? Risk.Likely : Risk.None;
        if (type.IsIn("System") || type.TypeKind is not (TypeKind.Class or TypeKind.Interface)) return Risk.None;

        // A custom encoding or converter may restore a single object for all the locations that shared it. An object that is not part of any state is never
        // restored.
        if (kind == MachineKind.Custom) return Risk.Possible;
        return !state.Contains(type) ? Risk.None : SavedTypes.HasConverter(type) ? Risk.Possible : Risk.Likely;
    }

    /// <summary>
    /// Returns whether a collection may come from a restored state. A JSON state holds no List and no array, so those are local to one command. An interface
    /// may refer to an immutable collection.
    /// </summary>
    private bool MayBeRestored(ITypeSymbol collection) => !collection.IsIn("System.Linq")
        && (kind == MachineKind.Custom || collection.TypeKind == TypeKind.Interface || collection.IsIn("System.Collections.Immutable")
            || state.Contains(collection));
}
