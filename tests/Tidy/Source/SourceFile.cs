namespace DEngine.Tidy.Source;

/// <summary>The category of a character in a source file.</summary>
internal enum Part : byte
{
    Code = 0,
    Comment = 1,
    Text = 2,
}

/// <summary>A C# file with every character classified as code, comment or text (the inside of a string or character literal).</summary>
internal sealed class SourceFile
{
    private readonly Lazy<Part[]> _parts;

    public SourceFile(string path, string text)
    {
        Path = path;
        Content = text;
        _parts = new Lazy<Part[]>(() => SourceScanner.Classify(text));
    }

    /// <summary>The path relative to the repository root, with forward slashes.</summary>
    public string Path { get; }

    public string Content { get; }

    public bool IsTest => Path.StartsWith("tests/", StringComparison.Ordinal);

    /// <summary>The file with everything but the given part replaced by spaces; line breaks are kept.</summary>
    public string Only(Part part) => Keep(p => p == part);

    /// <summary>The file with the given part replaced by spaces; line breaks are kept.</summary>
    public string Without(Part part) => Keep(p => p != part);

    /// <summary>Returns the one-based line number of a position.</summary>
    public int LineOf(int offset) => Content.AsSpan(0, offset).Count('\n') + 1;

    private string Keep(Func<Part, bool> isKept)
    {
        char[] kept = Content.ToCharArray();
        for (int i = 0; i < kept.Length; i++)
        {
            if (kept[i] != '\n' && !isKept(_parts.Value[i])) kept[i] = ' ';
        }

        return new string(kept);
    }
}
