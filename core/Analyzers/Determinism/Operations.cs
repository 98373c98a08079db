using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace DEngine.Analyzers.Determinism;

/// <summary>Helper methods with which the rules inspect operations.</summary>
internal static class Operations
{
    // The compiler that runs the analyzers has these operation kinds, but the older compiler that they are built against has no names for them.
    public const OperationKind CollectionExpression = (OperationKind)0x7f;
    public const OperationKind Spread = (OperationKind)0x80;

    /// <summary>Returns the method, constructor, property or field that an operation uses.</summary>
    public static ISymbol? Member(this IOperation operation) => operation switch
    {
        IInvocationOperation call => call.TargetMethod,
        IObjectCreationOperation creation => creation.Constructor,
        IMemberReferenceOperation reference => reference.Member,
        _ => null,
    };

    public static IEnumerable<IArgumentOperation> PassedArguments(this IOperation operation) => operation.ChildOperations.OfType<IArgumentOperation>();

    /// <summary>Returns the instance of a call, if it has one, followed by its arguments.</summary>
    public static IEnumerable<IOperation> Inputs(this IInvocationOperation call) =>
        call.Arguments.Select(static argument => argument.Value).Prepend(call.Instance).OfType<IOperation>();

    /// <summary>Returns the value of an argument, or the individual values of a params argument.</summary>
    public static IEnumerable<IOperation> Values(this IArgumentOperation argument) => argument.Value.WithoutConversions() switch
    {
        IArrayCreationOperation { Initializer: { } items } => items.ElementValues,
        { Kind: CollectionExpression } items => items.ChildOperations,
        var value => [value],
    };

    /// <summary>Returns the value returned by the lambda that a query such as OrderBy or Select takes after its source.</summary>
    public static IOperation? Selected(this IOperation query) =>
        query.PassedArguments().ElementAtOrDefault(1)?.Descendants().OfType<IReturnOperation>().FirstOrDefault()?.ReturnedValue;

    /// <summary>Returns the expression before the dot, including in a call to an extension method.</summary>
    public static IOperation? Receiver(this IOperation operation) => operation switch
    {
        IInvocationOperation { Instance: null, TargetMethod.IsExtensionMethod: true } call => call.Arguments.FirstOrDefault()?.Value.WithoutConversions(),
        IInvocationOperation call => call.Instance,
        IMemberReferenceOperation reference => reference.Instance,
        IArrayElementReferenceOperation element => element.ArrayReference,
        _ => null,
    };

    /// <summary>Returns the operation that consumes this value, skipping conversions and argument wrappers.</summary>
    public static IOperation? Consumer(this IOperation value)
    {
        IOperation? consumer = value.Parent;
        while (consumer is IConversionOperation or IArgumentOperation) consumer = consumer.Parent;
        return consumer;
    }

    /// <summary>Returns the local variable that this value is stored in, if any.</summary>
    public static ILocalSymbol? StoredIn(this IOperation value) => value.Consumer() switch
    {
        IVariableInitializerOperation { Parent: IVariableDeclaratorOperation declarator } => declarator.Symbol,
        ISimpleAssignmentOperation { Target: ILocalReferenceOperation variable } when variable != value => variable.Local,
        _ => null,
    };

    public static bool IsAssigned(this IOperation target) => target.Parent is ISimpleAssignmentOperation assignment && assignment.Target == target;

    public static bool IsStatement(this IOperation operation) =>
        operation.Parent is IExpressionStatementOperation or IConditionalAccessOperation { Parent: IExpressionStatementOperation };

    /// <summary>Returns whether a call gets a non-null argument of one of these types, such as IComparer.</summary>
    public static bool Passes(this IOperation call, params string[] typeNames) => call.PassedArguments().Any(argument =>
        typeNames.Contains(argument.Parameter?.Type.Name) && argument.Value.WithoutConversions().ConstantValue is not { HasValue: true, Value: null });

    /// <summary>Returns the method, lambda or initialized field that contains the operation.</summary>
    public static ISymbol? Owner(this IOperation operation) => operation.SemanticModel?.GetEnclosingSymbol(operation.Syntax.SpanStart);

    public static IOperation Root(this IOperation operation)
    {
        while (operation.Parent is { } parent) operation = parent;
        return operation;
    }

    /// <summary>Whether the operation runs only while an object or a type is initialized.</summary>
    public static bool IsInInitialization(this IOperation operation)
    {
        for (; operation.Parent is { } parent; operation = parent)
        {
            if (parent is IAnonymousFunctionOperation) return false;
        }

        return operation is IConstructorBodyOperation or ISymbolInitializerOperation;
    }

    /// <summary>
    /// Enumerates an operation and its descendants. A descendant for which <paramref name="isSkipped"/> returns true is omitted, with everything that it
    /// contains.
    /// </summary>
    public static IEnumerable<IOperation> Walk(this IOperation root, Func<IOperation, bool> isSkipped)
    {
        Stack<IOperation> pending = new();
        pending.Push(root);
        while (pending.Count > 0)
        {
            IOperation operation = pending.Pop();
            yield return operation;
            foreach (IOperation child in operation.ChildOperations.Reverse())
            {
                if (!isSkipped(child)) pending.Push(child);
            }
        }
    }
}
