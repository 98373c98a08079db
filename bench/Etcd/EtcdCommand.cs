using System.ComponentModel;
using System.Diagnostics;
using DEngine.Bench.Etcd.Measuring;
using DEngine.Bench.Etcd.Reporting;

namespace DEngine.Bench.Etcd;

/// <summary>DEngine beside etcd on this machine. docs/benchmarks.md has the method.</summary>
internal static class EtcdCommand
{
    /// <summary>0 if every request succeeded; 1 if one failed, a line is worse than the release's, or the run could not finish; 2 if it could not begin.</summary>
    public static async Task<int> RunAsync(string executable, string directory, string[] arguments, CancellationToken cancellationToken)
    {
        EtcdOptions options;
        MachineInfo machine;
        DirectoryInfo data;
        try
        {
            if (!OperatingSystem.IsLinux()) throw new ArgumentException("The bench beside etcd runs on Linux only: it reads /proc.");
            options = EtcdOptions.Parse(executable, directory, arguments);
            Directory.CreateDirectory(options.Output);
            machine = MachineInfo.Read(options.Etcd is null ? "not run" : EtcdVersion(options.Etcd), Directory.CreateDirectory(options.Data).FullName);
            data = Directory.CreateDirectory(Path.Combine(options.Data, $"data-{Guid.NewGuid():N}"));
        }
        catch (Exception error) when (error is ArgumentException or IOException or UnauthorizedAccessException)
        {
            Console.Error.WriteLine(error.Message);
            return 2;
        }

        // A failed run must not leave an earlier one's results in their place.
        foreach (string name in (string[])["ratios.json", "results.json", "index.html"]) File.Delete(Path.Combine(options.Output, name));
        Console.WriteLine(machine);
        var results = new Results(options, machine);
        try
        {
            await new LoadRounds(options, data, results, Catalog.PlainLoads) { MeasuresMachine = options.Cases.Contains(Catalog.Machine) }.RunAsync(cancellationToken);
            await new LoadRounds(options, data, results, Catalog.StoreLoads).RunAsync(cancellationToken);
            await new GrowthRounds(options, data, results).RunAsync(cancellationToken);
            await new LifecycleRounds(options, data, results).RunAsync(cancellationToken);
        }
        catch (Exception error) when (error is IOException or TimeoutException or Win32Exception or DEngineException)
        {
            // Ctrl+C may end a node before its signal is handled here.
            await Task.Delay(100, cancellationToken);
            Console.Error.WriteLine($"The run has failed, and no results were written. {error.Message}");
            return 1;
        }
        finally
        {
            data.Delete(recursive: true);
        }

        JsonFiles.Write(results, options.Output);
        string page = Path.Combine(options.Output, "index.html");
        File.WriteAllText(page, Page.Render(results));
        File.WriteAllText(Path.Combine(options.Output, "ratios.svg"), SummaryPlot.Render(results));
        Terminal.WriteRatios(results);
        Console.WriteLine($"The plots are in {page}, beside ratios.json and results.json.");
        return results.Failed == 0 && !results.BesideRelease.Any(line => line.IsWorse is true) ? 0 : 1;
    }

    private static string EtcdVersion(string etcd)
    {
        const string Prefix = "etcd Version: ";
        const string Advice = "Install it (Debian and Ubuntu: `sudo apt-get install etcd-server`), or name it: make bench-etcd ETCD_BENCH=\"--etcd PATH\".";
        try
        {
            using Process process = Process.Start(new ProcessStartInfo(etcd, "--version") { RedirectStandardOutput = true })!;
            string first = process.StandardOutput.ReadToEnd().Split('\n')[0];
            process.WaitForExit();
            return first.StartsWith(Prefix, StringComparison.Ordinal)
                ? first[Prefix.Length..]
                : throw new ArgumentException($"`{etcd} --version` does not answer as etcd does. {Advice}");
        }
        catch (Win32Exception error)
        {
            throw new ArgumentException($"`{etcd}` cannot be started: {new Win32Exception(error.NativeErrorCode).Message}. {Advice}", error);
        }
    }
}
