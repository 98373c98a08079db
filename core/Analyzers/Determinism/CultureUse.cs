using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace DEngine.Analyzers.Determinism;

/// <summary>Finds comparison, casing, formatting and parsing that depend on the thread's culture.</summary>
internal sealed class CultureUse(ProjectIndex project, MachineKind kind)
{
    /// <summary>
    /// Whether the state machine runs under the invariant culture. That culture formats identically everywhere, but still sorts with the node's ICU library, or
    /// ordinally if ICU is missing.
    /// </summary>
    private bool IsInvariant => kind == MachineKind.VersionedJson;

    private Risk CollationRisk => IsInvariant ? Risk.Possible : Risk.Likely;

    public Finding? Check(IOperation operation) =>
        CheckSortedCollection(operation) ?? CheckComparison(operation) ?? (IsInvariant ? null : CheckText(operation));

    private static bool HasText(ITypeSymbol? key) =>
        key.IsString() || (key is INamedTypeSymbol { IsTupleType: true } tuple && tuple.TupleElements.Any(static element => HasText(element.Type)));

    private static bool SetsComparer(IOperation collection) => collection.Consumer()?.Member()?.Name is "WithComparer" or "WithComparers" or "KeyComparer";

    private Finding? CheckSortedCollection(IOperation operation)
    {
        ISymbol? member = operation.Member();
        bool isCreation = operation is IObjectCreationOperation || operation.Kind == Operations.CollectionExpression || member is { IsStatic: true };
        if (!isCreation || operation.Type?.WithoutBuilder() is not { } type || !HasText(type.FirstTypeArgument())) return null;
        bool isImmutable = type.Name is "ImmutableSortedSet" or "ImmutableSortedDictionary";
        if (!isImmutable && type.Name is not ("SortedSet" or "SortedDictionary" or "SortedList")) return null;
        if (member is not null && member.ContainingType.Name != type.Name) return null;
        if (operation.Passes("IComparer") || operation.Receiver()?.Type?.Name == "Builder" || SetsComparer(operation)) return null;
        if (operation.StoredIn() is { } variable && project.UsesOf(variable, operation).Any(SetsComparer)) return null;

        string subject = $"This {type.Name}";
        bool canBeStored = isImmutable && kind != MachineKind.Custom && !IsOnlyRead(operation);
        return canBeStored ? Finding.Of(Hazard.SortedStrings, subject) : Finding.Of(Hazard.Collation, subject, CollationRisk);
    }

    /// <summary>Returns whether a new collection is used only for sorting, so that it cannot end up in the state.</summary>
    private bool IsOnlyRead(IOperation collection) =>
        (collection.StoredIn() is { } variable ? project.UsesOf(variable, collection) : [collection]).All(use => use.Consumer() switch
        {
            IForEachLoopOperation or { Kind: Operations.Spread } => true,
            { } consumer => consumer.Member() is { } member && consumer is not IObjectCreationOperation && member.IsIn("System")
                && (consumer.Receiver() == use || consumer.Type.IsString()) && !consumer.Type.IsSetOrDictionary(),
            _ => false,
        });

    private Finding? CheckComparison(IOperation operation)
    {
        if (operation.Member() is not { ContainingType: { } type } member) return null;
        bool isNamedOutright = (type.Name is "StringComparer" or "StringComparison" && member.Name.StartsWith("CurrentCulture", StringComparison.Ordinal))
            || (member.Name == "Default" && type.Name == "Comparer" && HasText(type.FirstTypeArgument()));
        if (isNamedOutright) return Finding.Of(Hazard.Collation, member.ShortName(), CollationRisk);

        if (operation is not IInvocationOperation { TargetMethod: var method }) return null;
        if (operation.Passes("IComparer", "Comparison", "StringComparison", "CultureInfo")) return null;
        if (HasText(method.SortKey()) || (HasText(type) && method.Name is "Compare" or "CompareTo"))
            return Finding.Of(Hazard.Collation, method.ShortName(), CollationRisk);

        // These searches give the same result in every culture for nearly all text.
        bool isSearch = type.IsString() && method.Name is "StartsWith" or "EndsWith" or "IndexOf" or "LastIndexOf" && method.Parameters[0].Type.IsString();
        return isSearch && !IsInvariant ? Finding.Of(Hazard.Collation, method.ShortName(), Risk.Possible) : null;
    }

    private static Finding? CheckText(IOperation operation) => operation switch
    {
        IInterpolationOperation hole when !HasProvider(hole) => CheckFormat(hole.Expression, hole.FormatString),
        IBinaryOperation { OperatorKind: BinaryOperatorKind.Add } sum when sum.Type.IsString() => CheckFormat(sum.LeftOperand) ?? CheckFormat(sum.RightOperand),
        ICompoundAssignmentOperation sum when sum.Type.IsString() => CheckFormat(sum.Value),
        IPropertyReferenceOperation { Property: { Name: "CurrentCulture" or "CurrentUICulture" or "CurrentInfo" } property }
            when property.IsIn("System.Globalization") => Finding.Of(Hazard.Formatting, property.ShortName()),
        IInvocationOperation call when call.TargetMethod.IsIn("System") && !call.Passes("IFormatProvider", "CultureInfo") => CheckCall(call),
        _ => null,
    };

    private static Finding? CheckCall(IInvocationOperation call)
    {
        IMethodSymbol method = call.TargetMethod;
        IOperation? first = call.Arguments.FirstOrDefault()?.Value;
        switch (method.ContainingType.Name, method.Name)
        {
            case ("String" or "Char", "ToUpper" or "ToLower"):
                return Finding.Of(Hazard.Casing, method.ShortName());
            case (_, "Parse" or "TryParse") when FormatRisk(method.ContainingType, format: null) != Risk.None:
            case ("Convert", "ToDouble" or "ToSingle" or "ToDecimal" or "ToDateTime") when first?.Type.IsString() == true:
            case ("DateTime" or "DateOnly" or "TimeOnly", "ToShortDateString" or "ToLongDateString" or "ToShortTimeString" or "ToLongTimeString"):
                return Finding.Of(Hazard.Formatting, method.ShortName());
            case ("String", "Join" or "Concat") or ("StringBuilder", "AppendJoin") when method.TypeArguments.Length == 1:
                return Finding.Of(Hazard.Formatting, method.ShortName(), FormatRisk(method.TypeArguments[0], format: null));
            case ("String", "Format" or "Join" or "Concat") or ("StringBuilder", "Append" or "AppendFormat") or ("Convert", "ToString"):
                return call.Arguments.SelectMany(Operations.Values).Select(static value => CheckFormat(value))
                    .FirstOrDefault(static finding => finding is not null);
            case (_, "ToString") when call.Instance is { } value:
                return CheckFormat(value, first);
            case (_, "AppendFormatted") when first is not null && !HasProvider(call):
                return CheckFormat(first, call.Arguments.FirstOrDefault(static argument => argument.Parameter?.Name == "format")?.Value);
            default:
                return null;
        }
    }

    /// <summary>Returns whether the interpolated string that contains this part is formatted with an explicit culture.</summary>
    private static bool HasProvider(IOperation part)
    {
        IOperation text = part;
        while (text.Parent is IInterpolatedStringOperation or IInterpolatedStringAppendOperation or IInterpolatedStringAdditionOperation) text = text.Parent;
        return text.Parent switch
        {
            IInterpolatedStringHandlerCreationOperation handler => handler.Consumer()?.Passes("IFormatProvider") == true,
            IConversionOperation conversion => conversion.Type?.Name is "FormattableString" or "IFormattable",
            _ => false,
        };
    }

    private static Finding? CheckFormat(IOperation value, IOperation? format = null)
    {
        ITypeSymbol? type = value.WithoutConversions().Type.WithoutNullable();
        return Finding.Of(Hazard.Formatting, $"The string representation of this {type?.Name}", FormatRisk(type, format?.ConstantValue.Value as string));
    }

    private static Risk FormatRisk(ITypeSymbol? type, string? format)
    {
        // Plain integers are formatted identically in every culture, except for the minus sign in a few.
        if (type.IsInteger())
            return format is { Length: > 0 } && ("CcEeFfNnPp".Contains(format[0]) || format.Any(static c => c is ',' or '.')) ? Risk.Likely : Risk.None;
        if (type.IsFloatingPoint() || type?.SpecialType == SpecialType.System_Decimal) return format is "0" or "F0" or "f0" ? Risk.None : Risk.Likely;
        if (type?.Name is not ("DateTime" or "DateTimeOffset" or "DateOnly" or "TimeOnly") || !type.IsIn("System")) return Risk.None;
        if (format is "O" or "o" or "R" or "r" or "s" or "u") return Risk.None;

        // An all-digit pattern, such as yyyy-MM-dd, differs only with a different calendar or time separator.
        bool isDigits = format is { Length: > 1 } && !format.Contains("MMM") && !format.Contains("ddd") && !format.Any(static c => c is '/' or 't');
        return isDigits ? Risk.Possible : Risk.Likely;
    }
}
