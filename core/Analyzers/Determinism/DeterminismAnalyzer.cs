using System.Collections.Immutable;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Diagnostics;

namespace DEngine.Analyzers.Determinism;

/// <summary>Warns about state machine code that can produce a different result on each node. See docs/guides/determinism.md.</summary>
[DiagnosticAnalyzer(LanguageNames.CSharp)]
public sealed class DeterminismAnalyzer : DiagnosticAnalyzer
{
    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics => ImmutableArray.Create(
        Rules.Clock, Rules.Random, Rules.HashOrder, Rules.Culture, Rules.Outside,
        Rules.ChangingField, Rules.PossibleNondeterminism, Rules.NeverAdded, Rules.Reference,
        Rules.ComputedProperty);

    public override void Initialize(AnalysisContext context)
    {
        context.ConfigureGeneratedCodeAnalysis(GeneratedCodeAnalysisFlags.None);
        context.EnableConcurrentExecution();
        context.RegisterCompilationAction(Analyze);
    }

    private static void Analyze(CompilationAnalysisContext context)
    {
        var project = new ProjectIndex(context.Compilation, context.CancellationToken);
        var state = SavedTypes.OfStates(project);
        IEnumerable<Diagnostic> diagnostics = EntryPoints.FindAll(project, state)
            .GroupBy(static entryPoint => (entryPoint.Kind, entryPoint.Purpose), static entryPoint => entryPoint.Method)
            .SelectMany(entryPoints => Check(project, state, entryPoints.Key.Kind, entryPoints.Key.Purpose, entryPoints, HasCultures(context.Options)))
            .Concat(ServiceHandlers.NeverAdded(project));

        // One error often spans several operations, as in TimeProvider.System.GetUtcNow(), so report each warning only once per line.
        HashSet<(string Id, SyntaxTree? File, int Line)> reported = [];
        foreach (Diagnostic found in diagnostics)
        {
            if (reported.Add((found.Id, found.Location.SourceTree, found.Location.GetLineSpan().StartLinePosition.Line))) context.ReportDiagnostic(found);
        }
    }

    private static IEnumerable<Diagnostic> Check(
        ProjectIndex project, SavedTypes state, MachineKind kind, Purpose purpose, IEnumerable<IMethodSymbol> entryPoints, bool hasCultures)
    {
        var fields = new SharedFields(project, kind);
        var logging = new Logging(project, fields);
        var hashes = new HashUse(project, logging, kind);
        var references = new ReferenceUse(project, state, kind);
        CultureUse? culture = hasCultures ? new CultureUse(project, kind) : null;

        // Build the whole graph first, because the checks need to know which fields the state machine reads.
        foreach ((IOperation operation, CallPath path) in new CallGraph(project, fields, logging, new Dispatch(project)).Visit(entryPoints, purpose).ToList())
        {
            Finding? local = NodeLocalCalls.Check(operation, project.Compilation) ?? ZoneUse.Check(operation) ?? InjectedCalls.Check(operation, project);
            Finding?[] findings = purpose == Purpose.Query ? [references.Check(operation)]
                : [local, fields.Check(operation), hashes.Check(operation), culture?.Check(operation), references.Check(operation)];
            foreach (Finding finding in findings.OfType<Finding>().Where(finding => finding.Hazard == Hazard.InputOutput || !logging.IsOnlyObserved(operation)))
            {
                (DiagnosticDescriptor rule, string advice) =
                    purpose == Purpose.Saving ? (Rules.ComputedProperty, Hazard.ComputedPropertyAdvice) : (finding.Hazard.Rule, finding.Hazard.Advice);
                if (finding.Risk != Risk.Likely) rule = Rules.PossibleNondeterminism;
                yield return Diagnostic.Create(rule, operation.Syntax.GetLocation(), finding.Subject, finding.Hazard.Problem, path.ToString(), advice);
            }
        }
    }

    /// <summary>Returns false for an application that is built with InvariantGlobalization. It has only one culture, which compares ordinally.</summary>
    private static bool HasCultures(AnalyzerOptions options) =>
        !options.AnalyzerConfigOptionsProvider.GlobalOptions.TryGetValue("build_property.InvariantGlobalization", out string? value)
        || !string.Equals(value, "true", StringComparison.OrdinalIgnoreCase);
}
