using System.ComponentModel;
using DEngine.Bench.Etcd.Measuring;
using DEngine.Bench.Etcd.Reporting;
using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Etcd;

/// <summary>Compares DEngine with etcd on this machine. bench/README.md describes the method.</summary>
internal static class EtcdBenchCommand
{
    /// <summary>
    /// Runs the comparison. Returns 0 if every request succeeded. Returns 1 if a request failed, a result is worse than the release's, or the run could not
    /// finish. Returns 2 if the run could not begin.
    /// </summary>
    public static async Task<int> RunAsync(string executable, string directory, string[] arguments, CancellationToken cancellationToken)
    {
        EtcdOptions options;
        MachineInfo machine;
        DirectoryInfo data;
        try
        {
            if (!OperatingSystem.IsLinux()) throw new ArgumentException("The comparison with etcd runs only on Linux, because it reads /proc.");
            options = EtcdOptions.Parse(executable, directory, arguments);
            Directory.CreateDirectory(options.Output);
            machine = MachineInfo.Read(EtcdProduct.VersionOf(options.Etcd, "make bench-etcd ETCD_BENCH"), Directory.CreateDirectory(options.Data).FullName);
            data = Directory.CreateDirectory(Path.Combine(options.Data, $"data-{Guid.NewGuid():N}"));
        }
        catch (Exception error) when (error is ArgumentException or IOException or UnauthorizedAccessException)
        {
            Console.Error.WriteLine(error.Message);
            return 2;
        }

        // A failed run must not leave an earlier run's results in place.
        foreach (string name in (string[])["ratios.json", "results.json", "index.html"]) File.Delete(Path.Combine(options.Output, name));
        Console.WriteLine(machine);
        Console.WriteLine(options.Builds);
        var results = new Results(options, machine);
        try
        {
            await new LoadContests(options, data, results).RunAsync(cancellationToken);
            await new LifecycleRounds(options, data, results).RunAsync(cancellationToken);
        }
        catch (Exception error) when (error is IOException or InvalidDataException or TimeoutException or Win32Exception or DEngineException)
        {
            // Ctrl+C may end a node before its signal is handled here.
            await Task.Delay(100, cancellationToken);
            Console.Error.WriteLine($"The run failed, and no results were written. {error.Message}");
            return 1;
        }
        finally
        {
            data.Delete(recursive: true);
        }

        JsonFiles.Write(results, options.Output);
        string page = Path.Combine(options.Output, "index.html");
        File.WriteAllText(page, BenchReportPage.Render(results));
        File.WriteAllText(Path.Combine(options.Output, "ratios.svg"), SummaryPlot.Render(results));
        TerminalReport.WriteRatios(results);
        Console.WriteLine($"The plots are in {page}, next to ratios.json and results.json.");
        return results.Failed == 0 && !results.ComparedWithRelease.Any(line => line.Comparison.IsWorse is true) ? 0 : 1;
    }
}
