using System.Text;

namespace DEngine.Server.Tests.Processes.CorruptedValues;

/// <summary>
/// Sets up a single node with one checkpoint, whose page files hold a value that a test can corrupt. No further checkpoint is due, and the
/// background scrub, which would find the corruption, is off.
/// </summary>
internal static class CorruptedValue
{
    /// <summary>This key sorts after all other keys.</summary>
    public const string Key = "victim";

    private const int EntriesBeforeCheckpoint = 60;

    public static string Value { get; } = string.Concat(Enumerable.Repeat("precious", 100));

    /// <param name="keepsLog">Whether the log still has the entries that the checkpoint covers.</param>
    public static async Task<RealCluster> StartAsync(bool keepsLog = false)
    {
        RealCluster cluster = await RealCluster.StartAsync(nodes: 1, $"""
            [storage]
            scrub_mb_per_second = 0
            [raft.snapshot]
            max_log_entries_before_snapshot = {EntriesBeforeCheckpoint}
            retained_log_entries = {(keepsLog ? 5000 : 0)}
            """);
        try
        {
            await using DEngineClient client = ClientOf(cluster);
            await client.PutAsync(Key, Value);
            for (int number = 0; number < EntriesBeforeCheckpoint; number++) await client.PutAsync($"other/{number}", new string('o', 5000));
            await RealCluster.UntilAsync(async () => (await cluster.ViewOfAsync(1)).GetProperty("snapshot_index").GetInt64() > 0);

            // The log's record that it has dropped entries becomes durable with the next write.
            await client.PutAsync("last", "1");
            return cluster;
        }
        catch
        {
            cluster.Dispose();
            throw;
        }
    }

    public static DEngineClient ClientOf(RealCluster cluster) =>
        new(new DEngineClientOptions { Endpoints = cluster.Addresses, RequestTimeout = RealCluster.WaitLimit });

    /// <summary>Kills the node, and overwrites part of the value in its page.</summary>
    /// <returns>The name of the page's file.</returns>
    public static async Task<string> KillAndCorruptAsync(RealCluster cluster)
    {
        await cluster[1].KillAsync();
        byte[] value = Encoding.UTF8.GetBytes(Value);
        string page = Directory.GetFiles(cluster.DataOf(1), "*.page").Single(path => File.ReadAllBytes(path).AsSpan().IndexOf(value) >= 0);
        byte[] bytes = await File.ReadAllBytesAsync(page);
        "garbage"u8.CopyTo(bytes.AsSpan(bytes.AsSpan().IndexOf(value)));
        await File.WriteAllBytesAsync(page, bytes);
        return Path.GetFileName(page);
    }
}
