using System.Collections.Immutable;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Diagnostics;
using Microsoft.CodeAnalysis.Operations;

namespace DEngine.Analyzers;

/// <summary>
/// Warns about an expected value such as <c>condition ? null : memory</c>. C# gives that expression the memory's type, so its null becomes an empty value,
/// whereas a compare-and-swap needs null to mean an absent key.
/// </summary>
[DiagnosticAnalyzer(LanguageNames.CSharp)]
public sealed class NullExpectationAnalyzer : DiagnosticAnalyzer
{
    private static readonly DiagnosticDescriptor Rule = new(
        "DENGINE002",
        "A null expected value is converted to an empty value",
        "This null is converted to an empty value, so the compare-and-swap fails if the key does not exist. "
            + "Pass entry?.Value as the expected value, or call UpdateAsync.",
        "Usage",
        DiagnosticSeverity.Warning,
        isEnabledByDefault: true);

    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics => ImmutableArray.Create(Rule);

    public override void Initialize(AnalysisContext context)
    {
        context.ConfigureGeneratedCodeAnalysis(GeneratedCodeAnalysisFlags.None);
        context.EnableConcurrentExecution();
        context.RegisterOperationAction(Analyze, OperationKind.Invocation);
    }

    private static void Analyze(OperationAnalysisContext context)
    {
        var call = (IInvocationOperation)context.Operation;
        if (call.TargetMethod.Name != "CompareAndSwapAsync" || !call.TargetMethod.IsInDEngineNamespace()) return;
        if (call.Arguments.FirstOrDefault(static argument => argument.Parameter?.Name == "expected") is not { } expected) return;
        foreach (IOperation branch in BranchesOf(expected.Value.Origin()))
        {
            if (branch.Type is { Name: "ReadOnlyMemory" or "Memory" } && branch.WithoutConversions().ConstantValue is { HasValue: true, Value: null })
                context.ReportDiagnostic(Diagnostic.Create(Rule, branch.Syntax.GetLocation()));
        }
    }

    private static IEnumerable<IOperation> BranchesOf(IOperation value) => value switch
    {
        IConditionalOperation { WhenFalse: { } otherwise } choice => BranchesOf(choice.WhenTrue).Concat(BranchesOf(otherwise)),
        ISwitchExpressionOperation choice => choice.Arms.SelectMany(static arm => BranchesOf(arm.Value)),
        _ => [value],
    };
}
