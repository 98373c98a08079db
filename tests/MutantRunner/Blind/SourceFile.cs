using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Text;

namespace DEngine.Mutants.Blind;

/// <summary>A file of the engine, parsed.</summary>
/// <param name="Path">From the root of the tree, with forward slashes.</param>
/// <param name="Text">Its content.</param>
internal sealed record SourceFile(string Path, string Text)
{
    /// <summary>Beside what builds leave: projects of their own, and the real disk.</summary>
    private static readonly string[] LeftOut = ["/bin/", "/obj/", "storage/Faster/", "storage/Testing/", "storage/Disk/"];

    public SyntaxNode Root { get; } = CSharpSyntaxTree.ParseText(Text).GetRoot();

    /// <summary>Such as <c>core</c>.</summary>
    public string Room => Path.Split('/')[0];

    public static SourceFile[] Load(string root, params string[] rooms) =>
    [
        .. rooms.SelectMany(room => Directory.EnumerateFiles(System.IO.Path.Combine(root, room), "*.cs", SearchOption.AllDirectories))
            .Select(full => new SourceFile(System.IO.Path.GetRelativePath(root, full).Replace('\\', '/'), File.ReadAllText(full).ReplaceLineEndings("\n")))
            .Where(file => !LeftOut.Any(part => file.Path.Contains(part, StringComparison.Ordinal)))
            .OrderBy(file => file.Path, StringComparer.Ordinal),
    ];

    /// <summary>From 1.</summary>
    public int LineOf(int position) => 1 + Text.AsSpan(0, position).Count('\n');

    public Edit With(params IEnumerable<TextChange> changes) => new(Path, Text, SourceText.From(Text).WithChanges(changes).ToString());
}
