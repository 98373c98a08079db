using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Operations;

namespace DEngine.Analyzers.Determinism;

/// <summary>
/// Visits the project's code that is reachable from entry points. The search is breadth-first, so each member is visited once, by its shortest path.
/// </summary>
internal sealed class CallGraph(ProjectIndex project, SharedFields fields, Logging logging, Dispatch dispatch)
{
    private readonly HashSet<ISymbol> _reached = new(SymbolEqualityComparer.Default);
    private readonly Queue<(ISymbol Member, CallPath Path)> _pending = new();
    private readonly ImplicitCalls _implicit = new(project, dispatch);

    /// <summary>
    /// Uses a separate logging analysis, because that analysis caches its results, and here it produces them before all field reads are known.
    /// </summary>
    private readonly TextCalls _texts = new(dispatch, new Logging(project, fields));

    public IEnumerable<(IOperation Operation, CallPath Path)> Visit(IEnumerable<IMethodSymbol> entryPoints, Purpose purpose)
    {
        foreach (IMethodSymbol entryPoint in entryPoints)
        {
            if (_reached.Add(entryPoint.OriginalDefinition)) _pending.Enqueue((entryPoint, new CallPath(entryPoint, purpose)));
        }

        // An override in a subclass replaces an entry point, although it is not found as an entry point itself.
        foreach ((ISymbol entryPoint, _) in _pending.ToArray())
        {
            foreach (IMethodSymbol replacement in dispatch.Overrides((IMethodSymbol)entryPoint, entryPoint.ContainingType))
            {
                if (_reached.Add(replacement.OriginalDefinition)) _pending.Enqueue((replacement, new CallPath(replacement, purpose)));
            }
        }

        while (_pending.Count > 0)
        {
            (ISymbol member, CallPath path) = _pending.Dequeue();
            Reach(_texts.CalleesOfGenerated(member), path);
            foreach (IOperation operation in CodeOf(member).SelectMany(code => code.Walk(IsSkipped)))
            {
                yield return (operation, path);
                Reach(Callees(operation).Concat(_implicit.CalleesOf(operation)).Concat(_texts.CalleesOf(operation)), path);
                Reach(Equality.Of(operation)?.OwnMethods("Equals") ?? [], path);
            }
        }
    }

    private void Reach(IEnumerable<ISymbol?> callees, CallPath path)
    {
        foreach (ISymbol? callee in callees)
        {
            if (callee is not null && callee.IsInSource(project.Compilation) && _reached.Add(callee.OriginalDefinition))
                _pending.Enqueue((callee, path.Then(callee)));
        }
    }

    /// <summary>
    /// Returns whether the walk skips an operation. A lambda is checked where it is written, and a local function where it is called. A throw is skipped
    /// because an exception's text is never part of a reply.
    /// </summary>
    private bool IsSkipped(IOperation operation) =>
        operation is ILocalFunctionOperation or INameOfOperation or IThrowOperation || operation.Syntax is AttributeSyntax
        || logging.IsLogging(operation);

    private IEnumerable<IOperation> CodeOf(ISymbol member)
    {
        IEnumerable<IOperation> declared = project.CodeOf(member) is { } code ? [code] : [];
        return member is not IMethodSymbol && SharedFields.IsLongLived(member) ? declared.Concat(fields.SetupOf(member)) : declared;
    }

    private IEnumerable<ISymbol?> Callees(IOperation operation) => operation switch
    {
        IInvocationOperation call => dispatch.Targets(call.TargetMethod, call.Instance).Concat(Callbacks(call)),
        IMethodReferenceOperation reference => dispatch.Targets(reference.Method, reference.Instance),
        IObjectCreationOperation creation => Callbacks(creation).Prepend(creation.Constructor),
        IPropertyReferenceOperation reference => Accessors(reference).Concat(FieldsToCheck(reference)),
        IFieldReferenceOperation reference => FieldsToCheck(reference),
        _ => [],
    };

    /// <summary>
    /// Returns a long-lived field whose initial value must be checked because the field is read. A command's initializers are not checked, because its proposer
    /// ran them.
    /// </summary>
    private IEnumerable<ISymbol> FieldsToCheck(IMemberReferenceOperation reference)
    {
        if (!SharedFields.IsLongLived(reference.Member) || !SharedFields.IsRead(reference)) return [];
        fields.OnRead(reference.Member);

        // A field that is only the receiver of a void call, such as one to a metrics class, gives the state machine no data, so it is not checked.
        bool isOnlyNotified = reference.Parent is IInvocationOperation { TargetMethod: { ReturnsVoid: true, MethodKind: MethodKind.Ordinary } method }
            && !method.TakesContext();
        return !isOnlyNotified && fields.Check(reference) is null ? [reference.Member] : [];
    }

    private IEnumerable<ISymbol> Accessors(IPropertyReferenceOperation reference)
    {
        bool isDeconstructedInto = reference.Parent is ITupleOperation { Parent: IDeconstructionAssignmentOperation whole } parts && whole.Target == parts;
        bool isWritten = isDeconstructedInto || reference.Parent is IIncrementOrDecrementOperation
            || (reference.Parent as IAssignmentOperation)?.Target == reference;
        IEnumerable<ISymbol> getters = reference.IsAssigned() ? [] : dispatch.Targets(reference.Property.GetMethod, reference.Instance);
        return isWritten ? getters.Concat(dispatch.Targets(reference.Property.SetMethod, reference.Instance)) : getters;
    }

    /// <summary>Returns the comparison methods that .NET calls back while it sorts.</summary>
    private IEnumerable<ISymbol> Callbacks(IOperation call)
    {
        if (call.PassedArguments().FirstOrDefault(static argument => argument.Parameter?.Type.Name == "IComparer") is { } comparer && call.Passes("IComparer"))
            return dispatch.MethodsOf(comparer.Value.WithoutConversions().Type, "Compare");
        return dispatch.MethodsOf((call as IInvocationOperation)?.TargetMethod.SortKey(), "CompareTo");
    }
}
