using System.Diagnostics;
using System.Text.Json;
using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd;
using DEngine.Bench.Etcd.Reporting;
using DEngine.Bench.Etcd.Systems;
using DEngine.Bench.Library.Nodes;
using DEngine.Bench.Statistics;

namespace DEngine.Bench.Sqlite;

/// <summary>Measures what the rest of a cluster notices while one statement deletes many indexed rows. bench/README.md describes the method.</summary>
internal static class LongWriteCommand
{
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(3), Baseline = TimeSpan.FromSeconds(5), Tail = TimeSpan.FromSeconds(2);

    /// <returns>1 if a put has failed, a lock was lost or there was an election during the statement; otherwise 0.</returns>
    public static async Task<int> RunAsync(int rows, CancellationToken stop)
    {
        DirectoryInfo data = Directory.CreateTempSubdirectory("dengine-long-write-");
        List<ServerProcess> nodes = [];
        try
        {
            MachineInfo machine = MachineInfo.Read(etcdVersion: "", data.FullName);
            Console.WriteLine($"{machine.Runtime}; {machine.Cores} cores of {machine.Processor}; {machine.System}; data on {machine.FileSystem}");
            string[] members = [.. FreePorts.Take(3).Select(static port => $"127.0.0.1:{port}")];
            foreach ((int index, string address) in members.Index())
            {
                var setup = new NodeSetup(NodeKind.EntityFramework, index, Path.Combine(data.FullName, $"{index}"), address, members);
                string[] arguments = [LongWriteNode.Command, JsonSerializer.Serialize(setup)];
                nodes.Add(Worker.Start(new Build(Environment.ProcessPath!), arguments, isNode: true, $"node {index + 1}"));
            }

            return await MeasureAsync(nodes, rows, stop);
        }
        finally
        {
            foreach (ServerProcess node in nodes) node.Dispose();
            data.Delete(recursive: true);
        }
    }

    private static async Task<int> MeasureAsync(List<ServerProcess> nodes, int rows, CancellationToken stop)
    {
        Console.WriteLine($"Inserting and indexing {rows:N0} rows ...");
        await AskAsync(nodes[0], new(LongWriteAction.Fill, rows));
        await AskAllAsync(new(LongWriteAction.ExpectRows, rows));
        await AskAllAsync(new(LongWriteAction.StartBystander));
        await Task.Delay(WarmUp, stop);
        BystanderReport[] warm = await ReportAsync();
        await Task.Delay(Baseline, stop);
        BystanderReport[] before = await ReportAsync();

        long began = Stopwatch.GetTimestamp();
        await AskAsync(nodes[0], new(LongWriteAction.Delete));
        await AskAllAsync(new(LongWriteAction.ExpectRows, Rows: 0));
        Console.WriteLine($"All replicas had deleted them after {Stopwatch.GetElapsedTime(began).TotalSeconds:0.0} s.");
        await Task.Delay(Tail, stop);
        BystanderReport[] during = await ReportAsync();

        MarkdownTable.Write(
            ["period", "puts", "slowest put, ms", "failed puts", "locks lost", "elections"],
            [Row("before the statement", before, warm), Row("during the statement", during, before)],
            textColumns: 1);
        return during.Any(static report => report.FailedPuts > 0 || report.HasLostLock) || ElectionsIn(during, before) > 0 ? 1 : 0;

        Task<string> AskAsync(ServerProcess node, LongWriteRequest request) => node.AskAsync(JsonSerializer.Serialize(request), stop);

        Task<string[]> AskAllAsync(LongWriteRequest request) => Task.WhenAll(nodes.Select(node => AskAsync(node, request)));

        async Task<BystanderReport[]> ReportAsync() =>
            [.. (await AskAllAsync(new(LongWriteAction.Report))).Select(static reply => JsonSerializer.Deserialize<BystanderReport>(reply)!)];
    }

    private static long ElectionsIn(BystanderReport[] period, BystanderReport[] previous) =>
        period.Max(static report => report.Term) - previous.Max(static report => report.Term);

    private static string[] Row(string title, BystanderReport[] period, BystanderReport[] previous) =>
    [
        title, $"{period.Sum(static report => report.Puts):N0}", Estimate.Text(period.Max(static report => report.SlowestPut).TotalMilliseconds),
        $"{period.Sum(static report => report.FailedPuts)}", $"{period.Count(static report => report.HasLostLock)}", $"{ElectionsIn(period, previous)}",
    ];
}
