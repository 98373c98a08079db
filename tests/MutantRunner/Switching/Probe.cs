using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace DEngine.Mutants.Switching;

/// <summary>Notes that a branch, or the check of an invariant, is executed.</summary>
/// <param name="File">Where.</param>
/// <param name="Branch">A body, or the first statement of a case, or the check.</param>
internal sealed record Probe(SourceFile File, StatementSyntax Branch) : ISite
{
    public int Line => File.LineOf(Branch.SpanStart);

    public bool OnlyThrows => Throws(Branch);

    public static IEnumerable<Probe> Of(SourceFile file) =>
        from statement in file.Root.DescendantNodes().OfType<StatementSyntax>()
        where IsBody(statement) || (statement.Parent is SwitchSectionSyntax section && section.Statements[0] == statement)
            || (statement is ExpressionStatementSyntax && statement.ToString().StartsWith("Invariant.Holds", StringComparison.Ordinal))
        select new Probe(file, statement);

    public IEnumerable<Wrap> Wraps(int number) =>
        [IsBody(Branch) ? new Wrap(Branch.Span, $"{{ Switches.On({number}); ", " }") : new Wrap(Branch.Span, $"Switches.On({number}); ", "")];

    private static bool IsBody(StatementSyntax statement) => statement.Parent
        is IfStatementSyntax or ElseClauseSyntax or ForStatementSyntax or CommonForEachStatementSyntax or WhileStatementSyntax or CatchClauseSyntax;

    private static bool Throws(StatementSyntax branch) => branch is BlockSyntax { Statements: [var first, ..] }
        ? Throws(first)
        : branch is ThrowStatementSyntax || branch.ToString().StartsWith("Invariant.Broken", StringComparison.Ordinal);
}
