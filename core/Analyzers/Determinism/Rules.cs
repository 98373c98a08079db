using Microsoft.CodeAnalysis;

namespace DEngine.Analyzers.Determinism;

/// <summary>The diagnostics of docs/guides/determinism.md.</summary>
internal static class Rules
{
    public static readonly DiagnosticDescriptor Clock = Create("DENGINE004", "A state machine reads a clock");
    public static readonly DiagnosticDescriptor Random = Create("DENGINE005", "A state machine generates a random number or ID");
    public static readonly DiagnosticDescriptor HashOrder = Create("DENGINE006", "A state machine depends on hash codes or on thread scheduling");
    public static readonly DiagnosticDescriptor Culture = Create("DENGINE007", "A state machine depends on the culture");
    public static readonly DiagnosticDescriptor Outside = Create("DENGINE008", "A state machine does I/O or reads its environment");
    public static readonly DiagnosticDescriptor ChangingField = Create("DENGINE009", "A state machine reads a mutable field outside of its state");
    public static readonly DiagnosticDescriptor Reference = Create("DENGINE012", "A state machine compares by reference");

    /// <summary>Replaces any other rule in a getter that JSON serialization runs, because the fix is the same for all of them.</summary>
    public static readonly DiagnosticDescriptor ComputedProperty = Create("DENGINE013", "A serialized property can differ between nodes");

    /// <summary>Replaces any other rule where the code is often correct. It is a suggestion, which does not fail a build.</summary>
    public static readonly DiagnosticDescriptor PossibleNondeterminism =
        Create("DENGINE010", "A state machine may not be deterministic", DiagnosticSeverity.Info);

    public static readonly DiagnosticDescriptor NeverAdded = new(
        "DENGINE011",
        "A service has a handler that is never registered",
        "{0} is never registered, so the service rejects {1}. Call {2} in the service's constructor.",
        "Reliability",
        DiagnosticSeverity.Warning,
        isEnabledByDefault: true,
        customTags: WellKnownDiagnosticTags.CompilationEnd);

    private static DiagnosticDescriptor Create(string id, string title, DiagnosticSeverity severity = DiagnosticSeverity.Warning) =>
        new(id, title, "{0} {1}. {2}. {3}.", "Reliability", severity, isEnabledByDefault: true, customTags: WellKnownDiagnosticTags.CompilationEnd);
}
