using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace DEngine.Analyzers.Determinism;

/// <summary>Finds the members that run when a value of one of the project's types is converted to text.</summary>
internal sealed class TextCalls(Dispatch dispatch, Logging logging)
{
    public IEnumerable<ISymbol> CalleesOf(IOperation operation)
    {
        ITypeSymbol?[] printed = [.. TypesPrintedBy(operation).Where(static type => type?.IsIn("System") == false)];
        return printed.Length == 0 || logging.IsOnlyObserved(operation) ? [] : printed.SelectMany(Printing);
    }

    /// <summary>Returns what a compiler-generated member calls. A record's ToString prints its public members.</summary>
    public IEnumerable<ISymbol?> CalleesOfGenerated(ISymbol member) => member switch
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

    /// <summary>
    /// Returns the types that the values are printed as. A value with a user-defined conversion, such as to a string, is printed as the result of that
    /// conversion.
    /// </summary>
    private static IEnumerable<ITypeSymbol?> TypesOf(IEnumerable<IOperation> values) =>
        values.Select(static value => (value is IConversionOperation { OperatorMethod: null } boxed ? boxed.Operand : value).Type.WithoutNullable());

    private IEnumerable<ISymbol> Printing(ITypeSymbol? type) => dispatch.TargetsAs(type, "IFormattable").Concat(dispatch.TargetsAs(type, "ISpanFormattable"))
        .Concat(dispatch.TargetsOn(type, dispatch.MethodsOf(type, "ToString").FirstOrDefault(static method => method.Parameters.IsEmpty)));
}
