using Microsoft.CodeAnalysis.Text;

namespace DEngine.Mutants.Switching;

/// <summary>A file of the engine.</summary>
/// <param name="Path">The path relative to the root of the tree, with forward slashes.</param>
/// <param name="Text">Its content.</param>
internal sealed record SourceFile(string Path, string Text)
{
    public static SourceFile Read(string root, string path) => new(path, File.ReadAllText(System.IO.Path.Combine(root, path)).ReplaceLineEndings("\n"));

    /// <summary>
    /// Returns the text with each wrap around its span. Spans nest, the earlier wrap of a span is the outer one, and equal wraps count once.
    /// </summary>
    public string With(IEnumerable<Wrap> wraps)
    {
        Wrap[] outerFirst = [.. wraps.Distinct().OrderByDescending(wrap => wrap.Span.Length)];
        IEnumerable<TextChange> insertions = Enumerable.Reverse(outerFirst).Select(wrap => new TextChange(new TextSpan(wrap.Span.End, 0), wrap.After))
            .Concat(outerFirst.Select(wrap => new TextChange(new TextSpan(wrap.Span.Start, 0), wrap.Before)));
        return SourceText.From(Text).WithChanges(insertions.OrderBy(insertion => insertion.Span.Start)).ToString();
    }
}
