using System.Text;

namespace DEngine.Server.CommandLine.Cluster;

/// <summary>
/// Lines and tables that are redrawn repeatedly. On a small screen, the longest table loses its last rows, so that the first line never scrolls off.
/// </summary>
internal sealed class ScreenTables
{
    /// <summary>From this code point on, most characters are two columns wide.</summary>
    private const int FirstWideCharacter = 0x2E80;

    private readonly List<(string[] Head, List<string> Rows)> _parts = [];

    /// <param name="head">The heading lines, which are kept as long as they fit on the screen.</param>
    /// <param name="rows">The rows, with the most important first.</param>
    public void Add(string[] head, IEnumerable<string> rows) => _parts.Add((head, [.. rows]));

    /// <param name="screen">The size of the screen, or null to include everything.</param>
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
