using DEngine.Mutants.Switching;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace DEngine.Mutants.Blind;

/// <summary>
/// Wrong values, where the usual kinds make wrong decisions. No census has listed them and no check was written for them, so they show how far the checks
/// carry over to other mistakes. That ends when checks are written from their list of misses.
/// </summary>
internal static class OtherKinds
{
    public static IEnumerable<BlindChange> Of(SourceFile file, SyntaxNode node) => node is ExpressionSyntax old && !IsForPeople(old)
        ? Replace(old).Select(made => new BlindChange(file, made.Kind, old.Span, made.New, n => [new(old.Span, $"({BlindChange.Always(n)} ? {made.New} : ", ")")]))
        : [];

    private static IEnumerable<(string Kind, string New)> Replace(ExpressionSyntax old) => old switch
    {
        LiteralExpressionSyntax { Token.Value: bool truth } => [("constant", truth ? "false" : "true")],
        LiteralExpressionSyntax { Token.Value: int number } => [("constant", FormattableString.Invariant($"{number + 1L}"))],
        ConditionalExpressionSyntax choice => [("choice", $"{choice.WhenTrue}"), ("choice", $"{choice.WhenFalse}")],
        InvocationExpressionSyntax { ArgumentList.Arguments: [var one, var other] } limit when $"{limit.Expression}" is "Math.Min" or "Math.Max" =>
            [("limit", $"{one}"), ("limit", $"{other}")],
        BinaryExpressionSyntax { OperatorToken.Text: "+" or "-" or "*" or "/", Right: not LiteralExpressionSyntax } sum => [("arithmetic", $"{sum.Left}")],
        _ when IsOperand(old) && OperandBefore(old) is { } other => [("name", $"{other}")],
        _ => [],
    };

    /// <summary>A name whose value is read.</summary>
    private static bool IsOperand(SyntaxNode node) => node is IdentifierNameSyntax or MemberAccessExpressionSyntax && node.Parent switch
    {
        ArgumentSyntax argument => argument.RefKindKeyword.IsKind(SyntaxKind.None),
        AssignmentExpressionSyntax assignment => assignment.Right == node,
        var parent => parent is BinaryExpressionSyntax or ReturnStatementSyntax or EqualsValueClauseSyntax,
    };

    /// <summary>The last other name that the same member has read. If it has another type, the change does not compile.</summary>
    private static SyntaxNode? OperandBefore(ExpressionSyntax operand) => operand.FirstAncestorOrSelf<MemberDeclarationSyntax>()?.DescendantNodes()
        .LastOrDefault(node => node.Span.End <= operand.SpanStart && IsOperand(node) && !node.IsEquivalentTo(operand, topLevel: false));

    private static bool IsForPeople(SyntaxNode node) =>
        node.Ancestors().Any(outer => outer is InterpolatedStringExpressionSyntax or ThrowStatementSyntax or ThrowExpressionSyntax);
}
