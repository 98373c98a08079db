using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace DEngine.Analyzers.Determinism;

/// <summary>
/// Finds reads of fields and properties that are outside the state, and that the project modifies after their initialization. A table that is filled once is
/// harmless, and so is a counter that the state machine only increments.
/// </summary>
internal sealed class SharedFields(ProjectIndex project, MachineKind kind)
{
    private readonly Dictionary<ISymbol, bool> _changes = new(SymbolEqualityComparer.Default);
    private readonly Dictionary<ISymbol, bool> _isReassigned = new(SymbolEqualityComparer.Default);
    private readonly Dictionary<ISymbol, ISymbol?[]> _initializingCallers = new(SymbolEqualityComparer.Default);
    private readonly HashSet<ISymbol> _read = new(SymbolEqualityComparer.Default);

    /// <summary>Whether a member outlives a command: it is static, or belongs to the state machine.</summary>
    public static bool IsLongLived(ISymbol member) => member.IsStatic || member.ContainingType.IsStateMachine();

    /// <summary>Returns false if the reference only modifies the member, in a statement of its own.</summary>
    public static bool IsRead(IOperation reference) => !reference.IsAssigned() && ChangeAt(reference)?.IsStatement() != true;

    /// <summary>Records that the state machine reads a member.</summary>
    public void OnRead(ISymbol member) => _read.Add(member.OriginalDefinition);

    /// <summary>
    /// Returns whether a value that is stored in this member needs no warning, because the state machine never reads it, or because the read gets
    /// its own warning.
    /// </summary>
    public bool IsDeadEnd(ISymbol member) => IsOutsideState(member) && (!_read.Contains(member.OriginalDefinition) || Changes(member));

    public Finding? Check(IOperation operation)
    {
        if (operation is IParameterReferenceOperation { Parameter: { ContainingSymbol: IMethodSymbol { MethodKind: MethodKind.Constructor } } captured })
            return captured.ContainingType.IsStateMachine() && captured.Type.DerivesFrom("System.Random")
                ? Finding.Of(Hazard.RandomNumber, captured.Name)
                : null;
        if (operation is not (IFieldReferenceOperation or IPropertyReferenceOperation) || operation.Member() is not { } member) return null;
        if (!member.IsInSource(project.Compilation) || member is IFieldSymbol { IsConst: true } || !IsLongLived(member) || !IsRead(operation)) return null;

        // A seeded generator starts over after a restart, while the other nodes' generators continue.
        if (operation.Type.DerivesFrom("System.Random") && !IsReassigned(member)) return Finding.Of(Hazard.RandomNumber, member.ShortName());
        if (!IsOutsideState(member) || IsSetup(operation) || !Changes(member)) return null;
        return Finding.Of(Hazard.ChangingField, member.ShortName());
    }

    /// <summary>Returns the assignments and calls with which constructors fill a member.</summary>
    public IEnumerable<IOperation> SetupOf(ISymbol member) => project.UsesOf(member).Where(IsSetup).Select(ChangeAt).OfType<IOperation>();

    /// <summary>
    /// Returns the operation that modifies a member or something in it, as in <c>Limits.ByName["a"] = 1</c>. Filling a cache with ??= or GetOrAdd does not
    /// count as a modification.
    /// </summary>
    private static IOperation? ChangeAt(IOperation reference)
    {
        IOperation place = reference;
        while (place.Parent is IMemberReferenceOperation or IArrayElementReferenceOperation && place.Parent.Receiver() == place) place = place.Parent;
        return place.Parent switch
        {
            ICoalesceAssignmentOperation => null,
            IAssignmentOperation assignment when assignment.Target == place => assignment,
            IIncrementOrDecrementOperation step => step,
            ITupleOperation { Parent: IDeconstructionAssignmentOperation assignment } tuple when assignment.Target == tuple => assignment,
            IArgumentOperation { Parameter.RefKind: RefKind.Ref or RefKind.Out, Parent: { } call }
                when call.Member()?.Name is not ("Read" or "EnsureInitialized") => call,
            _ => place.Consumer() is IInvocationOperation call && call.Receiver() == place && IsMutation(call.TargetMethod, place.Type) ? call : null,
        };
    }

    private static bool IsMutation(IMethodSymbol method, ITypeSymbol? collection) =>
        method.Name is "Add" or "AddRange" or "TryAdd" or "AddOrUpdate" or "TryUpdate" or "Insert" or "Remove" or "RemoveAt" or "RemoveAll" or "RemoveWhere"
            or "TryRemove" or "Clear" or "Enqueue" or "Dequeue" or "TryDequeue" or "Push" or "Pop" or "TryPop" or "UnionWith" or "ExceptWith"
        && collection is not null && collection.IsIn("System.Collections") && !collection.IsIn("System.Collections.Immutable");

    /// <summary>
    /// Returns whether the first use in a method unconditionally clears or overwrites the member, so that nothing remains from earlier commands.
    /// </summary>
    private static bool Resets(IOperation firstUse) => ChangeAt(firstUse) is { Parent.Parent: IBlockOperation { Parent: IMethodBodyOperation } } change
        && (change.Member()?.Name == "Clear"
            || (firstUse.IsAssigned() && change.Descendants().Count(use => SymbolEqualityComparer.Default.Equals(use.Member(), firstUse.Member())) == 1));

    /// <summary>Whether Apply resets the member before it calls any code of the project, so that its helpers see only this command's value.</summary>
    private bool IsResetByApply(IOperation firstUse) =>
        Resets(firstUse) && firstUse.Owner() is IMethodSymbol method && method.TakesContext() && method.Name.EndsWith("Apply", StringComparison.Ordinal)
        && !firstUse.Root().Descendants().OfType<IInvocationOperation>()
            .Any(call => call.Syntax.SpanStart < firstUse.Syntax.SpanStart && call.TargetMethod.IsInSource(project.Compilation));

    private bool IsOutsideState(ISymbol member) => member.IsStatic || (kind != MachineKind.Custom && member.ContainingType.IsStateMachine());

    /// <summary>Returns whether a use runs only during the initialization of the member's object, or of its type if the member is static.</summary>
    private bool IsSetup(IOperation use)
    {
        if (use.Receiver() is IInstanceReferenceOperation { ReferenceKind: InstanceReferenceKind.ImplicitReceiver }) return true;
        bool isStatic = use.Member()?.IsStatic == true;
        if (use.IsInInitialization()) return !isStatic || use.Owner()?.IsStatic == true;
        if (use.Owner() is not IMethodSymbol method) return false;
        if (method.IsInitOnly) return !isStatic;
        if (method is not { MethodKind: MethodKind.Ordinary, DeclaredAccessibility: Accessibility.Private }) return false;
        if (!_initializingCallers.TryGetValue(method, out ISymbol?[]? callers))
            _initializingCallers[method] = callers = [.. project.UsesOf(method).Select(InitializerOf).Distinct(SymbolEqualityComparer.Default)];
        return callers.Length > 0 && callers.All(caller => caller is not null && (caller.IsStatic || !isStatic));

        static ISymbol? InitializerOf(IOperation call) => call is IInvocationOperation && call.IsInInitialization() ? call.Owner() : null;
    }

    private bool IsReassigned(ISymbol member)
    {
        if (_isReassigned.TryGetValue(member, out bool known)) return known;
        return _isReassigned[member] = project.UsesOf(member).Any(use => use.IsAssigned() && !IsSetup(use));
    }

    private bool Changes(ISymbol member)
    {
        member = member.OriginalDefinition;
        if (_changes.TryGetValue(member, out bool known)) return known;
        List<IOperation> uses = [.. project.UsesOf(member).Where(use => !IsSetup(use))];
        List<IOperation> firstUses = [.. uses.GroupBy(Operations.Root).Select(static inMethod => inMethod.First())];
        bool isScratch = firstUses.All(Resets) || firstUses.Any(IsResetByApply);
        return _changes[member] = !isScratch && uses.Any(static use => ChangeAt(use) is not null);
    }
}
