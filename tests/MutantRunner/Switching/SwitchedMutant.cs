using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Text;

namespace DEngine.Mutants.Switching;

/// <summary>A mutant that a switch turns on. Each method that it changes has both bodies.</summary>
internal sealed class SwitchedMutant
{
    private readonly List<(SourceFile File, SyntaxNode Old, SyntaxNode New)> _bodies = [];

    private SwitchedMutant(Mutant mutant) => Mutant = mutant;

    public Mutant Mutant { get; }

    public IEnumerable<string> Paths => _bodies.Select(body => body.File.Path);

    /// <returns>Null if the mutant changes more than bodies.</returns>
    public static SwitchedMutant? Of(Mutant mutant, Func<string, SourceFile> read)
    {
        var switched = new SwitchedMutant(mutant);
        foreach (IGrouping<string, Edit> edits in mutant.Edits.GroupBy(edit => edit.Path))
        {
            SourceFile file = read(edits.Key);
            SyntaxNode old = CSharpSyntaxTree.ParseText(file.Text).GetRoot();
            SyntaxNode mutated = CSharpSyntaxTree.ParseText(edits.Aggregate(file.Text, (text, edit) => edit.ApplyTo(text))).GetRoot();
            if (!Outline(old).SequenceEqual(Outline(mutated))) return null;
            switched._bodies.AddRange(
                from pair in Bodies(old).Zip(Bodies(mutated))
                where !SyntaxFactory.AreEquivalent(pair.First, pair.Second)
                select (file, pair.First, pair.Second));
        }

        return switched;
    }

    /// <summary>Returns the changed files by path. The number of a mutant's switch is its index in the list.</summary>
    public static Dictionary<string, string> Sources(IReadOnlyList<SwitchedMutant> mutants) => mutants
        .SelectMany((mutant, number) => mutant._bodies.Select(body => (body.File, Wraps: Wraps(body.Old, body.New, number))))
        .GroupBy(body => body.File)
        .ToDictionary(file => file.Key.Path, file => file.Key.With(file.SelectMany(body => body.Wraps)));

    private static Wrap[] Wraps(SyntaxNode old, SyntaxNode mutated, int number)
    {
        string body = mutated is ArrowExpressionClauseSyntax arrow ? $"{{ {Return(arrow)}{arrow.Expression}; }}" : mutated.ToString();
        string before = $"{{ if (global::{typeof(Switches).FullName}.On == {number}) {body} else {{ ";
        return old is ArrowExpressionClauseSyntax expression ? AsBlock(expression, before) : [new Wrap(old.Span, before, " } }")];
    }

    /// <summary>
    /// Returns the wraps that turn an expression body into a block. All but the last are the same for each mutant of the body, and are applied once.
    /// </summary>
    private static Wrap[] AsBlock(ArrowExpressionClauseSyntax arrow, string before)
    {
        SyntaxToken semicolon = arrow.GetLastToken().GetNextToken();
        bool isProperty = arrow.Parent is BasePropertyDeclarationSyntax;
        return
        [
            new(arrow.ArrowToken.Span, "/*", isProperty ? "*/ { get" : "*/"),
            new(arrow.Parent!.Span, "", isProperty ? " }" : ""),
            new(arrow.Expression.Span, Return(arrow), ""),
            new(TextSpan.FromBounds(arrow.Expression.SpanStart, semicolon.Span.End), before, " } }"),
        ];
    }

    private static string Return(ArrowExpressionClauseSyntax arrow) => arrow is { Expression: ThrowExpressionSyntax }
        or { Parent: ConstructorDeclarationSyntax or MethodDeclarationSyntax { ReturnType: PredefinedTypeSyntax { Keyword.Text: "void" } } }
        or { Parent: AccessorDeclarationSyntax { Keyword.Text: not "get" } }
        ? ""
        : "return ";

    private static bool IsBody(SyntaxNode node) => node is BlockSyntax or ArrowExpressionClauseSyntax
        && node.Parent is BaseMethodDeclarationSyntax or BasePropertyDeclarationSyntax or AccessorDeclarationSyntax;

    private static IEnumerable<SyntaxNode> Bodies(SyntaxNode root) => root.DescendantNodes(node => !IsBody(node)).Where(IsBody);

    private static IEnumerable<string> Outline(SyntaxNode root) =>
        root.DescendantTokens(node => !IsBody(node)).Select(token => token.Text).Where(text => text != ";");
}
