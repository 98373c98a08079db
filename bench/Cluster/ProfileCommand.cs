using System.Diagnostics;

namespace DEngine.Bench.Cluster;

/// <summary>Records three servers under load with dotnet-trace, the repository's local tool (bench/Cluster/README.md).</summary>
internal static class ProfileCommand
{
    private const int Writers = 100;

    public static async Task<int> RunAsync(string executable, string directory, TimeSpan duration, CancellationToken cancellationToken)
    {
        Directory.CreateDirectory(directory);
        using ServerCluster cluster = await ServerCluster.StartAsync(executable, cancellationToken);
        DEngineClient[] clients = [.. cluster.Endpoints.Select(endpoint => DEngineClient.Connect(endpoint))];
        try
        {
            Console.WriteLine($"Three servers, DiskFirst, {Writers} writers. Recording for {duration.TotalSeconds:0} s after a warm-up ...");
            var scenario = new ClusterScenario("put", Writers, new KeyValueTarget(clients).Put);
            var generator = new LoadGenerator(TimeSpan.Zero, TimeSpan.FromSeconds(3), cluster.ProcessorTimes);
            await generator.RunAsync(scenario, cancellationToken);
            Task recording = Task.WhenAll(cluster.ProcessIds.Select(
                (id, i) => RecordAsync(id, Path.Combine(directory, i == 0 ? "leader" : $"follower-{i}"), duration, cancellationToken)));
            while (!recording.IsCompleted)
            {
                LoadResult load = await generator.RunAsync(scenario, CancellationToken.None);
                Console.WriteLine($"{load.PerSecond:N0} writes per second, {load.Failed} failed");
            }

            await recording;
            Console.WriteLine($"Open {Path.GetFullPath(directory)}/*.speedscope.json with speedscope; bench/Cluster/README.md explains how to read a profile.");
            return 0;
        }
        finally
        {
            foreach (DEngineClient client in clients) await client.DisposeAsync();
        }
    }

    private static async Task RecordAsync(int processId, string path, TimeSpan duration, CancellationToken cancellationToken)
    {
        string[] command =
        [
            "dotnet-trace", "collect", "--process-id", $"{processId}", "--duration", $"{duration:c}", "--profile", "dotnet-sampled-thread-time",
            "--format", "Speedscope", "--output", $"{path}.nettrace",
        ];
        using Process trace = Process.Start(new ProcessStartInfo("dotnet", command) { RedirectStandardOutput = true, RedirectStandardInput = true })!;
        using CancellationTokenRegistration interrupt = cancellationToken.Register(() => trace.Kill(entireProcessTree: true));
        string output = await trace.StandardOutput.ReadToEndAsync(CancellationToken.None);
        await trace.WaitForExitAsync(CancellationToken.None);
        cancellationToken.ThrowIfCancellationRequested();
        if (trace.ExitCode != 0) throw new IOException($"dotnet-trace exited with code {trace.ExitCode}: {output}");
    }
}
