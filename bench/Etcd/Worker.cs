using System.Diagnostics;
using System.Text.Json;
using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Measuring;
using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Etcd;

/// <summary>What the bench asks of a <see cref="Worker"/>. An empty order only asks whether its engine leads.</summary>
internal sealed record Order(LoadOrder? Load = null, uint? TransferTo = null);

internal sealed record Reply(bool Leads, Sample? Sample);

/// <summary>
/// A child process of the bench: the load generator, or an embedded node with the callers in it.
/// It answers each line of JSON with one line, and ends when its input ends. The workers of a release get today's orders, so those may only gain fields
/// and cases at their end.
/// </summary>
internal static class Worker
{
    public const string Command = "etcd-worker";

    /// <summary>How long an answer may take beyond the load that was ordered.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    /// <summary>Without a configuration it has no engine.</summary>
    public static ServerProcess Start(Build build, string? configPath, string endpoint) =>
        Start(build, configPath is null ? [Command] : [Command, configPath], isNode: configPath is not null, endpoint);

    public static ServerProcess Start(Build build, string[] arguments, bool isNode, string endpoint)
    {
        var start = new ProcessStartInfo(build.Bench ?? Environment.ProcessPath!);
        if (Path.GetFileName(start.FileName) == "dotnet") start.ArgumentList.Add(typeof(Worker).Assembly.Location);
        foreach (string argument in arguments) start.ArgumentList.Add(argument);

        // The runtime settings of the server's project: no spinning in the pool, and 4 MiB for the youngest generation. The generator keeps 16 MiB.
        start.Environment.TryAdd("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit", "0");
        start.Environment.TryAdd("DOTNET_GCGen0MaxBudget", isNode ? "400000" : "1000000");

        // A killed runtime would leave its diagnostic socket and pipes in the temporary directory.
        start.Environment.TryAdd("DOTNET_EnableDiagnostics", "0");
        return new ServerProcess(start, endpoint, answers: true);
    }

    public static async Task<Reply> AskAsync(this ServerProcess worker, Order order, CancellationToken cancellationToken)
    {
        TimeSpan limit = Patience + (order.Load is { } load ? load.DurationMax : TimeSpan.Zero);
        try
        {
            string reply = await worker.AskAsync(JsonSerializer.Serialize(order), cancellationToken).WaitAsync(limit, cancellationToken);
            return JsonSerializer.Deserialize<Reply>(reply)!;
        }
        catch (TimeoutException)
        {
            throw new TimeoutException(
                $"The process of {worker.Endpoint} has not answered in {limit.TotalSeconds:0} s ({order.Load?.Case.Name ?? "no load"}).");
        }
    }

    public static int Serve(string? configPath) => Guarded(() =>
    {
        using EmbeddedEngine? engine = configPath is null ? null : EmbeddedEngine.StartAsync(configPath).GetAwaiter().GetResult();
        return Serve(order =>
        {
            if (order.TransferTo is { } node) TransferAsync(engine!, node).GetAwaiter().GetResult();
            Sample? sample = order.Load?.RunAsync(engine?.Client).GetAwaiter().GetResult();
            return new Reply(engine?.IsLeader ?? false, sample);
        });
    });

    /// <summary>Blocks the main thread: waiting for input on the thread pool would take a thread from the load.</summary>
    public static int Serve(Func<Order, Reply> answer)
    {
        while (Console.ReadLine() is { } line) Console.WriteLine(JsonSerializer.Serialize(answer(JsonSerializer.Deserialize<Order>(line)!)));
        return 0;
    }

    public static int Guarded(Func<int> serve)
    {
        try
        {
            return serve();
        }
        catch (Exception error)
        {
            // Not left unhandled: that would dump core.
            Console.Error.WriteLine($"{error.GetType().Name}: {error.Message}");
            return 1;
        }
    }

    private static async Task TransferAsync(EmbeddedEngine engine, uint node)
    {
        try
        {
            await engine.TransferLeadershipAsync(node);
        }
        catch (DEngineException)
        {
            // The bench looks for the leader again, and repeats the order.
        }
    }
}
