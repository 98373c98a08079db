using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace DEngine.Analyzers.Determinism;

/// <summary>Finds the members that run when a value of the project becomes part of a text.</summary>
internal sealed class TextCalls(Dispatch dispatch, Logging logging)
{
    public IEnumerable<ISymbol> In(IOperation operation)
    {
        ITypeSymbol?[] printed = [.. TypesPrintedBy(operation).Where(static type => type?.IsIn("System") == false)];
        return printed.Length == 0 || logging.IsOnlyObserved(operation) ? [] : printed.SelectMany(Printing);
    }

    /// <summary>What a member calls that the compiler has written: the ToString of a record prints its public members.</summary>
    public IEnumerable<ISymbol?> InGenerated(ISymbol member) => member switch
    {
        IMethodSymbol { IsImplicitlyDeclared: true, Name: "ToString" } => dispatch.MethodsOf(member.ContainingType, "PrintMembers"),
        IMethodSymbol { IsImplicitlyDeclared: true, Name: "PrintMembers" } => member.ContainingType.GetMembers().OfType<IPropertySymbol>()
            .Where(static property => property is { DeclaredAccessibility: Accessibility.Public, IsStatic: false, IsIndexer: false })
            .SelectMany(property => Printing(property.Type.WithoutNullable()).Prepend<ISymbol?>(property.GetMethod)),
        _ => [],
    };

    private static IEnumerable<ITypeSymbol?> TypesPrintedBy(IOperation operation) => operation switch
    {
        IInterpolationOperation hole => TypesOf([hole.Expression]),
        IBinaryOperation { OperatorKind: BinaryOperatorKind.Add, OperatorMethod: null } sum when sum.Type.IsString() =>
            TypesOf([sum.LeftOperand, sum.RightOperand]),
        ICompoundAssignmentOperation { OperatorMethod: null } sum when sum.Type.IsString() => TypesOf([sum.Value]),
        IInvocationOperation { TargetMethod: var method } call when Prints(method) =>
            TypesOf(call.Arguments.SelectMany(Operations.Values)).Concat(method.TypeArguments),
        _ => [],
    };

    private static bool Prints(IMethodSymbol method) => (method.ContainingType.Name, method.Name)
        is ("String", "Format" or "Join" or "Concat") or ("StringBuilder", "Append" or "AppendFormat" or "AppendJoin") or ("Convert", "ToString")
        or (_, "AppendFormatted") && method.IsIn("System");

    /// <summary>A value with a conversion of its own, such as to a string, is printed as what that gives.</summary>
    private static IEnumerable<ITypeSymbol?> TypesOf(IEnumerable<IOperation> values) =>
        values.Select(static value => (value is IConversionOperation { OperatorMethod: null } boxed ? boxed.Operand : value).Type.WithoutNullable());

    private IEnumerable<ISymbol> Printing(ITypeSymbol? type) => dispatch.TargetsAs(type, "IFormattable").Concat(dispatch.TargetsAs(type, "ISpanFormattable"))
        .Concat(dispatch.TargetsOn(type, dispatch.MethodsOf(type, "ToString").FirstOrDefault(static method => method.Parameters.IsEmpty)));
}
