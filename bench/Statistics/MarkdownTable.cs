namespace DEngine.Bench.Statistics;

/// <summary>A table that can be read in a terminal and pasted into the manual.</summary>
internal static class MarkdownTable
{
    /// <summary>Writes the table, or nothing if there are no rows.</summary>
    /// <param name="titles">The title of each column.</param>
    /// <param name="rows">The rows, each with one cell for each column.</param>
    /// <param name="textColumns">The number of leading columns that are left-aligned text. The others contain numbers.</param>
    public static void Write(string[] titles, IReadOnlyList<string[]> rows, int textColumns)
    {
        if (rows.Count == 0) return;
        int[] widths = [.. titles.Select((title, column) => Math.Max(title.Length, rows.Max(row => row[column].Length)))];
        Console.WriteLine();
        WriteRow(titles);
        Console.WriteLine($"|{string.Concat(widths.Select((width, column) => $"{new string('-', width + 1)}{(column < textColumns ? '-' : ':')}|"))}");
        foreach (string[] row in rows) WriteRow(row);

        void WriteRow(string[] cells) => Console.WriteLine(
            $"| {string.Join(" | ", cells.Select((cell, column) => column < textColumns ? cell.PadRight(widths[column]) : cell.PadLeft(widths[column])))} |");
    }
}
