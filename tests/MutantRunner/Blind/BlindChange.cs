using System.Security.Cryptography;
using System.Text;
using DEngine.Mutants.Switching;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Text;

namespace DEngine.Mutants.Blind;

/// <summary>A small mistake that is made by syntax alone, with no knowledge of the engine or of its checkers.</summary>
/// <param name="File">Where.</param>
/// <param name="Kind">guard, term, boundary, statement or order; or one of <see cref="OtherKinds"/>.</param>
/// <param name="Span">What is replaced.</param>
/// <param name="New">By what.</param>
/// <param name="Switch">The same change behind a switch, by the switch's number.</param>
internal sealed record BlindChange(SourceFile File, string Kind, TextSpan Span, string New, Func<int, Wrap[]> Switch) : ISite
{
    private static readonly Dictionary<string, string> Boundaries = new() { ["<"] = "<=", ["<="] = "<", [">"] = ">=", [">="] = ">" };

    /// <summary>A right program does the same without these.</summary>
    private static readonly string[] Assertions = ["Invariant.", "ArgumentNullException.", "ArgumentOutOfRangeException.", "ArgumentException."];

    public string Old => File.Text.Substring(Span.Start, Span.Length);

    /// <summary>Stays as long as the change and the text just before it do.</summary>
    public string Id { get; } = Hash(File.Path + File.Text[Math.Max(0, Span.Start - 200)..Span.End] + New);

    /// <summary>All that can be made, in an order that the number of the set decides.</summary>
    public static IEnumerable<BlindChange> Draw(IEnumerable<SourceFile> files, int set, bool otherKinds = false) => files
        .SelectMany(file => file.Root.DescendantNodes(node => !IsAssertion(node)).SelectMany(node => otherKinds ? OtherKinds.Of(file, node) : Of(file, node)))
        .DistinctBy(change => change.Id)
        .OrderBy(change => Hash($"{set} {change.Id}"), StringComparer.Ordinal);

    /// <summary>The switch of a change that acts whenever it is reached.</summary>
    public static string Always(int n) => $"(Switches.Acts({n}) && Switches.On({n}))";

    public IEnumerable<Wrap> Wraps(int number) => Switch(number);

    private static IEnumerable<BlindChange> Of(SourceFile file, SyntaxNode node) => node switch
    {
        IfStatementSyntax guard when !IsAssertion(guard.Statement) =>
            [new(file, "guard", guard.Span, guard.Else?.Statement.ToString() ?? "{ }", n => [Constant(guard.Condition, false, n)])],
        BinaryExpressionSyntax { OperatorToken.Text: "&&" or "||" } both =>
        [
            new(file, "term", both.Span, $"{both.Left}", n => [Constant(both.Right, both.OperatorToken.Text == "&&", n)]),
            new(file, "term", both.Span, $"{both.Right}", n => [Constant(both.Left, both.OperatorToken.Text == "&&", n)]),
        ],
        BinaryExpressionSyntax bound when Boundaries.TryGetValue(bound.OperatorToken.Text, out string? other) =>
            [Boundary(file, bound, $"{bound.Left} {other} {bound.Right}")],
        BinaryExpressionSyntax { OperatorToken.Text: "+" or "-", Right: LiteralExpressionSyntax { Token.Text: "1" } } next =>
            [new(file, "boundary", next.Span, $"{next.Left}", n => [new(next.Span, $"({Always(n)} ? {next.Left} : ", ")")])],
        ExpressionStatementSyntax { Parent: not IfStatementSyntax } statement when !IsAssertion(statement) =>
            [new(file, "statement", statement.Span, "{ }", n => [Skip(statement, n)])],
        BlockSyntax block =>
            from pair in block.Statements.Zip(block.Statements.Skip(1))
            where IsCall(pair.First) && IsCall(pair.Second)
            select new BlindChange(
                file, "order", TextSpan.FromBounds(pair.First.SpanStart, pair.Second.Span.End), $"{pair.Second} {pair.First}",
                n => [Skip(pair.First, n), new(pair.Second.Span, "{ ", $" if (Switches.On({n})) {pair.First} }}")]),
        _ => [],
    };

    /// <summary>The condition is not evaluated, and has the given value.</summary>
    private static Wrap Constant(ExpressionSyntax condition, bool value, int n) => value
        ? new(condition.Span, $"(Switches.On({n}) || (", $") || !Switches.Acts({n}))")
        : new(condition.Span, $"(!Switches.On({n}) && (", $") && Switches.Acts({n}))");

    private static BlindChange Boundary(SourceFile file, BinaryExpressionSyntax bound, string moved)
    {
        bool mayBeRepeated = !bound.DescendantNodes().Any(node => node
            is InvocationExpressionSyntax or AssignmentExpressionSyntax or PrefixUnaryExpressionSyntax or PostfixUnaryExpressionSyntax);
        string differs = mayBeRepeated ? $"({moved}) != ({bound})" : "true";
        return new(file, "boundary", bound.Span, moved, n => [new(bound.Span, $"(Switches.On({n}) ? {moved} : Switches.Acts({n}, {differs}) && ", ")")]);
    }

    private static Wrap Skip(StatementSyntax statement, int n) => new(statement.Span, $"{{ if (!{Always(n)}) {{ ", " } }");

    private static bool IsCall(StatementSyntax statement) =>
        statement is ExpressionStatementSyntax { Expression: InvocationExpressionSyntax } && !IsAssertion(statement);

    private static bool IsAssertion(SyntaxNode node) =>
        node is ExpressionStatementSyntax && Assertions.Any(name => node.ToString().StartsWith(name, StringComparison.Ordinal));

    private static string Hash(string text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, 4);
}
