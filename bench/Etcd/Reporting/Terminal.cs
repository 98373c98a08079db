namespace DEngine.Bench.Etcd.Reporting;

/// <summary>The progress of a run, and its ratios as a table.</summary>
internal static class Terminal
{
    public static void WriteProgress(Results results, string text) => Console.WriteLine($"{results.Elapsed:m\\:ss}  {text}");

    public static void WriteProgress(Results results, IReadOnlyList<Sample> samples)
    {
        Sample first = samples[0];
        string round = first.Round == 0 ? "warm-up" : $"round {first.Round}/{results.Options.Rounds}";
        IEnumerable<string> figures = first.Figures.Keys.Where(figure => figure != Figure.MeanMs)
            .Select(figure => Describe(figure, string.Join(", ", samples.Select(sample => Spread.Text(sample.Figures[figure])))));
        double others = samples.Max(sample => sample.OthersShare);
        string notes = (first.Failed > 0 ? $"  {first.Failed:N0} FAILED" : "") + (first.LeaderChanged ? "  (the leader changed)" : "")
            + (others > Sample.OthersShareMax ? $"  (disturbed: others took {100 * others:0}%)" : "");
        WriteProgress(results, $"{round}  {first.Case.PadRight(results.Options.Release is null ? 18 : 27)} {string.Join("  ", figures)}{notes}");
    }

    public static void WriteRatios(Results results)
    {
        Console.WriteLine();
        Console.WriteLine($"{"DEngine over etcd, unless said",-47} {"median",8}   {"range of the rounds",-20} {"better",-7} key in ratios.json");
        Console.WriteLine(new string('-', 120));
        foreach (Ratio ratio in Catalog.Ratios)
        {
            if (results.Of(ratio) is not { } spread) continue;
            string mark = results.IsDisturbed(ratio) ? "*" : " ", better = ratio.LowerIsBetter ? "lower" : "higher";
            Console.WriteLine($"{ratio.Label,-47} {Spread.Text(spread.Median),8}{mark}  {spread.RangeText(),-20} {better,-7} {ratio.Key}".TrimEnd());
        }

        if (results.Options.Release?.Version is { } release) WriteBesideRelease(results.BesideRelease, release);
        Console.WriteLine();
        foreach ((string text, bool isWarning) in results.Verdicts()) Console.WriteLine(isWarning ? $"WARNING: {text}" : text);
    }

    private static void WriteBesideRelease(IReadOnlyList<ReleaseLine> lines, string release)
    {
        Console.WriteLine();
        Console.WriteLine($"{"case",-19} {"figure",-14} {"today: median (range)",-31} {$"{release}: median (range)",-31} {"ratio",5}   verdict");
        Console.WriteLine(new string('-', 120));
        foreach (ReleaseLine line in lines)
        {
            string verdict = line.IsWorse switch { true => "WORSE", false => "no worse", null => "too few rounds" };
            Console.WriteLine($"{line.Case,-19} {line.Figure,-14} {Text(line.Today),-31} {Text(line.Released),-31} {line.Ratio,5:0.00}{(line.Disturbed ? "*" : " ")}  {verdict}");
        }

        static string Text(Spread spread) => $"{Spread.Text(spread.Median)} ({spread.RangeText()})";
    }

    private static string Describe(string figure, string value) => figure switch
    {
        Figure.PerSecond => $"{value,9}/s",
        Figure.P50Ms => $"p50 {value,5} ms",
        Figure.P99Ms => $"p99 {value,5} ms",
        Figure.PerSecondWithout => $"without {value}/s",
        Figure.P99MsWithout => $"p99 without expiry {value} ms",
        Figure.GoneMs => $"all gone within {value} ms",
        Figure.NodesCpuUs => $"CPU {value,5} us",
        Figure.GeneratorCpuUs => $"+ {value} us in the generator",
        Figure.LimitMs => $"{value} ms:",
        Figure.SyncMs => $"sync {value} ms",
        Figure.RoundTripMs => $"round trip {value} ms",
        Figure.FirstWriteMs => $"{value} ms",
        Figure.BytesPerKey => $"{value} bytes for each further key, beyond its data",
        Figure.ResidentMb => $"{value} MB",
        Figure.CorePercent => $"{value}% of a core, for each node",
        _ => throw new ArgumentOutOfRangeException(nameof(figure), figure, "This figure has no text."),
    };
}
