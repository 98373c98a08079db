using System.Globalization;
using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace DEngine.Analyzers.Determinism;

/// <summary>
/// Finds parsing that depends on the node's time zone. DateTimeOffset assumes that zone for text without an offset, and DateTime converts text with an offset
/// to that zone.
/// </summary>
internal static class ZoneUse
{
    private static readonly Regex TextWithOffset = new(@"(Z|GMT|:\d\d(\.\d+)? ?[+-]\d\d?(:?\d\d)?)$");
    private static readonly Regex FormatWithOffset = new("^[OoRru]$|[zKZ]|GMT");

    public static Finding? Check(IOperation operation)
    {
        if (operation is not IInvocationOperation { TargetMethod: { Name: "Parse" or "TryParse" or "ParseExact" or "TryParseExact" } method } call) return null;
        bool keepsOffset = method.ContainingType.IsNamed("System.DateTimeOffset");
        if (!keepsOffset && !method.ContainingType.IsNamed("System.DateTime")) return null;

        DateTimeStyles safe = keepsOffset ? DateTimeStyles.AssumeUniversal : DateTimeStyles.AdjustToUniversal | DateTimeStyles.RoundtripKind;
        IOperation? styles = call.Arguments.FirstOrDefault(static argument => argument.Parameter?.Type.Name == nameof(DateTimeStyles))?.Value;
        if (styles is not null && (styles.ConstantValue.Value is not int given || ((DateTimeStyles)given & safe) != 0)) return null;

        bool? hasOffset = HasOffset(call);
        Risk risk = hasOffset == keepsOffset ? Risk.None
            : keepsOffset && (hasOffset == false || (!method.Name.EndsWith("Exact", StringComparison.Ordinal) && IsFromCommand(TextOf(call)))) ? Risk.Likely
            : Risk.Possible;
        return Finding.Of(Hazard.AssumedZone, method.ShortName(), risk);
    }

    private static IOperation TextOf(IInvocationOperation call) => call.Arguments.First(static argument => argument.Parameter?.Ordinal == 0).Value.Origin();

    /// <summary>Returns whether the parsed text has an offset, or null if neither the text nor its format is a constant.</summary>
    private static bool? HasOffset(IInvocationOperation call)
    {
        if (TextOf(call).ConstantValue.Value is string text) return TextWithOffset.IsMatch(text);
        IOperation? format = call.Arguments.FirstOrDefault(static argument => argument.Parameter?.Name == "format")?.Value.Origin();
        return format?.ConstantValue.Value is string pattern ? FormatWithOffset.IsMatch(pattern) : null;
    }

    /// <summary>
    /// Returns whether a string is part of a command. A caller can send any string, whereas a string in the state may always include its offset.
    /// </summary>
    private static bool IsFromCommand(IOperation? text) => text is not null
        && (text is IParameterReferenceOperation { Parameter: { Ordinal: 1, ContainingSymbol: IMethodSymbol { Name: "Apply", IsOverride: true } } }
            || text.Type?.AllInterfaces.Any(static interfaceType => interfaceType.IsNamed("DEngine.ICommand")) == true
            || IsFromCommand(text.Receiver()));
}
