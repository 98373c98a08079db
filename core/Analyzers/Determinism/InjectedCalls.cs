using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace DEngine.Analyzers.Determinism;

/// <summary>
/// Finds calls through an injected interface that no type in the project implements. Their code cannot be analyzed and may well be correct, so a call gets a
/// warning only if its signature indicates a clock, a new ID or I/O.
/// </summary>
internal static class InjectedCalls
{
    public static Finding? Check(IOperation operation, ProjectIndex project)
    {
        if (operation.Member() is not { } member || operation.Receiver() is not { Type: { TypeKind: TypeKind.Interface } interfaceType } receiver) return null;

        // Options that are read only once are like any other constructor argument.
        if (interfaceType.IsIn("System") || interfaceType.IsIn("DEngine")
            || interfaceType.IsNamed("Microsoft.Extensions.Options.IOptions") || member.IsIn("System")) return null;
        if (!IsInjected(receiver.Origin())) return null;
        if (project.CodeOf(member) is not null || project.SubtypesOf(interfaceType).Any(static type => type.TypeKind != TypeKind.Interface)) return null;
        return HazardOf(operation, member) is { } hazard
            ? Finding.Of(hazard, member.ShortName())
            : Finding.Of(Hazard.UnseenCode, member.ShortName(), Risk.Possible);
    }

    private static Hazard? HazardOf(IOperation use, ISymbol member)
    {
        if (use.IsStatement() || use.Consumer() is IAssignmentOperation { Target: IDiscardOperation }) return null;
        if (use.Type?.IsIn("System.Threading.Tasks") == true || use.Type.IsNamed("System.Collections.Generic.IAsyncEnumerable")) return Hazard.InputOutput;
        if (use.PassedArguments().Any()) return null;
        if (member.Name is "Now" or "UtcNow" or "Today" or "GetNow" or "GetUtcNow" or "GetCurrentInstant") return Hazard.Clock;
        return use is IInvocationOperation && use.Type.IsNamed("System.Guid") ? Hazard.RandomId : null;
    }

    /// <summary>
    /// Returns whether the receiver was injected into the state machine. Other objects are not reported: an object in the state or in a command is the same on
    /// every node, and one that a handler creates may only be a wrapper around its context.
    /// </summary>
    private static bool IsInjected(IOperation? receiver) => receiver switch
    {
        IParameterReferenceOperation { Parameter.ContainingSymbol: IMethodSymbol { MethodKind: MethodKind.Constructor } constructor } =>
            constructor.ContainingType.IsStateMachine(),
        IMemberReferenceOperation reference => SharedFields.IsLongLived(reference.Member) || IsInjected(reference.Instance),
        _ => false,
    };
}
