using BenchmarkDotNet.Reports;
using BenchmarkDotNet.Running;

namespace DEngine.Bench.Micro;

/// <summary>Runs the microbenchmarks.</summary>
internal static class MicroCommand
{
    /// <param name="arguments">BenchmarkDotNet's own arguments. Without any, all benchmarks run.</param>
    public static int Run(string[] arguments)
    {
        var config = new ShortConfig();
        BenchmarkReport[] puts =
        [
            .. BenchmarkSwitcher.FromAssembly(typeof(MicroCommand).Assembly).Run(arguments.Length == 0 ? ["--filter", "*"] : arguments, config)
                .SelectMany(static summary => summary.Reports)
                .Where(static report => report.BenchmarkCase.Descriptor.Type == typeof(AcknowledgedPuts) && report.ResultStatistics is not null),
        ];
        if (puts.Length > 0) File.WriteAllText(Path.Combine(Directory.CreateDirectory(config.ArtifactsPath!).FullName, "flush.svg"), FlushPlot.Render(puts));
        return 0;
    }
}
