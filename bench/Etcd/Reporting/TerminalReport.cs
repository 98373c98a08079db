using DEngine.Bench.Etcd.Systems;
using DEngine.Bench.Statistics;

namespace DEngine.Bench.Etcd.Reporting;

/// <summary>Prints the progress of a run, and its results as Markdown tables.</summary>
internal static class TerminalReport
{
    /// <summary>The figures by which the builds are compared, in the order of the table.</summary>
    private static readonly string[] Compared =
    [
        Figure.PerSecond, Figure.PerCpuSecond, Figure.PerLoopSecond, Figure.NodesCpuUs, Figure.LoopUs, Figure.PauseUs, Figure.P50Ms, Figure.P99Ms,
        Figure.FirstWriteMs, Figure.ResidentMb, Figure.CorePercent,
    ];

    public static void WriteProgress(Results results, string text) => Console.WriteLine($"{(int)results.Elapsed.TotalMinutes}:{results.Elapsed:ss}  {text}");

    /// <summary>Prints the figures of samples that all belong to one case and one build.</summary>
    public static void WriteProgress(Results results, IReadOnlyList<Sample> samples, string note)
    {
        IEnumerable<string> figures =
            from figure in samples.SelectMany(sample => sample.Figures.Keys).Distinct()
            where figure != Figure.MeanMs
            select Describe(figure, Estimate.Text(Figure.Of(samples.Where(sample => sample.Figures.ContainsKey(figure)), figure)));
        long failed = samples.Sum(sample => sample.Failed);
        WriteProgress(results, $"  {samples[0].Case,-34} {string.Join("  ", figures)}  ({note}){(failed > 0 ? $"  {failed:N0} FAILED" : "")}");
    }

    public static void WriteRatios(Results results)
    {
        MarkdownTable.Write(
            ["key", "meaning", "ratio"],
            [
                .. from ratio in Catalog.Ratios
                   let estimate = results.Of(ratio)
                   where estimate is not null
                   select (string[])
                   [
                       ratio.Key is null ? "" : $"`{ratio.Key}`", ratio.Label + (ratio.LowerIsBetter ? "; lower is better" : ""),
                       $"{estimate}{(results.IsDisturbed(ratio) ? "\\*" : "")}",
                   ],
            ],
            textColumns: 2);
        WriteBuilds(results);
        Console.WriteLine();
        foreach ((string text, bool isWarning) in results.Conclusions()) Console.WriteLine(isWarning ? $"WARNING: {text}" : text);
    }

    /// <summary>Prints each figure of the reference and its ratio to itself, followed by the figure and ratio of each other build.</summary>
    private static void WriteBuilds(Results results)
    {
        Contenders builds = results.Options.Builds;
        bool hasEtcd = results.Options.Etcd is not null;
        List<string[]> rows = [];
        foreach (string name in Catalog.Names.Where(Catalog.IsOurs))
        {
            Ratio? toEtcd = Catalog.Ratios.FirstOrDefault(ratio => ratio.Ours == name && ratio.IsAgainstEtcd);
            foreach (string figure in Compared.Where(figure => (name, figure) is not ("native-paced", Figure.PerSecond)))
            {
                if (results.OverReference(name, figure, builds.Reference.Twin()) is not { } self) continue;
                Estimate? overEtcd = toEtcd is null ? null : results.Of(new Ratio(null, "", name, toEtcd.Theirs, figure));
                AddRow(figure, build => Text(results.Of(name, figure, build)), $"{self}", build => RatioText(name, figure, build), $"{overEtcd}");
                if ((name, figure) is not ("native-paced", Figure.P50Ms)) continue;
                AddRow("p50_ms, difference", _ => "", Difference(builds.Reference.Twin()), Difference, "");

                string Difference(Build build) => $"{results.MinusReference(name, figure, build)}";
            }

            foreach (Ratio ratio in Catalog.Ratios.Where(
                ratio => ratio.Ours == name && ratio.Theirs is not null && Catalog.IsOurs(ratio.Theirs) && results.Of(ratio) is not null))
                AddRow(ratio.Key!, build => $"{results.Of(ratio, build)}", "", _ => "", "");

            void AddRow(string figure, Func<Build, string> valueOf, string self, Func<Build, string> ratioOf, string overEtcd) => rows.Add(
            [
                name + (results.IsDisturbed(name) ? "\\*" : ""), figure, valueOf(builds.Reference), self,
                .. builds.Others.SelectMany(build => (string[])[valueOf(build), ratioOf(build)]), .. hasEtcd ? (string[])[overEtcd] : [],
            ]);
        }

        MarkdownTable.Write(
            [
                "case", "figure", builds.Reference.Name, "relative to itself",
                .. builds.Others.SelectMany(build => (string[])[build.Name, $"relative to {builds.Reference.Name}"]), .. hasEtcd
                    ? (string[])["today relative to etcd"]
                    : [],
            ],
            rows,
            textColumns: 2);

        string RatioText(string name, string figure, Build build) => results.Compare(name, figure, build) is not { } comparison
            ? ""
            : $"{(comparison.IsWorse is true && Catalog.RegressionChecked.Contains((name, figure)) ? "WORSE " : "")}{comparison.Ratio}";

        static string Text(Estimate? estimate) => estimate is null ? "" : Estimate.Text(estimate.Value);
    }

    private static string Describe(string figure, string value) => figure switch
    {
        Figure.PerSecond => $"{value,9}/s",
        Figure.PerCpuSecond => $"{value} per CPU second",
        Figure.P50Ms => $"p50 {value,5} ms",
        Figure.P99Ms => $"p99 {value,5} ms",
        Figure.P99MsWithout => $"p99 without expiry {value} ms",
        Figure.GoneMs => $"all gone within {value} ms",
        Figure.NodesCpuUs => $"CPU {value,5} us",
        Figure.LoopUs => $"loop {value} us",
        Figure.PauseUs => $"pauses {value} us",
        Figure.PerLoopSecond => $"{value} per second of loop time",
        Figure.GeneratorCpuUs => $"generator {value} us",
        Figure.FirstWriteMs => $"{value} ms",
        Figure.ResidentMb => $"{value} MB",
        Figure.CorePercent => $"{value}% of a core, for each node",
        _ => throw new ArgumentOutOfRangeException(nameof(figure), figure, "This figure has no text."),
    };
}
