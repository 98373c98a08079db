using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace DEngine.Analyzers.Determinism;

/// <summary>An operation that tests values for equality: an operator, a call to Equals, a search, a grouping, or the creation of a hash table.</summary>
internal sealed class Equality
{
    private static readonly HashSet<string> Searches =
        [.. "Contains ContainsValue IndexOf LastIndexOf Remove RemoveRange Replace SequenceEqual StartsWith EndsWith".Split(' ')];

    private static readonly HashSet<string> Groupings =
    [
        .. "Distinct DistinctBy Union UnionBy Intersect IntersectBy Except ExceptBy GroupBy CountBy AggregateBy ToLookup".Split(' '),
        .. "Join GroupJoin LeftJoin RightJoin".Split(' '),
    ];

    private static readonly HashSet<string> HashTables =
        [.. "HashSet Dictionary OrderedDictionary ConcurrentDictionary ImmutableHashSet ImmutableDictionary FrozenSet FrozenDictionary".Split(' ')];

    private Equality(string subject, ITypeSymbol?[] types, IOperation? comparer = null)
    {
        (Subject, Types) = (subject, types);
        IOperation? origin = comparer?.Origin();
        IsIdentity = origin?.Type?.Name == "ReferenceEqualityComparer";
        bool isDefault = origin is null || IsNull(origin) || origin.Member() is { Name: "Default", ContainingType.Name: "EqualityComparer" };
        Comparer = isDefault || IsIdentity ? null : origin!.Type;
    }

    /// <summary>Names the operation in a message.</summary>
    public string Subject { get; }

    /// <summary>The type of the items or keys, or the types of two operands.</summary>
    public ITypeSymbol?[] Types { get; }

    /// <summary>The type of the comparer, or null if no custom comparer decides.</summary>
    public ITypeSymbol? Comparer { get; }

    /// <summary>Whether only references are compared, regardless of Equals.</summary>
    public bool IsIdentity { get; private set; }

    public bool UsesHashCodes { get; private set; }

    /// <summary>The two operands, or a collection and the item that is searched for. It is null if the operation has no such pair.</summary>
    public (IOperation One, IOperation Other)? Sides { get; private set; }

    /// <summary>
    /// Describes an operation's equality test. Returns null if the operation compares nothing, compares with null, or runs an application method, which is
    /// checked like any other.
    /// </summary>
    public static Equality? Of(IOperation operation) => operation switch
    {
        IBinaryOperation { OperatorKind: BinaryOperatorKind.Equals or BinaryOperatorKind.NotEquals } binary => OfOperator(binary),
        ITupleBinaryOperation tuples => OfPair(NameOf(tuples.OperatorKind), tuples.LeftOperand, tuples.RightOperand),
        IInvocationOperation { TargetMethod.Name: "Equals" or "ReferenceEquals" } call => OfEquals(call),
        _ => OfHashTable(operation) ?? OfQuery(operation),
    };

    /// <summary>Returns the application's own methods with this name (Equals or GetHashCode) that the operation runs.</summary>
    public IEnumerable<IMethodSymbol> OwnMethods(string name) => IsIdentity ? []
        : (Comparer is null ? Types.SelectMany(EqualityParts.Of).Select(static part => part.Type) : Comparer.AndBases())
            .SelectMany(type => EqualityParts.OwnMethods(type, name));

    private static string NameOf(BinaryOperatorKind kind) => kind == BinaryOperatorKind.Equals ? "This ==" : "This !=";

    private static bool IsNull(IOperation value) => value is IDefaultValueOperation or { ConstantValue: { HasValue: true, Value: null } }
        || (value is ITupleOperation tuple && tuple.Elements.All(static element => IsNull(element.WithoutConversions())));

    private static IOperation? ComparerOf(IOperation call) =>
        call.PassedArguments().FirstOrDefault(static argument => argument.Parameter?.Type.Name == "IEqualityComparer")?.Value;

    private static Equality? OfOperator(IBinaryOperation binary)
    {
        if (binary.OperatorMethod?.IsHandwritten() == true) return null;
        bool isIdentity = binary.OperatorMethod is null && binary.LeftOperand.Type is { IsReferenceType: true } type && !type.IsString();
        return OfPair(NameOf(binary.OperatorKind), binary.LeftOperand, binary.RightOperand, isIdentity);
    }

    private static Equality? OfEquals(IInvocationOperation call)
    {
        if (call.TargetMethod.IsHandwritten()) return null;
        string subject = call.TargetMethod.ShortName();
        return (call.Instance, call.Arguments.Length) switch
        {
            ({ } one, 1) => OfPair(subject, one, call.Arguments[0].Value),
            (var comparer, 2) => OfPair(subject, call.Arguments[0].Value, call.Arguments[1].Value, call.TargetMethod.Name == "ReferenceEquals", comparer),
            _ => null,
        };
    }

    private static Equality? OfPair(string subject, IOperation one, IOperation other, bool isIdentity = false, IOperation? comparer = null)
    {
        (one, other) = (one.WithoutConversions(), other.WithoutConversions());
        if (IsNull(one) || IsNull(other)) return null;

        // An operand of type object gives no information about what it holds.
        ITypeSymbol?[] types = [.. new[] { one.Type, other.Type }.Where(static type => type?.SpecialType != SpecialType.System_Object)];
        var equality = new Equality(subject, types, comparer) { Sides = (one, other) };
        equality.IsIdentity |= isIdentity;
        return equality;
    }

    /// <summary>Describes the creation of a hash table. The table gets its comparer when it is created, so its later uses need no check.</summary>
    private static Equality? OfHashTable(IOperation operation)
    {
        if (operation.Type?.WithoutBuilder() is not { } table || !HashTables.Contains(table.Name) || !table.IsIn("System.Collections")) return null;
        bool isCreation = operation is IObjectCreationOperation || operation.Kind == Operations.CollectionExpression
            || (operation.Member() is { IsStatic: true } member && member.IsIn("System") && operation.Receiver()?.Type?.Name != "Builder");
        if (!isCreation || operation.Consumer()?.Member()?.Name is "WithComparer" or "WithComparers") return null;
        return new Equality($"This {table.Name}", [table.FirstTypeArgument()], ComparerOf(operation)) { UsesHashCodes = true };
    }

    private static Equality? OfQuery(IOperation operation)
    {
        if (operation.Member() is not IMethodSymbol method || !(Searches.Contains(method.Name) || Groupings.Contains(method.Name))) return null;
        if (!method.IsIn("System") || ComparedBy(method) is not { } compared) return null;
        IOperation[] inputs = [.. (operation as IInvocationOperation)?.Inputs() ?? []];
        return new Equality(method.ShortName(), [compared], ComparerOf(operation))
        {
            UsesHashCodes = Groupings.Contains(method.Name),
            Sides = inputs.Length > 1 && (Searches.Contains(method.Name) || method.Name is "Except" or "Intersect") ? (inputs[0], inputs[1]) : null,
        };
    }

    private static ITypeSymbol? ComparedBy(IMethodSymbol method)
    {
        if (Groupings.Contains(method.Name) && method.ContainingType.Name != "Enumerable") return null;
        if (method.IsGenericMethod)
            return method.TypeArguments[Math.Max(0, method.TypeParameters.Select(static parameter => parameter.Name).ToList().IndexOf("TKey"))];

        // A set or dictionary finds its keys by its own comparer. Only the values of a dictionary are compared by Equals.
        if (method.ContainingType.WithoutBuilder() is not INamedTypeSymbol { Arity: > 0 } collection) return null;
        if (collection.IsSetOrDictionary()) return collection.Arity == 2 && method.Name is "ContainsValue" or "Contains" ? collection.TypeArguments[1] : null;
        bool takesIndexes = method.OriginalDefinition.Parameters.All(static parameter => parameter.Type.IsInteger());
        return takesIndexes ? null : collection.TypeArguments[0];
    }
}
