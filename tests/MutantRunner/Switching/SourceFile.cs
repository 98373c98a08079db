using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Text;

namespace DEngine.Mutants.Switching;

/// <summary>A file of the engine, parsed.</summary>
/// <param name="Path">From the root of the tree, with forward slashes.</param>
/// <param name="Text">Its content.</param>
internal sealed record SourceFile(string Path, string Text)
{
    private static readonly string[] Rooms = ["core", "storage", "transport/Runtime"];

    /// <summary>Beside what builds leave: projects of their own, and the real disk.</summary>
    private static readonly string[] LeftOut = ["/bin/", "/obj/", "storage/Faster/", "storage/Testing/", "storage/Disk/"];

    public SyntaxNode Root { get; } = CSharpSyntaxTree.ParseText(Text).GetRoot();

    /// <summary>Such as <c>core</c>.</summary>
    public string Room => Path.Split('/')[0];

    public static SourceFile[] Load(string root) =>
    [
        .. Rooms.SelectMany(room => Directory.EnumerateFiles(System.IO.Path.Combine(root, room), "*.cs", SearchOption.AllDirectories))
            .Select(full => new SourceFile(System.IO.Path.GetRelativePath(root, full).Replace('\\', '/'), File.ReadAllText(full).ReplaceLineEndings("\n")))
            .Where(file => !LeftOut.Any(part => file.Path.Contains(part, StringComparison.Ordinal)))
            .OrderBy(file => file.Path, StringComparer.Ordinal),
    ];

    /// <summary>From 1.</summary>
    public int LineOf(int position) => 1 + Text.AsSpan(0, position).Count('\n');

    /// <summary>The text with each wrap around its place. Places nest; of two of one place the earlier is the outer. Equal ones are one.</summary>
    public string With(IEnumerable<Wrap> wraps)
    {
        Wrap[] outerFirst = [.. wraps.Distinct().OrderByDescending(wrap => wrap.Span.Length)];
        IEnumerable<TextChange> insertions = Enumerable.Reverse(outerFirst).Select(wrap => new TextChange(new TextSpan(wrap.Span.End, 0), wrap.After))
            .Concat(outerFirst.Select(wrap => new TextChange(new TextSpan(wrap.Span.Start, 0), wrap.Before)));
        return SourceText.From(Text).WithChanges(insertions.OrderBy(insertion => insertion.Span.Start)).ToString();
    }
}
