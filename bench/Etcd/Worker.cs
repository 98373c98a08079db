using System.Diagnostics;
using System.Text.Json;
using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Measuring;
using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Etcd;

/// <summary>What the bench asks of a <see cref="Worker"/>. An empty order only asks whether its engine leads.</summary>
/// <param name="Load">A turn to run.</param>
/// <param name="TransferTo">The node that is to lead.</param>
/// <param name="IdleWatches">Where to open the idle watches. If they are open, they are checked.</param>
internal sealed record Order(LoadOrder? Load = null, uint? TransferTo = null, LoadOrder? IdleWatches = null);

internal sealed record Reply(bool Leads, LoadOutcome? Outcome);

/// <summary>
/// A child process of the bench: the load generator, or an embedded node with the callers in it. It runs on the libraries of one build.
/// It answers each line of JSON with one line, and ends when its input ends.
/// </summary>
internal static class Worker
{
    public const string Command = "etcd-worker";

    /// <summary>How long an answer may take.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    /// <summary>Without a configuration it has no engine.</summary>
    public static ServerProcess Start(Build build, string? configPath, string endpoint) =>
        Start(build, configPath is null ? [Command, build.Libraries] : [Command, build.Libraries, configPath], isNode: configPath is not null, endpoint);

    public static ServerProcess Start(Build build, string[] arguments, bool isNode, string endpoint)
    {
        var start = new ProcessStartInfo(Environment.ProcessPath!);
        if (Path.GetFileName(start.FileName) == "dotnet") start.ArgumentList.Add(typeof(Worker).Assembly.Location);
        foreach (string argument in arguments) start.ArgumentList.Add(argument);

        // The runtime settings of the server's project: no spinning in the pool, and 4 MiB for the youngest generation. The generator keeps 16 MiB.
        start.Environment.TryAdd("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit", "0");
        start.Environment.TryAdd("DOTNET_GCGen0MaxBudget", isNode ? "400000" : "1000000");

        // A killed runtime would leave its diagnostic socket and pipes in the temporary directory.
        start.Environment.TryAdd("DOTNET_EnableDiagnostics", "0");
        if (isNode) build.SetVariables(start.Environment);
        return new ServerProcess(start, endpoint, answers: true);
    }

    public static async Task<Reply> AskAsync(this ServerProcess worker, Order order, CancellationToken cancellationToken)
    {
        try
        {
            string reply = await worker.AskAsync(JsonSerializer.Serialize(order), cancellationToken).WaitAsync(Patience, cancellationToken);
            return JsonSerializer.Deserialize<Reply>(reply)!;
        }
        catch (TimeoutException)
        {
            throw new TimeoutException(
                $"The process of {worker.Endpoint} has not answered in {Patience.TotalSeconds:0} s ({order.Load?.Case.Name ?? "no load"}).");
        }
    }

    public static int ServeOn(string libraries, string? configPath) => Guarded(() => BuildLibraries.Call<int>(libraries, typeof(Worker), nameof(ServeHere), [configPath]));

    public static int ServeHere(string? configPath)
    {
        using EmbeddedEngine? engine = configPath is null ? null : EmbeddedEngine.StartAsync(configPath).GetAwaiter().GetResult();
        var loads = new LoadServer(
            load => engine is null ? Callers.Connect(load.Case.Api, load.Endpoint, load.Case.Callers, load.Tls, load.Case.Keys) : Callers.Embedded(engine.Client),
            engine?.Client);
        return Serve(order =>
        {
            if (order.TransferTo is { } node) TransferAsync(engine!, node).GetAwaiter().GetResult();
            return new Reply(engine?.IsLeader ?? false, loads.Serve(order));
        });
    }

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
