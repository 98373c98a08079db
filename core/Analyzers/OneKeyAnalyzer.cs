using System.Collections.Immutable;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Diagnostics;
using Microsoft.CodeAnalysis.Operations;

namespace DEngine.Analyzers;

/// <summary>
/// Warns when a string is converted to a single-key range where a prefix was probably meant, since <c>ScanAsync</c> does treat a string as a prefix. It warns
/// in the calls that are meant for many keys, and in any other call if the text ends with a slash.
/// </summary>
[DiagnosticAnalyzer(LanguageNames.CSharp)]
public sealed class OneKeyAnalyzer : DiagnosticAnalyzer
{
    private static readonly DiagnosticDescriptor Rule = new(
        "DENGINE001",
        "A string or byte sequence used as a KeyRange is a single key, not a prefix",
        "{0} treats this value as a single key, not as a prefix. Use KeyRange.Prefix({1}) for all keys with this prefix, or KeyRange.Key({1}) for one key.",
        "Usage",
        DiagnosticSeverity.Warning,
        isEnabledByDefault: true);

    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics => ImmutableArray.Create(Rule);

    public override void Initialize(AnalysisContext context)
    {
        context.ConfigureGeneratedCodeAnalysis(GeneratedCodeAnalysisFlags.None);
        context.EnableConcurrentExecution();
        context.RegisterOperationAction(Analyze, OperationKind.Conversion);
    }

    private static void Analyze(OperationAnalysisContext context)
    {
        var conversion = (IConversionOperation)context.Operation;
        if (conversion is not { IsImplicit: true, OperatorMethod.ContainingType: { Name: "KeyRange" } range } || !range.IsInDEngineNamespace()) return;
        IOperation? user = conversion.Parent;
        while (user is IConversionOperation or IArgumentOperation) user = user.Parent;
        string? call = (user as IInvocationOperation)?.TargetMethod.Name;
        if (call is "GetRangeAsync" or "ScanAllAsync" or "DeleteRangeAsync" or "DeleteAllAsync" or "PlanRevertAsync"
            || EndsInSlash(conversion.Operand.Origin()))
            context.ReportDiagnostic(Diagnostic.Create(Rule, conversion.Syntax.GetLocation(), call ?? "A KeyRange", conversion.Syntax.ToString()));
    }

    private static bool EndsInSlash(IOperation text) => text switch
    {
        { ConstantValue: { HasValue: true, Value: string constant } } => constant.EndsWith("/", StringComparison.Ordinal),
        IInterpolatedStringOperation interpolated => interpolated.Parts.LastOrDefault() is IInterpolatedStringTextOperation last && EndsInSlash(last.Text),
        IBinaryOperation { OperatorKind: BinaryOperatorKind.Add } sum => EndsInSlash(sum.RightOperand),
        _ => false,
    };
}
