using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace DEngine.Analyzers;

/// <summary>Helper methods with which the analyzers inspect a call and its arguments.</summary>
internal static class Arguments
{
    public static bool IsInDEngineNamespace(this ISymbol symbol) =>
        symbol.ContainingNamespace is { Name: "DEngine", ContainingNamespace.IsGlobalNamespace: true };

    public static IOperation WithoutConversions(this IOperation value)
    {
        while (value is IConversionOperation conversion) value = conversion.Operand;
        return value;
    }

    /// <summary>Returns the initializer of a local variable, or the value itself for anything else.</summary>
    public static IOperation Origin(this IOperation value)
    {
        value = value.WithoutConversions();
        if (value is not ILocalReferenceOperation variable) return value;
        IOperation body = value;
        while (body.Parent is { } parent) body = parent;
        IVariableDeclaratorOperation? declared = body.Descendants().OfType<IVariableDeclaratorOperation>()
            .FirstOrDefault(declarator => SymbolEqualityComparer.Default.Equals(declarator.Symbol, variable.Local));
        return declared?.GetVariableInitializer()?.Value.WithoutConversions() ?? value;
    }
}
