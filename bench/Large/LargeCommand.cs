using DEngine.Bench.Etcd.Reporting;
using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Large;

/// <summary>
/// Benchmarks data that is larger than memory, as observed from outside the processes. It measures either the figures of one node or operations on three nodes.
/// </summary>
internal static class LargeCommand
{
    /// <summary>The minimum backend quota for etcd. Its default of 2 GiB would be exceeded while overwriting 1 GB of data.</summary>
    private const long EtcdQuotaBytesMin = 8L << 30;

    /// <summary>
    /// Runs the benchmark. Returns 0 on success. Returns 1 after a rejected request, a lost write, a failed step or a result that is worse than the release's.
    /// Returns 2 if the run could not begin.
    /// </summary>
    public static async Task<int> RunAsync(string executable, string directory, string[] arguments, CancellationToken cancellationToken)
    {
        LargeOptions options;
        DirectoryInfo data;
        try
        {
            if (!OperatingSystem.IsLinux()) throw new ArgumentException("The large data benchmark runs only on Linux, because it reads /proc.");
            options = LargeOptions.Parse(executable, directory, arguments);
            string etcdVersion = EtcdProduct.VersionOf(options.Etcd, "make bench-large LARGE");
            Console.WriteLine(MachineInfo.Read(etcdVersion, Directory.CreateDirectory(options.Data).FullName));
            data = Directory.CreateDirectory(Path.Combine(options.Data, $"data-{Guid.NewGuid():N}"));
        }
        catch (Exception error) when (error is ArgumentException or IOException or UnauthorizedAccessException)
        {
            Console.Error.WriteLine(error.Message);
            return 2;
        }

        try
        {
            string limit = options.HeapLimitMib is { } mib ? $"a heap limit of {mib} MiB" : "no heap limit";
            string settings = options.Settings.Count == 0 ? "default settings" : string.Join(' ', options.Settings);
            Console.WriteLine($"{options.DataMb:N0} MB on {(options.IsCluster ? "three nodes" : "one node")}; DEngine has {limit} and {settings}.");
            IReadOnlyList<string> failures = options.IsCluster
                ? await ClusterRun.RunAsync(options, data, cancellationToken)
                : await MeasureAsync(options, data, cancellationToken);
            Console.WriteLine();
            foreach (string failure in failures) Console.WriteLine($"FAILED: {failure}");
            if (failures.Count == 0)
                Console.WriteLine($"Passed: no rejected request, no lost write{(options.IsCluster ? ", no election, no snapshot transfer to catch up" : "")}.");
            return failures.Count == 0 ? 0 : 1;
        }
        finally
        {
            data.Delete(recursive: true);
        }
    }

    private static async Task<IReadOnlyList<string>> MeasureAsync(LargeOptions options, DirectoryInfo data, CancellationToken cancellationToken)
    {
        string[] quota = ["--quota-backend-bytes", $"{Math.Max(EtcdQuotaBytesMin, 10_000_000L * options.DataMb)}"];
        NodeFigures[] columns =
        [
            .. options.Builds.All.Select(build => new NodeFigures(options.ServerOf(build))),
            .. options.Etcd is null ? [] : (NodeFigures[])[new(new EtcdProduct(options.Etcd) { Arguments = quota })],
        ];
        Console.WriteLine(options.Builds);
        await LargeRounds.RunAsync(columns, options.DataMb, data, cancellationToken);
        foreach (NodeFigures figures in columns.Where(figures => options.SmallKeys > 0 && figures.Product.Build?.IsTwin is not true))
        {
            Product shortLogged = figures.Product.Build is { } build ? options.ServerOf(build.With([KeyMemoryRun.ShortLog])) : figures.Product;
            await KeyMemoryRun.RunAsync(shortLogged, options.SmallKeys, data, figures, cancellationToken);
        }

        var table = new FigureTable(columns, options.Builds);
        table.Write(options.SmallKeys);
        return
        [
            .. columns.SelectMany(figures => figures.Failures.Select(failure => $"{figures.Name}: {failure}")),
            .. table.Worse.Select(line => $"the current build is worse than {options.Builds.Reference.Name} in \"{line}\"."),
        ];
    }
}
