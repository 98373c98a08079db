using System.Diagnostics;
using System.Text.Json;
using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Measuring;
using DEngine.Bench.Etcd.Systems;
using DEngine.Bench.Etcd.Workloads;

namespace DEngine.Bench.Etcd;

/// <summary>A request from the benchmark to a <see cref="Worker"/>. An empty request only asks whether the worker's engine is the leader.</summary>
/// <param name="Load">A turn to run.</param>
/// <param name="TransferTo">The node to transfer leadership to.</param>
/// <param name="IdleWatches">Where to open the idle watches. If they are already open, they are checked.</param>
internal sealed record WorkerRequest(LoadRequest? Load = null, uint? TransferTo = null, LoadRequest? IdleWatches = null);

internal sealed record WorkerReply(bool Leads, LoadOutcome? Outcome, TimeSpan? PauseTime = null);

/// <summary>
/// A child process of the benchmark, which is either the load generator or an embedded node with its callers. It runs on the libraries of one build. It
/// responds to each line of JSON with one line, and exits when its input ends.
/// </summary>
internal static class Worker
{
    public const string Command = "etcd-worker";

    /// <summary>The timeout for a response.</summary>
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromMinutes(2);

    /// <summary>Starts a worker. Without a configuration file, the worker has no engine.</summary>
    public static ServerProcess Start(Build build, string? configPath, string endpoint, bool hasShop = false) =>
        Start(build, [Command, build.Libraries, .. new[] { configPath, hasShop ? Shop.Name : null }.OfType<string>()],
            isNode: configPath is not null, endpoint);

    public static ServerProcess Start(Build build, string[] arguments, bool isNode, string endpoint, bool tunesRuntime = true)
    {
        var start = new ProcessStartInfo(Environment.ProcessPath!);
        if (Path.GetFileName(start.FileName) == "dotnet") start.ArgumentList.Add(typeof(Worker).Assembly.Location);
        foreach (string argument in arguments) start.ArgumentList.Add(argument);

        // Use the settings that the embedding guide recommends: no spinning in the thread pool, and 4 MiB for generation 0. The generator's outstanding calls
        // need more.
        if (tunesRuntime)
        {
            start.Environment.TryAdd("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit", "0");
            start.Environment.TryAdd("DOTNET_GCGen0MaxBudget", isNode ? "400000" : "4000000");
            if (!isNode) start.Environment.TryAdd("DOTNET_GCgen0size", "4000000");
        }

        // A killed runtime would leave its diagnostic socket and pipes in the temporary directory.
        start.Environment.TryAdd("DOTNET_EnableDiagnostics", "0");
        if (isNode) build.SetVariables(start.Environment);
        return new ServerProcess(start, endpoint, readsResponses: true);
    }

    public static async Task<WorkerReply> AskAsync(this ServerProcess worker, WorkerRequest request, CancellationToken cancellationToken)
    {
        try
        {
            string reply = await worker.AskAsync(JsonSerializer.Serialize(request), cancellationToken).WaitAsync(ResponseTimeout, cancellationToken);
            return JsonSerializer.Deserialize<WorkerReply>(reply)!;
        }
        catch (TimeoutException)
        {
            throw new TimeoutException(
                $"The process of {worker.Endpoint} did not respond in {ResponseTimeout.TotalSeconds:0} s ({request.Load?.Case.Name ?? "no load"}).");
        }
    }

    public static int ServeOn(string libraries, string? configPath, bool hasShop) =>
        Guarded(() => BuildLibraries.Call<int>(libraries, typeof(Worker), nameof(ServeHere), configPath, hasShop));

    public static int ServeHere(string? configPath, bool hasShop)
    {
        EngineServices? services = hasShop ? new() { StateMachines = { [Shop.Name] = () => new Shop() } } : null;
        using EmbeddedEngine? engine = configPath is null ? null : EmbeddedEngine.StartAsync(configPath, services).GetAwaiter().GetResult();
        var loads = new LoadServer(
            load => engine is null ? LoadCallers.Connect(load.Case.Api, load.Endpoint,
                load.Case.Callers, load.Tls, load.Case.Keys) : LoadCallers.Embedded(engine.Client),
            engine?.Client);
        return Serve(request =>
        {
            if (request.TransferTo is { } node) TransferAsync(engine!, node).GetAwaiter().GetResult();
            return new WorkerReply(engine?.IsLeader ?? false, loads.Serve(request), GC.GetTotalPauseDuration());
        });
    }

    /// <summary>Serves requests on the main thread. Waiting for input on the thread pool would take a thread away from the load.</summary>
    public static int Serve(Func<WorkerRequest, WorkerReply> respond)
    {
        while (Console.ReadLine() is { } line) Console.WriteLine(JsonSerializer.Serialize(respond(JsonSerializer.Deserialize<WorkerRequest>(line)!)));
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
            // An unhandled exception would dump core.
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
            // The benchmark looks for the leader again, and retries the transfer.
        }
    }
}
