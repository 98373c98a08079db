using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Text;

namespace DEngine.Mutants.Switching;

/// <summary>A mutant of the bank behind a switch: each method that it changes has both bodies.</summary>
internal sealed class SwitchedMutant : ISite
{
    private const string SharedPool = "ArrayPool<byte>.Shared";

    private readonly (SyntaxNode Old, SyntaxNode New)[] _bodies;

    private SwitchedMutant(Mutant mutant, SourceFile file, (SyntaxNode, SyntaxNode)[] bodies) => (Mutant, File, _bodies) = (mutant, file, bodies);

    public Mutant Mutant { get; }

    public SourceFile File { get; }

    /// <returns>Null if it is tried by a test, or changes more than bodies, or more than one of the files.</returns>
    public static SwitchedMutant? Of(Mutant mutant, IEnumerable<SourceFile> files)
    {
        if (mutant.Test is not null || files.FirstOrDefault(file => mutant.Edits.All(edit => edit.Path == file.Path)) is not { } file) return null;
        SyntaxNode mutated = CSharpSyntaxTree.ParseText(mutant.Edits.Aggregate(file.Text, (text, edit) => edit.ApplyTo(text))).GetRoot();
        if (!Outline(file.Root).SequenceEqual(Outline(mutated))) return null;
        return new(mutant, file, [.. Bodies(file.Root).Zip(Bodies(mutated)).Where(pair => !SyntaxFactory.AreEquivalent(pair.First, pair.Second))]);
    }

    /// <summary>Of two that change the same body, only one can be on.</summary>
    public bool Excludes(SwitchedMutant other) => _bodies.Any(body => other._bodies.Any(others => others.Old == body.Old));

    public IEnumerable<Wrap> Wraps(int number) => _bodies.SelectMany(body =>
    {
        string mutated = body.New is ArrowExpressionClauseSyntax arrow ? $"{{ {Return(arrow)}{arrow.Expression}; }}" : body.New.ToString();
        mutated = mutated.Replace($"System.Buffers.{SharedPool}", SharedPool, StringComparison.Ordinal)
            .Replace(SharedPool, $"Switches.InPlaceOf(System.Buffers.{SharedPool})", StringComparison.Ordinal);
        string before = $"{{ if (Switches.Acts({number}) && Switches.On({number})) {mutated} else {{ ";
        return body.Old is ArrowExpressionClauseSyntax old ? AsBlock(old, before) : [new Wrap(body.Old.Span, before, " } }")];
    });

    /// <summary>All but the last of these wraps are the same for each mutant of the body, and are applied once.</summary>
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
