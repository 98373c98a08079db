using System.Collections.Immutable;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Diagnostics;
using Microsoft.CodeAnalysis.Operations;

namespace DEngine.Analyzers;

/// <summary>
/// Warns when an entry or a task is serialized as JSON instead of the value that it wraps. Any object can be serialized, so the call succeeds, but the next
/// read returns an empty object.
/// </summary>
[DiagnosticAnalyzer(LanguageNames.CSharp)]
public sealed class WrappedJsonAnalyzer : DiagnosticAnalyzer
{
    private static readonly DiagnosticDescriptor Rule = new(
        "DENGINE003",
        "A wrapper is serialized as JSON instead of its value",
        "This call serializes the {0} itself as JSON, not the value that it contains. {1}.",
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
        IMethodSymbol method = ((IInvocationOperation)context.Operation).TargetMethod;
        if (method is not { TypeArguments.Length: 1, Name: "PutJsonAsync" or "PutJson" or "CompareAndSwapJsonAsync" or "UpdateJsonAsync" or "Json" }
            || !method.IsInDEngineNamespace()) return;
        ITypeSymbol written = method.TypeArguments[0];
        string? remedy = written.Name == "JsonEntry" && written.IsInDEngineNamespace() ? "Pass its Value"
            : written is { Name: "Task" or "ValueTask", ContainingNamespace.Name: "Tasks" } ? "Await it first"
            : null;
        if (remedy is not null) context.ReportDiagnostic(Diagnostic.Create(Rule, context.Operation.Syntax.GetLocation(), written.Name, remedy));
    }
}
