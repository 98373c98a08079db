using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Operations;

namespace DEngine.Analyzers.Determinism;

/// <summary>Visits the project's code that entry points reach. It goes breadth first, so each member is visited once, by its shortest path.</summary>
internal sealed class CallGraph(ProjectIndex project, SharedFields fields, Logging logging)
{
    private readonly HashSet<ISymbol> _reached = new(SymbolEqualityComparer.Default);
    private readonly Dictionary<ISymbol, HashSet<ISymbol>> _receiverTypes = new(SymbolEqualityComparer.Default);
    private readonly Queue<(ISymbol Member, CallPath Path)> _pending = new();

    public IEnumerable<(IOperation Operation, CallPath Path)> Visit(IEnumerable<IMethodSymbol> entryPoints)
    {
        foreach (IMethodSymbol entryPoint in entryPoints)
        {
            if (_reached.Add(entryPoint.OriginalDefinition)) _pending.Enqueue((entryPoint, new CallPath(entryPoint)));
        }

        // An override in a subclass replaces an entry point without being one by itself.
        foreach ((ISymbol entryPoint, _) in _pending.ToArray())
        {
            foreach (IMethodSymbol replacement in Overrides((IMethodSymbol)entryPoint, entryPoint.ContainingType))
            {
                if (_reached.Add(replacement.OriginalDefinition)) _pending.Enqueue((replacement, new CallPath(replacement)));
            }
        }

        while (_pending.Count > 0)
        {
            (ISymbol member, CallPath path) = _pending.Dequeue();
            foreach (IOperation operation in CodeOf(member).SelectMany(code => code.Walk(IsSkipped)))
            {
                yield return (operation, path);
                foreach (ISymbol? callee in Callees(operation))
                {
                    if (callee is not null && callee.IsInSource(project.Compilation) && _reached.Add(callee.OriginalDefinition))
                        _pending.Enqueue((callee, path.Then(callee)));
                }
            }
        }
    }

    /// <summary>A lambda counts where it is written, and a local function where it is called. The text of an exception is in no reply.</summary>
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
        IInvocationOperation call => Targets(call.TargetMethod, call.Instance).Concat(Callbacks(call)),
        IMethodReferenceOperation reference => Targets(reference.Method, reference.Instance),
        IObjectCreationOperation creation => Construction(creation).Concat(Callbacks(creation)),
        IPropertyReferenceOperation reference => Accessors(reference).Concat(Initialized(reference)),
        IFieldReferenceOperation reference => Initialized(reference),
        IBinaryOperation binary => [binary.OperatorMethod],
        IUnaryOperation unary => [unary.OperatorMethod],
        ICompoundAssignmentOperation compound => [compound.OperatorMethod],
        IIncrementOrDecrementOperation step => [step.OperatorMethod],
        IConversionOperation conversion => [conversion.OperatorMethod],
        IInterpolationOperation hole => MethodsOf(hole.Expression.WithoutConversions().Type, "ToString"),
        IForEachLoopOperation loop => MethodsOf(loop.Collection.WithoutConversions().Type, "GetEnumerator"),
        _ => [],
    };

    /// <summary>The value that a long-lived field started with counts once it is read. A command's initializers do not count: its proposer ran them.</summary>
    private IEnumerable<ISymbol> Initialized(IMemberReferenceOperation reference)
    {
        if (!SharedFields.IsLongLived(reference.Member) || !SharedFields.IsRead(reference)) return [];
        fields.OnRead(reference.Member);

        // A call that returns nothing, as to a class of metrics, takes nothing out of its object.
        bool isOnlyTold = reference.Parent is IInvocationOperation { TargetMethod: { ReturnsVoid: true, MethodKind: MethodKind.Ordinary } method }
            && !method.TakesContext();
        return !isOnlyTold && fields.Check(reference) is null ? [reference.Member] : [];
    }

    private IEnumerable<ISymbol> Accessors(IPropertyReferenceOperation reference)
    {
        IEnumerable<ISymbol> getters = reference.IsAssigned() ? [] : Targets(reference.Property.GetMethod, reference.Instance);
        bool isWritten = reference.Parent is IIncrementOrDecrementOperation || (reference.Parent as IAssignmentOperation)?.Target == reference;
        return isWritten ? getters.Concat(Targets(reference.Property.SetMethod, reference.Instance)) : getters;
    }

    /// <summary>The constructor, and the initializers of those members that the creation does not set itself.</summary>
    private IEnumerable<ISymbol?> Construction(IObjectCreationOperation creation)
    {
        yield return creation.Constructor;
        HashSet<string?> given = [.. creation.Initializer?.Initializers.Select(static set => (set as ISimpleAssignmentOperation)?.Target.Member()?.Name) ?? []];
        bool callsBaseImplicitly = false;
        foreach (INamedTypeSymbol type in creation.Type.AndBases().TakeWhile(type => type.IsInSource(project.Compilation)))
        {
            IMethodSymbol? parameterless = type.InstanceConstructors.FirstOrDefault(static constructor => constructor.Parameters.IsEmpty);
            if (callsBaseImplicitly) yield return parameterless;
            callsBaseImplicitly = parameterless is { IsImplicitlyDeclared: true };
            foreach (ISymbol member in type.GetMembers())
            {
                if (member is IFieldSymbol or IPropertySymbol && !member.IsStatic && !given.Contains(member.Name)) yield return member;
            }
        }
    }

    /// <summary>The comparisons that .NET calls back while it sorts.</summary>
    private IEnumerable<ISymbol> Callbacks(IOperation call)
    {
        if (call.PassedArguments().FirstOrDefault(static argument => argument.Parameter?.Type.Name == "IComparer") is { } comparer && call.Passes("IComparer"))
            return MethodsOf(comparer.Value.WithoutConversions().Type, "Compare");
        return MethodsOf((call as IInvocationOperation)?.TargetMethod.SortKey(), "CompareTo");
    }

    private IEnumerable<ISymbol> MethodsOf(ITypeSymbol? type, string name) => type is not null && type.IsInSource(project.Compilation)
        ? type.AndBases().SelectMany(ancestor => ancestor.GetMembers(name))
        : [];

    private IEnumerable<ISymbol> Targets(IMethodSymbol? method, IOperation? instance)
    {
        if (method is null) return [];
        bool isVirtual = method.IsVirtual || method.IsAbstract || method.IsOverride;
        if (!isVirtual || instance?.Syntax is BaseExpressionSyntax) return [method];
        ITypeSymbol receiver = instance?.WithoutConversions().Type is INamedTypeSymbol known && !known.IsIn("System") ? known : method.ContainingType;

        // Any type of the project could stand behind an object or an IEnumerable. Following them all would warn of code that no state machine runs.
        return receiver.IsIn("System") ? [] : Overrides(method, receiver).Prepend(method);
    }

    /// <summary>What a virtual call can run on a receiver of this type. A second question about the same method and type gets an empty answer.</summary>
    private IEnumerable<IMethodSymbol> Overrides(IMethodSymbol method, ITypeSymbol receiver)
    {
        IMethodSymbol declared = FirstDeclaration(method);
        if (!_receiverTypes.TryGetValue(declared, out HashSet<ISymbol>? asked)) _receiverTypes[declared] = asked = new(SymbolEqualityComparer.Default);
        if (!asked.Add(receiver.OriginalDefinition)) return [];
        return project.SubtypesOf(receiver).Prepend(receiver).SelectMany(type => Implementations(declared, type));
    }

    private static IEnumerable<IMethodSymbol> Implementations(IMethodSymbol declared, ITypeSymbol type)
    {
        IEnumerable<IMethodSymbol> slots = declared.ContainingType.TypeKind != TypeKind.Interface ? [declared] : type.AllInterfaces
            .SelectMany(face => face.GetMembers(declared.Name))
            .Where(member => SymbolEqualityComparer.Default.Equals(member.OriginalDefinition, declared))
            .Select(type.FindImplementationForInterfaceMember)
            .OfType<IMethodSymbol>();
        return slots.Select(slot => type.AndBases().SelectMany(ancestor => ancestor.GetMembers(slot.Name)).OfType<IMethodSymbol>()
            .FirstOrDefault(candidate => SymbolEqualityComparer.Default.Equals(FirstDeclaration(candidate), FirstDeclaration(slot))) ?? slot);
    }

    private static IMethodSymbol FirstDeclaration(IMethodSymbol method)
    {
        while (method.OverriddenMethod is { } overridden) method = overridden;
        return method.OriginalDefinition;
    }
}
