using DEngine.Bench.Statistics;

namespace DEngine.Bench.Large;

/// <summary>The figures of one node as a table in Markdown, a column for each product.</summary>
internal static class FigureTable
{
    private const int LabelWidth = 56;

    private static readonly (string Label, Func<NodeFigures, double?> Of)[] Rows =
    [
        ("data served and verified, MB", figures => figures.ServedMb),
        ("peak anonymous memory while writing, MB", figures => figures.WritingMemoryMb),
        ("peak anonymous memory in start and verification, MB", figures => figures.RestartedMemoryMb),
        ("bytes written for a byte put (write_bytes)", figures => figures.WrittenPerBytePut),
        ("bytes passed to write calls for a byte put (wchar)", figures => figures.PassedPerBytePut),
        ("most disk in use, over live data", figures => figures.DiskOverLiveData),
        ("start after kill -9 until the first read, ms", figures => figures.StartMs),
        ("puts a second while filling", figures => figures.FillPutsPerSecond),
        ("puts a second while overwriting and compacting", figures => figures.OverwritePutsPerSecond),
        ("answers \"overloaded\" that were retried", figures => figures.Retries),
        ("memory for each key while running, bytes", figures => figures.RunningBytesPerKey),
        ("memory for each key after a start, bytes", figures => figures.RestartedBytesPerKey),
    ];

    /// <summary>With two columns, a third has the first over the second.</summary>
    public static void Write(IReadOnlyList<NodeFigures> columns, int smallKeys)
    {
        string[] titles = [.. columns.Select(figures => figures.Product), .. columns.Count == 2 ? (string[])["ratio"] : []];
        Console.WriteLine();
        WriteRow("one node", titles);
        Console.WriteLine($"|{new string('-', LabelWidth + 2)}|{string.Concat(titles.Select(_ => "----------:|"))}");
        foreach ((string label, Func<NodeFigures, double?> of) in Rows)
        {
            List<double?> values = [.. columns.Select(of)];
            if (values is [var ours, var theirs]) values.Add(theirs > 0 ? ours / theirs : null);
            WriteRow(label, values.Select(Text));
        }

        if (smallKeys == 0) return;
        Console.WriteLine();
        Console.WriteLine($"Memory for each key is the growth of RssAnon from {KeyMemoryRun.Few(smallKeys):N0} to {smallKeys:N0} keys, over the keys added.");
        Console.WriteLine($"It includes the key, garbage, and as much of the value's {Records.SmallValueBytes} bytes as is cached. DEngine writes a checkpoint after 2 MiB of log here.");
    }

    private static string Text(double? value) => value switch { null => "", 0 => "0", < 0 => $"-{Estimate.Text(-value.Value)}", _ => Estimate.Text(value.Value) };

    private static void WriteRow(string label, IEnumerable<string> cells) =>
        Console.WriteLine($"| {label,-LabelWidth} |{string.Concat(cells.Select(cell => $" {cell,9} |"))}");
}
