using System.Text.Json;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Processes;

namespace DEngine.EndToEnd.Tests;

/// <summary>Backs up a running cluster and restores a new cluster from the backup, end to end with real processes.</summary>
public sealed class BackupTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-backup-");

    private string File => Path.Combine(_directory.FullName, "cluster.snap");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public async Task A_backup_of_a_running_cluster_restores_into_a_new_cluster()
    {
        string digest;
        using (var old = new RealCluster())
        {
            for (int node = 1; node <= 3; node++) old.Start(node);
            for (int i = 0; i < 20; i++) await old.PutAsync($"key{i:D2}", $"value {i}");
            Session saved = await old.Run("snapshot", "save", File);
            Assert.Equal((0, ""), (saved.ExitCode, saved.Error));
            Assert.StartsWith("saved everything up to entry", saved.Out, StringComparison.Ordinal);

            // Later writes are not in the backup.
            await old.PutAsync("later", "1");
            JsonElement inspected = await Inspect();
            Assert.True(inspected.GetProperty("whole").GetBoolean());
            Assert.Equal(20, inspected.GetProperty("keys").GetInt64());
            Assert.True(inspected.GetProperty("sessions").GetInt64() > 0);
            digest = inspected.GetProperty("digest").GetString()!;
        }

        using var cluster = new RealCluster();
        for (int node = 1; node <= 3; node++)
        {
            // Node 1 is given its data directory, and the others their configuration files.
            Session restored = node == 1
                ? await Session.Run("snapshot", "restore", File, "--data-dir", cluster.DataOf(node))
                : await Session.Run("snapshot", "restore", File, "--config", cluster.Configure(node));
            Assert.Equal((0, ""), (restored.ExitCode, restored.Error));
            Assert.Contains("20 keys", restored.Out, StringComparison.Ordinal);
        }

        for (int node = 1; node <= 3; node++) cluster.Start(node);
        await cluster.LeaderAsync();
        for (int i = 0; i < 20; i++) Assert.Equal($"value {i}{Environment.NewLine}", (await cluster.Run("get", $"key{i:D2}")).Out);
        Assert.Equal(1, (await cluster.Run("get", "later")).ExitCode);
        await cluster.PutAsync("new", "2");
        await EveryoneHasTheSameAsync(cluster);
        Assert.NotEqual(digest, (await Cluster(cluster)).GetProperty("digest").GetString());

        // A node that has data keeps it.
        Session again = await Session.Run("snapshot", "restore", File, "--data-dir", cluster.DataOf(2));
        Assert.Equal(2, again.ExitCode);
        Assert.Contains("is in use", again.Error, StringComparison.Ordinal);
    }

    /// <summary>Two of three disks are lost, so no leader can be elected. The third directory has everything that was acknowledged.</summary>
    [Fact]
    [Trait("Size", "Medium")]
    public async Task A_backup_can_be_saved_from_the_directory_of_a_stopped_node()
    {
        using var old = new RealCluster();
        for (int node = 1; node <= 3; node++) old.Start(node);
        for (int i = 0; i < 20; i++) await old.PutAsync($"key{i:D2}", $"value {i}");
        int leader = await old.LeaderAsync();
        Session running = await Session.Run("snapshot", "save", File, "--data-dir", old.DataOf(leader));
        Assert.Equal(2, running.ExitCode);
        Assert.Contains("in use", running.Error, StringComparison.Ordinal);
        for (int node = 1; node <= 3; node++) await old[node].KillAsync();
        Session saved = await Session.Run("snapshot", "save", File, "--data-dir", old.DataOf(leader));
        Assert.Equal((0, ""), (saved.ExitCode, saved.Error));
        Assert.Equal(20, (await Inspect()).GetProperty("keys").GetInt64());
        Assert.Equal([File], Directory.GetFileSystemEntries(_directory.FullName));
        Assert.Equal(2, (await Session.Run("snapshot", "save", File, "--force", "--data-dir", _directory.FullName)).ExitCode);
    }

    [Fact]
    [Trait("Size", "Medium")]
    public async Task A_backup_is_not_overwritten_without_force_and_a_failed_backup_leaves_no_file()
    {
        using var cluster = new RealCluster();
        for (int node = 1; node <= 3; node++) cluster.Start(node);
        await cluster.PutAsync("k", "v");
        Assert.Equal(0, (await cluster.Run("snapshot", "save", File)).ExitCode);
        byte[] first = await System.IO.File.ReadAllBytesAsync(File);
        Session rejected = await cluster.Run("snapshot", "save", File);
        Assert.Equal(2, rejected.ExitCode);
        Assert.Contains("already", rejected.Error, StringComparison.Ordinal);
        Assert.Equal(first, await System.IO.File.ReadAllBytesAsync(File));
        await cluster.PutAsync("k", "w");
        Session replaced = await cluster.Run("snapshot", "save", File, "--force", "--json");
        Assert.Equal(0, replaced.ExitCode);
        Assert.Equal(System.IO.File.ReadAllBytes(File).Length, JsonElement.Parse(replaced.Out).GetProperty("bytes").GetInt64());
        Assert.NotEqual(first, await System.IO.File.ReadAllBytesAsync(File));

        string missing = Path.Combine(_directory.FullName, "missing", "b.snap");
        Assert.Equal(2, (await cluster.Run("snapshot", "save", missing)).ExitCode);
        Session nobody = await Session.Run("snapshot", "save", Path.Combine(_directory.FullName, "none.snap"),
            "--endpoints", $"127.0.0.1:{FreePorts.Take(1)[0]}", "--timeout", "1");
        Assert.Equal(3, nobody.ExitCode);
        Assert.Single(_directory.GetFiles());
    }

    [Fact]
    [Trait("Size", "Medium")]
    public async Task A_corrupt_backup_gives_exit_code_1_and_is_not_restored()
    {
        using (var cluster = new RealCluster())
        {
            for (int node = 1; node <= 3; node++) cluster.Start(node);
            await cluster.PutAsync("k", new string('v', 500));
            Assert.Equal(0, (await cluster.Run("snapshot", "save", File)).ExitCode);
        }

        Session intact = await Session.Run("snapshot", "inspect", File, "--chunks");
        Assert.Equal(0, intact.ExitCode);
        Assert.Contains("all checksums match", intact.Out, StringComparison.Ordinal);
        byte[] bytes = await System.IO.File.ReadAllBytesAsync(File);
        bytes[^100] ^= 1;
        await System.IO.File.WriteAllBytesAsync(File, bytes);
        Session inspected = await Session.Run("snapshot", "inspect", File);
        Assert.Equal(1, inspected.ExitCode);
        Assert.Contains("MISMATCH", inspected.Out, StringComparison.Ordinal);
        Assert.Contains("has a checksum mismatch", inspected.Error, StringComparison.Ordinal);

        string data = Path.Combine(_directory.FullName, "db", "1");
        Session restored = await Session.Run("snapshot", "restore", File, "--data-dir", data);
        Assert.Equal(1, restored.ExitCode);
        Assert.Contains("nothing was restored", restored.Error, StringComparison.Ordinal);
        Assert.False(Directory.Exists(data));
    }

    [Theory]
    [InlineData("either --config FILE or --data-dir DIR", "snapshot", "restore", "x.snap")]
    [InlineData("either --config FILE or --data-dir DIR", "snapshot", "restore", "x.snap", "--config", "a", "--data-dir", "b")]
    [InlineData("Could not find", "snapshot", "inspect", "x.snap")]
    [InlineData("Could not find", "snapshot", "restore", "x.snap", "--data-dir", "no-such-directory")]
    public async Task A_usage_error_gives_exit_code_2_and_an_explanation(string expected, params string[] arguments)
    {
        Session session = await Session.Run(arguments);
        Assert.Equal(2, session.ExitCode);
        Assert.Contains(expected, session.Error, StringComparison.Ordinal);
    }

    private async Task<JsonElement> Inspect()
    {
        Session inspected = await Session.Run("snapshot", "inspect", File, "--json");
        Assert.Equal((0, ""), (inspected.ExitCode, inspected.Error));
        return JsonElement.Parse(inspected.Out);
    }

    private static async Task<JsonElement> Cluster(RealCluster cluster) => JsonElement.Parse((await cluster.Run("cluster", "--json")).Out);

    /// <summary>Waits until a leader has compared digests with both other nodes at the end of the log, and asserts that they match.</summary>
    private static async Task EveryoneHasTheSameAsync(RealCluster cluster)
    {
        DateTime deadline = DateTime.UtcNow + RealCluster.WaitLimit;
        string responses = "";
        while (DateTime.UtcNow < deadline)
        {
            foreach (string address in cluster.Addresses)
            {
                Session session = await Session.Run("cluster", "--json", "--endpoints", address);
                responses = session.Out;
                if (session.ExitCode != 0) continue;
                JsonElement response = JsonElement.Parse(session.Out);
                JsonElement[] members = [.. response.GetProperty("members").EnumerateArray()];
                long applied = response.GetProperty("applied_index").GetInt64();
                bool isCompared = response.GetProperty("confirmed_digest_index").GetInt64() == applied
                    && members.All(member => member.GetProperty("digest_index") is { ValueKind: JsonValueKind.Number } index && index.GetInt64() == applied);
                if (!isCompared) continue;
                Assert.Single(members.Select(member => member.GetProperty("digest").GetString()).Distinct());
                Assert.Equal(0, response.GetProperty("doubt_index").GetInt64());
                return;
            }

            await Task.Delay(100);
        }

        Assert.Fail($"No node has compared itself with all others: {responses}");
    }
}
