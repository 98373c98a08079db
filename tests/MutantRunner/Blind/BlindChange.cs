using System.Security.Cryptography;
using System.Text;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Text;

namespace DEngine.Mutants.Blind;

/// <summary>A small mistake that is made by syntax alone, with no knowledge of the engine or of its checkers.</summary>
/// <param name="File">Where.</param>
/// <param name="Kind">guard, term, boundary, statement or order.</param>
/// <param name="Span">What is replaced.</param>
/// <param name="New">By what.</param>
internal sealed record BlindChange(SourceFile File, string Kind, TextSpan Span, string New)
{
    private static readonly Dictionary<string, string> Boundaries = new() { ["<"] = "<=", ["<="] = "<", [">"] = ">=", [">="] = ">" };

    /// <summary>A right program does the same without these.</summary>
    private static readonly string[] Assertions = ["Invariant.", "ArgumentNullException.", "ArgumentOutOfRangeException.", "ArgumentException."];

    public string Old => File.Text.Substring(Span.Start, Span.Length);

    /// <summary>Stays as long as the change and the text just before it do.</summary>
    public string Id => Hash(File.Path + File.Text[Math.Max(0, Span.Start - 200)..Span.End] + New);

    /// <summary>All that can be made, in an order that the number of the set decides.</summary>
    public static IEnumerable<BlindChange> Draw(IEnumerable<SourceFile> files, int set) => files
        .SelectMany(file => file.Root.DescendantNodes(node => !IsAssertion(node)).SelectMany(node => Of(file, node)))
        .DistinctBy(change => change.Id)
        .OrderBy(change => Hash($"{set} {change.Id}"), StringComparer.Ordinal);

    public Mutant ToMutant() => Mutant.Unnamed(Id, [File.With(new TextChange(Span, New))]);

    private static IEnumerable<BlindChange> Of(SourceFile file, SyntaxNode node) => node switch
    {
        IfStatementSyntax guard when !IsAssertion(guard.Statement) => [new(file, "guard", guard.Span, guard.Else?.Statement.ToString() ?? "{ }")],
        BinaryExpressionSyntax { OperatorToken.Text: "&&" or "||" } both =>
            [new(file, "term", both.Span, $"{both.Left}"), new(file, "term", both.Span, $"{both.Right}")],
        BinaryExpressionSyntax bound when Boundaries.TryGetValue(bound.OperatorToken.Text, out string? other) =>
            [new(file, "boundary", bound.Span, $"{bound.Left} {other} {bound.Right}")],
        BinaryExpressionSyntax { OperatorToken.Text: "+" or "-", Right: LiteralExpressionSyntax { Token.Text: "1" } } next =>
            [new(file, "boundary", next.Span, $"{next.Left}")],
        ExpressionStatementSyntax { Parent: not IfStatementSyntax } statement when !IsAssertion(statement) => [new(file, "statement", statement.Span, "{ }")],
        BlockSyntax block => block.Statements.Zip(block.Statements.Skip(1)).Where(pair => IsCall(pair.First) && IsCall(pair.Second)).Select(
            pair => new BlindChange(file, "order", TextSpan.FromBounds(pair.First.SpanStart, pair.Second.Span.End), $"{pair.Second} {pair.First}")),
        _ => [],
    };

    private static bool IsCall(StatementSyntax statement) =>
        statement is ExpressionStatementSyntax { Expression: InvocationExpressionSyntax } && !IsAssertion(statement);

    private static bool IsAssertion(SyntaxNode node) =>
        node is ExpressionStatementSyntax && Assertions.Any(name => node.ToString().StartsWith(name, StringComparison.Ordinal));

    private static string Hash(string text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, 4);
}
