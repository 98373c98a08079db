using System.Text;
using DEngine.Server.Tests.CommandLine;

namespace DEngine.Server.Tests.Processes.Remedies;

/// <summary>
/// Sets up real nodes whose keys are spread over several page files. Their logs have dropped the entries that wrote those keys, so a node has no
/// second copy. The background scrub is off.
/// </summary>
internal static class PagedCluster
{
    public const int Keys = 100;

    /// <summary>This key is only in the log, and in no page.</summary>
    public const string LastKey = "last";

    private const int EntriesPerCheckpoint = 30;

    public static string Settings => $"""
        {RealCluster.Quick}
        [storage]
        scrub_mb_per_second = 0
        [raft.snapshot]
        max_log_entries_before_snapshot = {EntriesPerCheckpoint}
        retained_log_entries = 0
        """;

    public static string KeyOf(int number) => $"key/{number:000}";

    public static string ValueOf(int number) => $"value of {number:000} ".PadRight(2000, 'v');

    public static DEngineClient ClientOf(RealCluster cluster) => CorruptedValues.CorruptedValue.ClientOf(cluster);

    /// <param name="cluster">A cluster with <see cref="Settings"/>, which this method starts.</param>
    /// <param name="before">Writes further keys into the first page.</param>
    public static async Task FillAsync(RealCluster cluster, Func<DEngineClient, Task>? before = null)
    {
        StartAll(cluster);
        await cluster.LeaderAsync();
        await using DEngineClient client = ClientOf(cluster);
        await (before?.Invoke(client) ?? Task.CompletedTask);
        for (int number = 0; number < Keys; number++)
        {
            long revision = await client.PutAsync(KeyOf(number), ValueOf(number));
            if (number % (Keys / 2) == (Keys / 2) - 1) await CheckpointAsync(cluster, client, revision);
        }

        await client.PutAsync(LastKey, "1");
    }

    public static void StartAll(RealCluster cluster)
    {
        for (int node = 1; node <= cluster.Addresses.Count; node++) cluster.Start(node);
    }

    public static async Task KillAllAsync(RealCluster cluster)
    {
        for (int node = 1; node <= cluster.Addresses.Count; node++) await cluster[node].KillAsync();
    }

    /// <summary>Returns the path of the page that contains the text.</summary>
    public static string PageWith(RealCluster cluster, int node, string text) =>
        Directory.GetFiles(cluster.DataOf(node), "*.page").Single(path => File.ReadAllBytes(path).AsSpan().IndexOf(Encoding.UTF8.GetBytes(text)) >= 0);

    /// <summary>Overwrites the beginning of a text in its page.</summary>
    public static void Corrupt(RealCluster cluster, int node, string text)
    {
        string page = PageWith(cluster, node, text);
        byte[] bytes = File.ReadAllBytes(page);
        "garbage"u8.CopyTo(bytes.AsSpan(bytes.AsSpan().IndexOf(Encoding.UTF8.GetBytes(text))));
        File.WriteAllBytes(page, bytes);
    }

    /// <summary>The name and a hash of the content of each file in a node's directory.</summary>
    public static string[] FilesOf(RealCluster cluster, int node, string pattern = "*") =>
    [
        .. Directory.GetFiles(cluster.DataOf(node), pattern).Order(StringComparer.Ordinal)
            .Select(static path => $"{Path.GetFileName(path)} {Convert.ToHexString(System.Security.Cryptography.SHA256.HashData(File.ReadAllBytes(path)))}"),
    ];

    /// <returns>The value, or null if the key does not exist.</returns>
    public static async Task<string?> ValueAsync(DEngineClient client, string key) =>
        await client.GetAsync(key) is { } entry ? Encoding.UTF8.GetString(entry.Value.Span) : null;

    /// <summary>Returns the numbers of the keys that are missing or have the wrong value.</summary>
    public static async Task<List<int>> FindMissingAsync(RealCluster cluster)
    {
        await using DEngineClient client = ClientOf(cluster);
        List<int> missing = [];
        for (int number = 0; number < Keys; number++)
        {
            if (await ValueAsync(client, KeyOf(number)) != ValueOf(number)) missing.Add(number);
        }

        return missing;
    }

    /// <summary>Restores a backup into a single-node cluster, and starts it.</summary>
    public static async Task RestoreAsync(RealCluster empty, string backup)
    {
        Session restored = await Session.Run("snapshot", "restore", backup, "--config", empty.Configure(1));
        Assert.Equal((0, ""), (restored.ExitCode, restored.Error));
        empty.Start(1);
        await empty.LeaderAsync();
    }

    /// <summary>Writes until every node has a checkpoint that covers a revision.</summary>
    private static async Task CheckpointAsync(RealCluster cluster, DEngineClient client, long revision)
    {
        for (int node = 1; node <= cluster.Addresses.Count; node++)
        {
            while ((await cluster.ViewOfAsync(node)).GetProperty("snapshot_index").GetInt64() < revision) await client.PutAsync("first", "1");
        }
    }
}
