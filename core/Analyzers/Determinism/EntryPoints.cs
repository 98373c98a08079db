using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace DEngine.Analyzers.Determinism;

/// <summary>What the engine guarantees to a state machine's code, which decides what that code may do.</summary>
internal enum MachineKind
{
    /// <summary>An application's own IStateMachine implementation. Its fields are its state.</summary>
    Custom,

    /// <summary>A JsonStateMachine without a version. Its fields are not state.</summary>
    Json,

    /// <summary>A ReplicatedService, or a JsonStateMachine with a version. It also runs under the invariant culture.</summary>
    VersionedJson,
}

/// <summary>Why the engine runs an entry point, which decides what is checked.</summary>
internal enum Purpose
{
    /// <summary>Every replica runs the entry point for a command.</summary>
    Command,

    /// <summary>One node runs the entry point, so it may read a clock. Its result must still not change after a restore.</summary>
    Query,

    /// <summary>Every replica runs the entry point, a getter, to write JSON that the replicas compare.</summary>
    Saving,
}

/// <summary>Finds the methods of a project that the engine runs on a replica.</summary>
internal static class EntryPoints
{
    public static IEnumerable<(IMethodSymbol Method, MachineKind Kind, Purpose Purpose)> FindAll(ProjectIndex project, SavedTypes state)
    {
        foreach ((IMethodSymbol method, MachineKind kind) in OfCommands(project)) yield return (method, kind, Purpose.Command);
        foreach (IMethodSymbol query in ServiceHandlers.Queries(project)) yield return (query, MachineKind.VersionedJson, Purpose.Query);

        // A state is always saved under the node's own culture. The results of a command are written while the command runs.
        foreach (IMethodSymbol getter in state.Getters) yield return (getter, MachineKind.Json, Purpose.Saving);
        foreach (IMethodSymbol getter in SavedTypes.OfResults(project).Getters) yield return (getter, MachineKind.VersionedJson, Purpose.Saving);
    }

    private static IEnumerable<(IMethodSymbol Method, MachineKind Kind)> OfCommands(ProjectIndex project)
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

        IEnumerable<ISymbol> MembersOf(string type, string name) =>
            project.Compilation.GetTypeByMetadataName(type)?.GetMembers(name) ?? Enumerable.Empty<ISymbol>();
    }

    /// <summary>
    /// Returns whether the method is an override that a state machine base class in another assembly calls while it applies a command. That code cannot be
    /// analyzed, so the signature decides: either the method takes the context, or it is a protected member of a JsonStateMachine, whose purpose is to apply
    /// commands. Shrinks is excluded because only the leader calls it.
    /// </summary>
    private static bool IsCalledByBase(IMethodSymbol method, MachineKind kind, Compilation compilation)
    {
        IMethodSymbol first = method;
        while (first.OverriddenMethod is { } overridden) first = overridden;
        if (first.IsInSource(compilation) || !first.ContainingType.IsStateMachine()) return false;
        return method.TakesContext() || (method.Name != "Shrinks" && kind != MachineKind.Custom && method.DeclaredAccessibility == Accessibility.Protected);
    }

    /// <summary>Determines the kind of a state machine. A version that is not a constant, or that another assembly passes, counts as declared.</summary>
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
