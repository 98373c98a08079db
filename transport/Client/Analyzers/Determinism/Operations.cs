using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace DEngine.Analyzers.Determinism;

/// <summary>What the rules ask of operations.</summary>
internal static class Operations
{
    // The compiler that runs the analyzers knows these kinds. The older one that they are built against has no names for them.
    public const OperationKind CollectionExpression = (OperationKind)0x7f;
    public const OperationKind Spread = (OperationKind)0x80;

    /// <summary>The method, constructor, property or field that an operation uses.</summary>
    public static ISymbol? Member(this IOperation operation) => operation switch
    {
        IInvocationOperation call => call.TargetMethod,
        IObjectCreationOperation creation => creation.Constructor,
        IMemberReferenceOperation reference => reference.Member,
        _ => null,
    };

    public static IEnumerable<IArgumentOperation> PassedArguments(this IOperation operation) => operation.ChildOperations.OfType<IArgumentOperation>();

    /// <summary>The instance of a call, if it has one, and then its arguments.</summary>
    public static IEnumerable<IOperation> Inputs(this IInvocationOperation call) =>
        call.Arguments.Select(static argument => argument.Value).Prepend(call.Instance).OfType<IOperation>();

    /// <summary>The value of an argument, or those that a params argument gathers.</summary>
    public static IEnumerable<IOperation> Values(this IArgumentOperation argument) => argument.Value.WithoutConversions() switch
    {
        IArrayCreationOperation { Initializer: { } items } => items.ElementValues,
        { Kind: CollectionExpression } items => items.ChildOperations,
        var value => [value],
    };

    /// <summary>What the lambda returns that a query such as OrderBy or Select gets after its items.</summary>
    public static IOperation? Selected(this IOperation query) =>
        query.PassedArguments().ElementAtOrDefault(1)?.Descendants().OfType<IReturnOperation>().FirstOrDefault()?.ReturnedValue;

    /// <summary>What stands before the dot, also in the call of an extension method.</summary>
    public static IOperation? Receiver(this IOperation operation) => operation switch
    {
        IInvocationOperation { Instance: null, TargetMethod.IsExtensionMethod: true } call => call.Arguments.FirstOrDefault()?.Value.WithoutConversions(),
        IInvocationOperation call => call.Instance,
        IMemberReferenceOperation reference => reference.Instance,
        IArrayElementReferenceOperation element => element.ArrayReference,
        _ => null,
    };

    /// <summary>The operation that takes this value, past conversions and the wrapper of an argument.</summary>
    public static IOperation? Consumer(this IOperation value)
    {
        IOperation? consumer = value.Parent;
        while (consumer is IConversionOperation or IArgumentOperation) consumer = consumer.Parent;
        return consumer;
    }

    /// <summary>The local variable that this value is stored in.</summary>
    public static ILocalSymbol? StoredIn(this IOperation value) => value.Consumer() switch
    {
        IVariableInitializerOperation { Parent: IVariableDeclaratorOperation declarator } => declarator.Symbol,
        ISimpleAssignmentOperation { Target: ILocalReferenceOperation variable } when variable != value => variable.Local,
        _ => null,
    };

    public static bool IsAssigned(this IOperation target) => target.Parent is ISimpleAssignmentOperation assignment && assignment.Target == target;

    public static bool IsStatement(this IOperation operation) =>
        operation.Parent is IExpressionStatementOperation or IConditionalAccessOperation { Parent: IExpressionStatementOperation };

    /// <summary>Whether a call gets an argument of one of these types, such as IComparer, that is not null.</summary>
    public static bool Passes(this IOperation call, params string[] typeNames) => call.PassedArguments().Any(argument =>
        typeNames.Contains(argument.Parameter?.Type.Name) && argument.Value.WithoutConversions().ConstantValue is not { HasValue: true, Value: null });

    /// <summary>The method, lambda or initialized field that contains the operation.</summary>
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

    /// <summary>An operation and those within it. Operations that <paramref name="isSkipped"/> picks are left out with all that they contain.</summary>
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
