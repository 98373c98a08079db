using System.Diagnostics;
using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Etcd.Measuring;

/// <summary>Measures the cost of a cluster that has had no warm-up, and of a CLI command, which never has one.</summary>
internal static class FreshCluster
{
    private const int Writers = 4, Transactions = 1000, Commands = 10;

    /// <summary>
    /// Measures the nodes' CPU time since startup, divided by the number of their first gRPC requests. The requests are transactions and reads, as Kubernetes
    /// sends them.
    /// </summary>
    public static async Task<Sample> MeasureColdAsync(NodeGroup cluster, CancellationToken cancellationToken)
    {
        var others = new OthersMeter(() => cluster.Nodes.Aggregate(Linux.ProcessorTime(Environment.ProcessId), (sum, node) => sum + node.ExactProcessorTime));
        await using LoadCallers callers = LoadCallers.Connect(Api.Grpc, cluster.Endpoints[await cluster.FindLeaderAsync(cancellationToken)], Writers);
        await Task.WhenAll(Enumerable.Range(0, Writers).Select(async writer =>
        {
            await callers.Put(writer)(writer);
            for (int i = 0; i < Transactions / Writers; i++)
            {
                await callers.Transact(writer)(writer);
                await callers.Get(writer)(writer);
            }
        }));
        double microseconds = cluster.Nodes.Sum(node => node.ExactProcessorTime.TotalMicroseconds) / (2 * Transactions);
        return new Sample(cluster.Product.Label($"{cluster.Product.Name}-cold"),
            new Dictionary<string, double> { [Figure.NodesCpuUs] = microseconds }, others.Read());
    }

    /// <summary>Measures the median run time of a CLI process that gets one key.</summary>
    public static async Task<Sample> MeasureCommandAsync(NodeGroup cluster, CancellationToken cancellationToken)
    {
        string leader = cluster.Endpoints[await cluster.FindLeaderAsync(cancellationToken)];
        var others = new OthersMeter(() => Linux.SelfAndChildrenTime);
        double[] times = new double[Commands];
        for (int i = 0; i < times.Length; i++)
        {
            long begun = Stopwatch.GetTimestamp();
            using (var get = new ServerProcess(cluster.Product.GetCommand(cluster.Root, leader, LoadCallers.Keys.Texts[0]), "a get"))
                await get.WaitForSuccessAsync(cancellationToken);
            times[i] = Stopwatch.GetElapsedTime(begun).TotalMilliseconds;
        }

        Array.Sort(times);
        return new Sample(cluster.Product.Label($"{cluster.Product.Name}-command"),
            new Dictionary<string, double> { [Figure.P50Ms] = times[Commands / 2] }, others.Read());
    }
}
