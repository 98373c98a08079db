using System.Text;

namespace DEngine.Server.CommandLine.Cluster;

/// <summary>Lines and tables that are drawn again and again. On a small screen the longest table loses its last rows, so the first line never scrolls off.</summary>
internal sealed class ScreenTables
{
    /// <summary>From here on, most characters take two columns.</summary>
    private const int FirstWideCharacter = 0x2E80;

    private readonly List<(string[] Head, List<string> Rows)> _parts = [];

    /// <param name="head">Is kept as long as the screen has room for it.</param>
    /// <param name="rows">The most important first.</param>
    public void Add(string[] head, IEnumerable<string> rows) => _parts.Add((head, [.. rows]));

    /// <param name="screen">Null: everything is given.</param>
    public string ToText((int Columns, int Lines)? screen)
    {
        // The cursor takes the last line.
        (int columns, int lines) = screen is { } size ? (size.Columns, size.Lines - 1) : (int.MaxValue, int.MaxValue);
        while (_parts.Sum(part => part.Head.Length + part.Rows.Count) > lines && _parts.OrderBy(part => part.Rows.Count).Last().Rows is { Count: > 1 } longest)
            longest.RemoveAt(longest.Count - 1);
        return string.Concat(_parts.SelectMany(part => part.Head.Concat(part.Rows)).Take(lines).Select(line => Cut(line, columns) + Environment.NewLine));
    }

    private static string Cut(string line, int columns)
    {
        (int width, int kept) = (0, 0);
        foreach (Rune rune in line.EnumerateRunes())
        {
            width += rune.Value < FirstWideCharacter ? 1 : 2;
            if (width > columns) return line[..kept] + "…";
            if (width < columns) kept += rune.Utf16SequenceLength;
        }

        return line;
    }
}
