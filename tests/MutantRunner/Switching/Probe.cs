using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace DEngine.Mutants.Switching;

/// <summary>Notes that a branch, or the check of an invariant, is executed.</summary>
/// <param name="File">Where.</param>
/// <param name="Branch">A body, or the first statement of a case, or the check.</param>
internal sealed record Probe(SourceFile File, StatementSyntax Branch) : ISite
{
    public int Line => File.LineOf(Branch.SpanStart);

    /// <summary>The branch with what leads to it, on one line.</summary>
    public string Code
    {
        get
        {
            int start = IsBody(Branch) || Branch.Parent is SwitchSectionSyntax ? Branch.Parent!.SpanStart : Branch.SpanStart;
            return string.Join(' ', File.Text[start..Branch.Span.End].Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries));
        }
    }

    public static IEnumerable<Probe> Of(SourceFile file) =>
        from statement in file.Root.DescendantNodes().OfType<StatementSyntax>()
        where IsBody(statement) || (statement.Parent is SwitchSectionSyntax section && section.Statements[0] == statement)
            || (statement is ExpressionStatementSyntax && statement.ToString().StartsWith("Invariant.Holds", StringComparison.Ordinal))
        select new Probe(file, statement);

    public IEnumerable<Wrap> Wraps(int number) =>
        [IsBody(Branch) ? new Wrap(Branch.Span, $"{{ Switches.On({number}); ", " }") : new Wrap(Branch.Span, $"Switches.On({number}); ", "")];

    private static bool IsBody(StatementSyntax statement) => statement.Parent
        is IfStatementSyntax or ElseClauseSyntax or ForStatementSyntax or CommonForEachStatementSyntax or WhileStatementSyntax or CatchClauseSyntax;
}
