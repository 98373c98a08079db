using System.Runtime;
using System.Text.Json;
using DEngine.Bench.Etcd;
using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Library.Nodes;

/// <summary>
/// A child process that hosts one node at a time, together with the node's callers. It responds to each <see cref="NodeRequest"/> on its standard input with a
/// <see cref="NodeReply"/>. Any failure, including that of a single command, ends the process with a message.
/// </summary>
internal static class NodeHost
{
    public const string Command = "library-worker";

    public static int ServeOn(string libraries, int liveMegabytes) =>
        Worker.Guarded(() => BuildLibraries.Call<int>(libraries, typeof(NodeHost), nameof(Serve), liveMegabytes));

    /// <summary>Blocks the main thread, because waiting for input on the thread pool would take a thread from the callers.</summary>
    public static int Serve(int liveMegabytes)
    {
        object[][] applicationObjects = [.. Enumerable.Range(0, liveMegabytes).Select(_ => AllocateMegabyte())];
        ICounterNode? node = null;
        while (Console.ReadLine() is { } line)
        {
            NodeRequest request = JsonSerializer.Deserialize<NodeRequest>(line)!;
            Console.WriteLine(JsonSerializer.Serialize(ExecuteAsync(request).GetAwaiter().GetResult()));
        }

        GC.KeepAlive(applicationObjects);
        return 0;

        async Task<NodeReply> ExecuteAsync(NodeRequest request)
        {
            if (request.Start is { } setup) node = await StartAsync(setup);
            if (request.HandOver) await node!.HandOverAsync();
            TurnResult? turn = request.Load is { } load ? await TimedCaller.RunTurnAsync(node!, load) : null;
            if (request.Stop)
            {
                await node!.DisposeAsync();
                node = null;
            }

            return new NodeReply(node?.IsLeader ?? false, node?.Applied ?? 0, JitInfo.GetCompilationTime().TotalSeconds, turn);
        }
    }

    private static async Task<ICounterNode> StartAsync(NodeSetup setup) => setup.Kind switch
    {
        NodeKind.DotNext => await DotNextCounterNode.StartAsync(setup),
        NodeKind.PlainSqlite => new PlainSqliteNode(setup),
        NodeKind.EntityFramework or NodeKind.PlainEntityFramework => await EntityFrameworkNode.StartAsync(setup),
        _ => await EngineNode.StartAsync(setup),
    };

    /// <summary>Allocates small objects with references, because the cost of a full collection depends on those and not on the number of bytes.</summary>
    private static object[] AllocateMegabyte()
    {
        // An array of six references takes 72 bytes, and the reference to it takes 8.
        const int References = 6, BytesEach = 80;
        object[] objects = new object[1_000_000 / BytesEach];
        for (int i = 0; i < objects.Length; i++)
        {
            object?[] fields = new object?[References];
            fields[0] = objects[i / 2];
            objects[i] = fields;
        }

        return objects;
    }
}
