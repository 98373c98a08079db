using System.Globalization;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Situations;

/// <summary>Extensions of <see cref="RealCluster"/> for the lease and watch scenarios.</summary>
internal static class StoreCluster
{
    /// <summary>Settings with which a follower that misses some hundred entries needs a snapshot.</summary>
    public const string ShortLog = "[raft.snapshot]\nmax_log_entries_before_snapshot = 500\nretained_log_entries = 10";

    /// <summary>Creates a client of only these nodes, whose requests outlast a failover.</summary>
    public static DEngineClient ClientOf(this RealCluster cluster, params int[] nodes) => new(cluster.OptionsOf(nodes));

    public static DEngineClientOptions OptionsOf(this RealCluster cluster, params int[] nodes) =>
        new() { Endpoints = [.. nodes.Select(node => cluster.Addresses[node - 1])], DiscoversMembers = false, RequestTimeout = RealCluster.WaitLimit };

    /// <summary>Returns the other two nodes.</summary>
    public static int[] OthersThan(int node) => [.. Enumerable.Range(1, 3).Where(other => other != node)];

    public static Task MakeLeaderAsync(this RealCluster cluster, int node) =>
        RealCluster.UntilAsync(async () => (await cluster.Run("transfer", $"{node}")).ExitCode == 0 && await cluster.LeaderAsync() == node);

    /// <summary>Completes when two of three nodes have dropped an entry, so that they can only send it in a snapshot.</summary>
    public static async Task UntilDroppedAsync(this RealCluster cluster, int[] nodes, long index)
    {
        foreach (int node in nodes) await RealCluster.UntilAsync(async () => (await cluster.ViewOfAsync(node)).GetProperty("first_index").GetInt64() > index);

        // A leader keeps the entries that a follower has missed on disk, and could still send them. Its successor has not kept them, so
        // leadership is transferred.
        int leader = await cluster.LeaderAsync(other: 6 - nodes.Sum()), successor = nodes.Sum() - leader;
        await RealCluster.UntilAsync(
            async () => (await CommandLine.Session.Run("transfer", $"{successor}", "-e", cluster.Addresses[successor - 1])).ExitCode == 0);
    }

    /// <summary>Waits for the first snapshot that a node receives, and returns the index of its last entry.</summary>
    public static async Task<long> ReceivedSnapshotAsync(this RealCluster cluster, int node)
    {
        const string Line = "Received a snapshot up to entry ";
        await cluster[node].UntilOutputContainsAsync(Line);
        return long.Parse(cluster[node].Output.Split(Line)[1].Split(' ')[0], CultureInfo.InvariantCulture);
    }

    /// <summary>Puts many keys under a prefix, and returns their revisions.</summary>
    public static async Task<List<long>> PutManyAsync(this IKeyValueClient client, string prefix, int count)
    {
        List<long> revisions = [];
        foreach (int[] some in Enumerable.Range(0, count).Chunk(20))
            revisions.AddRange(await Task.WhenAll(some.Select(key => client.PutAsync($"{prefix}{key}", "value").AsTask())));
        return revisions;
    }
}
