using System.Diagnostics;
using DEngine.Bench.Cluster;
using DEngine.Bench.Statistics;

namespace DEngine.Bench.Tenants;

/// <summary>
/// Measures a quiet tenant that shares one node with a <see cref="Flood"/>. During the flood, the quiet tenant connects and is served, and root sets quotas
/// with the CLI. The quiet tenant's latency is then measured alternately during the flood and alone, while the flood's process is suspended.
/// </summary>
internal static class TenantsCommand
{
    public const string Password = "secret";

    /// <summary>The default number of the flood's connections, which is more than the node has slots for.</summary>
    public const int ConnectionsDefault = 2000;

    private const string Quiet = "quiet";
    private const int Rounds = 8;
    private const double RatioMax = 3;

    /// <summary>The node's heap limit. The runtime would use three quarters of a 512 MiB container.</summary>
    private const long HeapBytes = 384 << 20;

    /// <summary>
    /// The unmeasured and measured parts of a turn. After the flood is suspended its requests have to drain, and after it resumes it uses up the second's worth
    /// of request quota that it has saved.
    /// </summary>
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(0.6), Turn = TimeSpan.FromSeconds(1.4);

    private static readonly string[][] AdminCommands =
    [
        ["quota", "set", "user", Flood.User, "--requests-per-second", "200", "--leases", "1000"],
        ["quota", "set", "prefix", $"{Flood.User}/", "--bytes", "1MB"],
        ["lease", "revoke", "--owner", Flood.User],
    ];

    public static DEngineClient Connect(string endpoint, string? user) =>
        new(new DEngineClientOptions { Endpoints = [endpoint], User = user, Password = user is null ? null : Password });

    public static async Task<int> RunAsync(string executable, int connections, CancellationToken cancellationToken)
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("dengine-bench-");
        try
        {
            string endpoint = $"127.0.0.1:{FreePorts.Take(1)[0]}";
            var start = new ProcessStartInfo(executable, ["start", "--config", ServerCluster.WriteConfig(directory.FullName, [endpoint], node: 0)]);
            (start.Environment["LOG_LEVEL"], start.Environment["DOTNET_GCHeapHardLimit"]) = ("error", $"0x{HeapBytes:X}");
            using var node = new ServerProcess(start, endpoint);
            await AddUsersAsync(endpoint, cancellationToken);
            using var flood = new ServerProcess(new ProcessStartInfo(Environment.ProcessPath!, [Flood.Command, endpoint, $"{connections}"]), endpoint);
            await Task.Delay(TimeSpan.FromSeconds(4), cancellationToken);

            await using DEngineClient quiet = Connect(endpoint, Quiet);
            await quiet.GrantLeaseAsync(TimeSpan.FromHours(1), cancellationToken: cancellationToken);
            int[] unlimited = await MeasureAsync(quiet, cancellationToken);
            foreach (string[] arguments in AdminCommands) await RunAdminCommandAsync(executable, endpoint, arguments, cancellationToken);
            (List<int[]> alone, List<int[]> duringFlood) = ([], []);
            for (int round = 0; round < Rounds; round++)
            {
                flood.Pause();
                alone.Add(await MeasureAsync(quiet, cancellationToken));
                flood.Continue();
                duringFlood.Add(await MeasureAsync(quiet, cancellationToken));
            }

            node.ThrowIfEnded();
            await RunAdminCommandAsync(executable, endpoint, ["quota", "list"], cancellationToken);
            return Report(alone, [unlimited], duringFlood);
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    private static async Task AddUsersAsync(string endpoint, CancellationToken cancellationToken)
    {
        await using DEngineClient client = Connect(endpoint, user: null);
        foreach (string user in (string[])["root", Quiet, Flood.User])
        {
            await client.Auth.AddUserAsync(user, Password, cancellationToken);
            await client.Auth.AddRoleAsync(user, cancellationToken);
            await client.Auth.GrantPermissionAsync(user, KeyRange.Prefix($"{user}/"), KeyAccess.ReadWrite, cancellationToken);
            await client.Auth.GrantRoleAsync(user, user, cancellationToken);
        }

        await client.Auth.EnableAsync(cancellationToken);
    }

    private static async Task RunAdminCommandAsync(string executable, string endpoint, string[] arguments, CancellationToken cancellationToken)
    {
        Console.WriteLine($"$ dengine {string.Join(' ', arguments)}");
        var start = new ProcessStartInfo(executable, [.. arguments, "--endpoints", endpoint]) { Environment = { ["DENGINE_USER"] = $"root:{Password}" } };
        using Process command = Process.Start(start)!;
        await command.WaitForExitAsync(cancellationToken);
        if (command.ExitCode != 0) throw new IOException($"During the flood, root's command exited with code {command.ExitCode}.");
    }

    /// <summary>Measures the latency of one put at a time, with a pause between puts. A rejection aborts the benchmark.</summary>
    private static async Task<int[]> MeasureAsync(DEngineClient quiet, CancellationToken cancellationToken)
    {
        var latencies = new LatencyCounts();
        for (long start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < Settling + Turn;)
        {
            long begun = Stopwatch.GetTimestamp();
            await quiet.PutAsync($"{Quiet}/key", "value", cancellationToken);
            if (Stopwatch.GetElapsedTime(start) > Settling) latencies.Add(begun, Stopwatch.GetTimestamp());
            await Task.Delay(2, cancellationToken);
        }

        return latencies.Take();
    }

    private static int Report(List<int[]> alone, List<int[]> unlimited, List<int[]> duringFlood)
    {
        MarkdownTable.Write(
            ["the quiet tenant's puts", "p50 ms", "p99 ms"],
            [Row("alone", alone), Row("during the flood, without quotas", unlimited), Row("during the flood, with quotas", duringFlood)], textColumns: 1);
        double ratio = LatencyCounts.PercentileMs(duringFlood, 99) / LatencyCounts.PercentileMs(alone, 99);
        Console.WriteLine($"\nWith quotas the p99 is {ratio:0.00} times the p99 without the flood; the limit is {RatioMax}.");
        return ratio <= RatioMax ? 0 : 1;

        static string[] Row(string name, List<int[]> turns) =>
            [name, $"{LatencyCounts.PercentileMs(turns, 50):0.00}", $"{LatencyCounts.PercentileMs(turns, 99):0.00}"];
    }
}
