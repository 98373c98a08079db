using System.Diagnostics;
using System.Globalization;
using DEngine.Configuration;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Machines;

/// <summary>The last node of an <see cref="EngineCluster"/>, with a <see cref="Hoard"/>, in a process of its own with a heap limit.</summary>
internal sealed class NodeProcess : IAsyncDisposable
{
    private readonly Process _process;
    private readonly Task<string> _errors;
    private int? _ownExitCode;

    /// <param name="cluster">The cluster that runs the other nodes.</param>
    /// <param name="heapMiB">The limit of the heap.</param>
    /// <param name="takenMiB">The heap memory that the application holds for its own use.</param>
    public NodeProcess(EngineCluster cluster, int heapMiB, int takenMiB = 0)
    {
        ClusterOptions options = cluster.OptionsOf(cluster.Engines.Length).Cluster;
        string[] arguments =
        [
            typeof(NodeProcess).Assembly.Location, $"{takenMiB}", options.DbRootDir, options.LogDir, .. options.InitialCluster.Select(member => member.Address),
        ];
        _process = Process.Start(new ProcessStartInfo(Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet", arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardError = true,
            Environment = { ["DOTNET_GCHeapHardLimit"] = (heapMiB << 20).ToString("x", CultureInfo.InvariantCulture), ["DOTNET_gcConcurrent"] = "1" },
        })!;
        _errors = _process.StandardError.ReadToEndAsync();
        NodeWatch.Add("process", () => _errors.IsCompleted ? _errors.Result : "", () => _ownExitCode is { } code
            ? $"The node's process has ended with code {code}."
            : null);
    }

    /// <summary>The entry point of the process. It exits when its standard input closes, so it never outlives the test.</summary>
    public static async Task RunAsync(string[] args)
    {
        if (args is not [string takenMiB, string data, string logs, .. string[] members]) return;
        byte[][] taken = [.. Enumerable.Range(0, int.Parse(takenMiB, CultureInfo.InvariantCulture) * 128).Select(_ => new byte[8 << 10])];
        var options = new DEngineOptions
        {
            Cluster = new ClusterOptions
            {
                NodeId = (uint)members.Length,
                ListenAddress = members[^1],
                InitialCluster = [.. members.Select((address, i) => new ClusterMember { Id = (uint)(i + 1), Address = address })],
                DbRootDir = data,
                LogDir = logs,
            },
        };
        EngineCluster.Steady(options);
        await using EmbeddedEngine engine =
            await EmbeddedEngine.StartAsync(options, new EngineServices { StateMachines = { [Hoard.Name] = () => new Hoard() } });
        _ = await Task.Run(Console.In.ReadToEnd);
        GC.KeepAlive(taken);
    }

    public async ValueTask DisposeAsync()
    {
        if (_process.HasExited) _ownExitCode = _process.ExitCode;
        _process.Kill();
        await _process.WaitForExitAsync();
        await _errors;
        _process.Dispose();
    }
}
