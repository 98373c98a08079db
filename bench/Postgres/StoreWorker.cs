using System.Diagnostics;
using System.Runtime;
using System.Text.Json;
using DEngine.Bench.Library.Nodes;
using DEngine.Bench.Statistics;
using DEngine.Configuration;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace DEngine.Bench.Postgres;

/// <summary>How a <see cref="StoreWorker"/> reaches its database: through a node of its own, or with one of the two connection strings.</summary>
internal sealed record StoreSetup(
    NodeSetup? Node = null, string? Secret = null, bool UsesLeases = false, string? Remote = null, string? Npgsql = null, int Scale = 1);

internal sealed record StoreLoad(string Workload, int Callers, double Seconds);

/// <summary>A request to a <see cref="StoreWorker"/>. An empty one only asks for its status.</summary>
internal sealed record StoreWorkerRequest(StoreLoad? Load = null, bool Fill = false, bool Reset = false, bool HandOver = false, string? Query = null);

internal sealed record StoreTurn(long Operations, double Seconds, int[] Latencies, double CpuSeconds = 0);

internal sealed record StoreWorkerReply(bool IsLeader, double JitSeconds, StoreTurn? Turn, WrittenRows Written, string? Rows);

/// <summary>A child process with an EF Core application. It responds to each request with one line. Any failure ends it.</summary>
internal static class StoreWorker
{
    public const string Command = "store-worker", Database = "shop";

    /// <summary>Blocks the main thread, because waiting for input on the thread pool would take a thread from the callers.</summary>
    public static int Serve(string setup)
    {
        using IHost host = Build(JsonSerializer.Deserialize<StoreSetup>(setup)!);
        host.Start();
        EmbeddedEngine? engine = host.Services.GetService<EmbeddedEngine>();
        var contexts = host.Services.GetRequiredService<IDbContextFactory<StoreContext>>();
        while (Console.ReadLine() is { } line)
            Console.WriteLine(JsonSerializer.Serialize(ExecuteAsync(JsonSerializer.Deserialize<StoreWorkerRequest>(line)!).GetAwaiter().GetResult()));
        return 0;

        async Task<StoreWorkerReply> ExecuteAsync(StoreWorkerRequest command)
        {
            if (command.HandOver) await ((Task)engine!.TransferLeadershipAsync(1)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            StoreTurn? turn = command.Load is { } load ? await RunAsync(contexts, load) : null;
            await using StoreContext db = await contexts.CreateDbContextAsync();
            if (command.Fill) await StoreRows.FillAsync(db);
            WrittenRows written = command.Reset ? await StoreRows.ResetAsync(db) : default;
            string? rows = command.Query is { } query ? JsonSerializer.Serialize(await StoreQueries.RunAsync(db, query, StoreRows.Articles / 2)) : null;
            return new StoreWorkerReply(engine?.IsLeader == true, JitInfo.GetCompilationTime().TotalSeconds, turn, written, rows);
        }
    }

    private static IHost Build(StoreSetup setup)
    {
        StoreRows.Scale = setup.Scale;
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        if (setup.Node is { } node)
        {
            builder.Services.AddDEngineDatabase(Database)
                .AddDEngine((DEngineOptions options) => (options.Cluster = EngineNode.ClusterOf(node)).Secret = setup.Secret);
        }

        builder.Services.AddPooledDbContextFactory<StoreContext>(options =>
        {
            if (setup.Npgsql is { } postgres) options.UseNpgsql(postgres);
            else options.UseDEngine(setup.Remote ?? Database);
            if (setup.UsesLeases) options.UseReadConsistency(Consistency.Lease);
        });
        return builder.Build();
    }

    private static async Task<StoreTurn> RunAsync(IDbContextFactory<StoreContext> contexts, StoreLoad load)
    {
        StoreWorkload workload = StoreWorkload.All.Single(known => known.Name == load.Workload);
        var latencies = new LatencyCounts();
        long start = Stopwatch.GetTimestamp(), operations = 0;
        await Task.WhenAll(Enumerable.Range(0, load.Callers).Select(async caller =>
        {
            do
            {
                long began = Stopwatch.GetTimestamp();

                // Like the requests of a server, the callers queue for the thread pool.
                await Task.Yield();
                while (!await TryAsync(1 + caller + (load.Callers * Random.Shared.Next(StoreRows.Articles / load.Callers)))) await Task.Delay(100);
                latencies.Add(began, Stopwatch.GetTimestamp());
                Interlocked.Increment(ref operations);
            }
            while (Stopwatch.GetElapsedTime(start).TotalSeconds < load.Seconds);
        }));
        return new StoreTurn(operations, Stopwatch.GetElapsedTime(start).TotalSeconds, latencies.Take());

        // An overloaded cluster has written nothing, so the operation is repeated, which counts toward its latency.
        async Task<bool> TryAsync(int article)
        {
            await using StoreContext db = await contexts.CreateDbContextAsync();
            try
            {
                await workload.RunAsync(db, article);
                return true;
            }
            catch (OverloadedException)
            {
                return false;
            }
        }
    }
}
