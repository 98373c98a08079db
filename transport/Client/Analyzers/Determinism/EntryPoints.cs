using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace DEngine.Analyzers.Determinism;

/// <summary>What the engine guarantees to a state machine's code, which decides what that code may do.</summary>
internal enum MachineKind
{
    /// <summary>An IStateMachine of the application's own. Its fields are its state.</summary>
    Custom,

    /// <summary>A JsonStateMachine without a version. Its fields are not state.</summary>
    Json,

    /// <summary>A ReplicatedService, or a JsonStateMachine with a version. It also runs under the invariant culture.</summary>
    VersionedJson,
}

/// <summary>Finds the methods of a project that every replica runs for each command.</summary>
internal static class EntryPoints
{
    public static IEnumerable<(IMethodSymbol Method, MachineKind Kind)> In(ProjectIndex project)
    {
        ISymbol[] slots = [.. MembersOf(Symbols.StateMachine, "Apply"), .. MembersOf(Symbols.VersionedStateMachine, "OnVersionRaised")];
        if (slots.Length == 0) yield break;
        foreach (IMethodSymbol handler in ServiceHandlers.Replicated(project)) yield return (handler, MachineKind.VersionedJson);
        foreach (INamedTypeSymbol machine in project.Types.Where(Symbols.IsStateMachine))
        {
            MachineKind kind = KindOf(machine, project);
            foreach (IMethodSymbol own in slots.Select(machine.FindImplementationForInterfaceMember).OfType<IMethodSymbol>())
            {
                if (own.IsInSource(project.Compilation)) yield return (own, kind);
            }

            foreach (IMethodSymbol method in machine.GetMembers().OfType<IMethodSymbol>())
            {
                if (IsCalledByBase(method, kind, project.Compilation)) yield return (method, kind);
            }
        }

        IEnumerable<ISymbol> MembersOf(string type, string name) => project.Compilation.GetTypeByMetadataName(type)?.GetMembers(name) ?? Enumerable.Empty<ISymbol>();
    }

    /// <summary>
    /// Picks the overrides that a state machine of another assembly calls while it applies. That code cannot be read, so the signature decides: the method
    /// takes the context, or it is a protected member of a JsonStateMachine, whose job is to apply. Only the leader asks Shrinks.
    /// </summary>
    private static bool IsCalledByBase(IMethodSymbol method, MachineKind kind, Compilation compilation)
    {
        IMethodSymbol first = method;
        while (first.OverriddenMethod is { } overridden) first = overridden;
        if (first.IsInSource(compilation) || !first.ContainingType.IsStateMachine()) return false;
        return method.TakesContext() || (method.Name != "Shrinks" && kind != MachineKind.Custom && method.DeclaredAccessibility == Accessibility.Protected);
    }

    /// <summary>A version that is no constant, or that another assembly passes, counts as declared.</summary>
    private static MachineKind KindOf(INamedTypeSymbol machine, ProjectIndex project)
    {
        if (machine.DerivesFrom(Symbols.Service)) return MachineKind.VersionedJson;
        if (machine.AndBases().FirstOrDefault(static type => type.BaseType.IsNamed(Symbols.JsonStateMachine)) is not { } heir) return MachineKind.Custom;
        bool lacksVersion = heir.InstanceConstructors
            .Select(constructor => (project.CodeOf(constructor) as IConstructorBodyOperation)?.Initializer)
            .Select(static initializer => initializer?.DescendantsAndSelf().OfType<IInvocationOperation>().FirstOrDefault())
            .Any(static call => call is not null && call.TargetMethod.ContainingType.IsNamed(Symbols.JsonStateMachine) && !call.Arguments.Any(IsVersion));
        return lacksVersion ? MachineKind.Json : MachineKind.VersionedJson;

        static bool IsVersion(IArgumentOperation argument) => argument.Parameter?.Name == "version" && argument.Value.ConstantValue.Value is not 0;
    }
}
