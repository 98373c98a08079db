using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace DEngine.Analyzers.Determinism;

/// <summary>Finds hash codes that differ between processes, and collections and parallel queries whose order differs between nodes.</summary>
internal sealed class HashUse(ProjectIndex project, Logging logging, MachineKind kind)
{
    private readonly OrderFlow _flow = new(project, logging);
    private readonly Dictionary<ISymbol, bool> _losesItems = new(SymbolEqualityComparer.Default);

    public Finding? Check(IOperation operation)
    {
        if (operation.Member() is IMethodSymbol method && IsUnstableHash(operation, method)) return Finding.Of(Hazard.HashCode, method.ShortName());
        if (operation is IInvocationOperation call && RiskOfThreads(call) is not Risk.None and var risk)
            return Finding.Of(Hazard.Threads, call.TargetMethod.ShortName(), risk);
        if (operation is IConversionOperation || operation.Type is not { } type || !(HasHashOrder(type) || HasOrderOfRemovals(operation, type))) return null;
        return Finding.Of(Hazard.HashOrder, $"This {type.WithoutBuilder().Name}", _flow.RiskOf(operation, isSet: true));
    }

    private Risk RiskOfThreads(IInvocationOperation call) => call.TargetMethod switch
    {
        { Name: "AsParallel" } query when query.IsIn("System.Linq") && call.Consumer()?.Member()?.Name != "AsOrdered" => _flow.RiskOf(call, isSet: false),
        { ContainingType: { Name: "Parallel" } loops } when loops.IsIn("System.Threading") => Risk.Possible,
        _ => Risk.None,
    };

    private static bool HasStableHash(ITypeSymbol? type) => type.WithoutNullable() switch
    {
        null or { TypeKind: TypeKind.Enum or TypeKind.TypeParameter or TypeKind.Error } => true,
        { SpecialType: >= SpecialType.System_Boolean and <= SpecialType.System_Double } => true,
        { Name: "Guid" or "DateTime" or "DateTimeOffset" or "DateOnly" or "TimeOnly" or "TimeSpan" } => true,

        // The hash code of a record class includes that of its Type object. The hash code of a record struct is computed only from its fields.
        { IsRecord: true, IsValueType: true } record =>
            record.GetMembers().OfType<IFieldSymbol>().All(static field => field.IsStatic || HasStableHash(field.Type)),
        _ => false,
    };

    private bool IsUnstableHash(IOperation call, IMethodSymbol method)
    {
        if (method.ContainingType.IsNamed("System.HashCode")) return method.Name is "Combine" or "ToHashCode";
        if (method.Name != "GetHashCode") return false;
        ITypeSymbol? hashed = (call.PassedArguments().FirstOrDefault()?.Value ?? call.Receiver())?.WithoutConversions().Type;

        // A method that is written in the project is visited like any other.
        return !HasStableHash(hashed) && !IsWritten(method) && hashed?.GetMembers(method.Name).Any(IsWritten) != true;

        bool IsWritten(ISymbol member) => member.IsInSource(project.Compilation) && !member.IsImplicitlyDeclared;
    }

    public static bool HasHashOrder(ITypeSymbol type) => (type = type.WithoutBuilder()).Name switch
    {
        "ImmutableHashSet" or "ImmutableDictionary" => !HasStableHash(type.FirstTypeArgument()),

        // Frozen collections hash strings without a random seed.
        "FrozenSet" or "FrozenDictionary" => !HasStableHash(type.FirstTypeArgument()) && !type.FirstTypeArgument().IsString(),
        "ConcurrentDictionary" or "Hashtable" => true,
        _ => false,
    } && type.IsIn("System.Collections");

    /// <summary>
    /// Returns whether a collection's order depends on past removals. Dictionary and HashSet enumerate their items in insertion order, regardless of hash
    /// codes. However, a new item reuses the slot of a removed one, and a node that has restored a snapshot does not have those gaps. Such a collection
    /// therefore differs between nodes only if it is part of the state and has items removed from it.
    /// </summary>
    private bool HasOrderOfRemovals(IOperation operation, ITypeSymbol type)
    {
        if (kind != MachineKind.Custom || type.Name is not ("Dictionary" or "HashSet")) return false;
        if (operation is not IMemberReferenceOperation { Member: { IsStatic: false } member } || !member.IsInSource(project.Compilation)) return false;
        if (_losesItems.TryGetValue(member, out bool known)) return known;
        return _losesItems[member] = project.UsesOf(member)
            .Any(static use => use.Consumer() is { } call && call.Receiver() == use
                && call.Member()?.Name is "Remove" or "RemoveWhere" or "ExceptWith" or "IntersectWith");
    }
}
