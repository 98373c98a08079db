using System.ComponentModel;
using DEngine.Bench.Etcd.Reporting;

namespace DEngine.Bench.Library;

/// <summary>Compares DEngine as a Raft library with a release and with dotNext. bench/README.md describes the method.</summary>
internal static class LibraryCommand
{
    /// <returns>0 on success; 1 if the run failed or a case is worse than in the release; 2 if the run could not start.</returns>
    public static async Task<int> RunAsync(string directory, string[] arguments, CancellationToken cancellationToken)
    {
        LibraryOptions options;
        DirectoryInfo data;
        try
        {
            if (!OperatingSystem.IsLinux()) throw new ArgumentException("The library benchmark runs only on Linux, because it reads /proc.");
            options = LibraryOptions.Parse(directory, arguments);
            data = Directory.CreateDirectory(Path.Combine(options.Data, $"library-{Guid.NewGuid():N}"));
        }
        catch (Exception error) when (error is ArgumentException or IOException or UnauthorizedAccessException)
        {
            Console.Error.WriteLine(error.Message);
            return 2;
        }

        var report = new LibraryReport();
        List<LibraryCluster> clusters = [];
        try
        {
            WriteSetup(options, data);
            foreach (LibrarySystem system in options.Systems) clusters.Add(new LibraryCluster(system, options, data));
            await new LibraryRun(options, clusters, report).RunAsync(cancellationToken);
            report.Write();
            return report.IsWorse ? 1 : 0;
        }
        catch (Exception error) when (error is IOException or InvalidDataException or TimeoutException or Win32Exception)
        {
            // Ctrl+C can end a node before this process handles the signal.
            await Task.Delay(100, cancellationToken);
            report.Write();
            Console.Error.WriteLine($"The run failed, so any results above are incomplete and may be invalid. {error.Message}");
            return 1;
        }
        finally
        {
            foreach (LibraryCluster cluster in clusters) cluster.Dispose();
            data.Delete(recursive: true);
        }
    }

    private static void WriteSetup(LibraryOptions options, DirectoryInfo data)
    {
        MachineInfo machine = MachineInfo.Read(etcdVersion: "", data.FullName);
        Console.WriteLine($"{machine.Runtime}; {machine.Cores} cores of {machine.Processor}; {machine.System}; data on {machine.FileSystem}");
        if (options.Release is { } release) Console.WriteLine($"The release is {release.Name}, with the libraries in {release.Libraries}.");
        if (options.LiveMegabytes > 0) Console.WriteLine($"Each process keeps {options.LiveMegabytes} MB of application objects alive.");
        if (options.HeapMebibytes is { } limit) Console.WriteLine($"Each process has a heap limit of {limit} MiB.");
    }
}
