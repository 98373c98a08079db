using DEngine.Server.Tests.CommandLine;
using DEngine.Storage.Wal;

namespace DEngine.Server.Tests.Processes.Remedies;

/// <summary>The steps of docs/operating/recovery.md for a majority that has lost data, for an old directory, and for root's password.</summary>
[Trait("Size", "Long")]
public sealed class LastCopyTests
{
    [Fact]
    public async Task Accept_loss_advises_saving_a_learner_with_the_longest_log_and_its_directory_seeds_a_new_cluster()
    {
        using RealCluster cluster = new(RealCluster.Quick, nodes: 2) { Founder = 1, LearnerStatus = "read_only" };
        PagedCluster.StartAll(cluster);
        string precious = new('p', 3000);

        // The first key ensures that the entry that adds the learner comes before the corruption in the log.
        foreach ((string key, string value) in new[] { ("first", "1"), ("precious", precious) })
        {
            await cluster.PutAsync(key, value);
            await RealCluster.UntilAsync(
                async () => (await Session.Run("get", key, "--consistency", "eventual", "--endpoints", cluster.Addresses[1])).ExitCode == 0);
        }

        await cluster[1].KillAsync();
        string segment = Directory.GetFiles(cluster.DataOf(1), "wal-*.log").Max(StringComparer.Ordinal)!;
        int cut = (await File.ReadAllBytesAsync(segment)).AsSpan().IndexOf("pppppppp"u8);
        using (FileStream file = File.OpenWrite(segment)) file.SetLength(cut);
        cluster.Start(1);

        await RealCluster.UntilAsync(async () =>
            (await Session.Run("accept-loss", "--dry-run", "--endpoints", cluster.Addresses[0])).Error.Contains(
                "If it is a learner, save its data", StringComparison.Ordinal));
        await cluster[2].TerminateAsync();
        string backup = cluster.DataOf(2) + ".backup";
        Assert.Equal(0, (await Session.Run("snapshot", "save", backup, "--data-dir", cluster.DataOf(2))).ExitCode);

        using RealCluster restored = new(RealCluster.Quick, nodes: 1);
        await PagedCluster.RestoreAsync(restored, backup);
        Assert.Equal(precious, (await restored.Run("get", "precious")).Out.TrimEnd());
    }

    [Fact]
    public async Task Nodes_that_may_all_have_lost_unsynced_entries_continue_once_all_are_started()
    {
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 3, $"{RealCluster.Quick}\n[raft.persistence]\nstrategy = \"MemFirst\"");
        await PagedCluster.KillAllAsync(cluster);

        // A test cannot cut the power, but the marker of a failed sync has the same effect at startup.
        for (int node = 1; node <= 3; node++) await File.WriteAllBytesAsync(Path.Combine(cluster.DataOf(node), UnsyncedLossMarker.Name), []);
        cluster.Start(1);
        cluster.Start(2);
        await cluster[1].UntilOutputContainsAsync("majority of the voters have lost");
        cluster.Start(3);

        Assert.Equal("1", (await cluster.Run("get", "first")).Out.TrimEnd());
    }

    [Fact]
    public async Task A_node_that_has_run_on_a_stale_copy_counts_toward_a_quorum_again_on_its_newest_directory()
    {
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 3, RealCluster.Quick);
        string data = cluster.DataOf(3);
        await cluster[3].TerminateAsync();
        DirectoryTests.CopyDirectory(data, data + "-old");
        cluster.Start(3);
        await cluster.PutAsync("later", "1");
        await UntilServesAsync();
        await cluster[3].TerminateAsync();
        Directory.Move(data, data + "-newest");
        Directory.Move(data + "-old", data);
        cluster.Start(3);
        await cluster[3].UntilOutputContainsAsync("data directory is an outdated copy");

        await cluster[3].TerminateAsync();
        Directory.Delete(data, recursive: true);
        Directory.Move(data + "-newest", data);
        cluster.Start(3);

        await UntilServesAsync();
        await cluster[1].KillAsync();
        await cluster.PutAsync("with node 3", "1");

        Task UntilServesAsync() => RealCluster.UntilAsync(async () => (await Session.Run("get", "later", "--endpoints", cluster.Addresses[2])).ExitCode == 0);
    }

    [Fact]
    public async Task A_certificate_for_root_sets_a_new_password()
    {
        using Etcd.Admin.ScratchDirectory scratch = new();
        string certs = Path.Combine(scratch.Path, "certs");
        Assert.Equal(0, (await Session.Run("certs", "init", certs, "127.0.0.1", "--client-name", "root")).ExitCode);
        using RealCluster cluster = new($"""
            [tls]
            enable_tls = true
            enable_mtls = true
            certificate_authority_root_path = "{certs}/ca.pem"
            server_certificate_path = "{certs}/node.pem"
            server_private_key_path = "{certs}/node-key.pem"
            """, nodes: 1);
        cluster.Start(1);
        foreach (string step in (string[])["user add root:forgotten", "user grant-role root root", "auth enable"])
            Assert.Equal(0, (await RunAsync(step)).ExitCode);

        Session changed = await RunAsync("user passwd root", "remembered\n"u8.ToArray());

        Assert.Equal((0, ""), (changed.ExitCode, changed.Error));
        Assert.Equal(0, (await RunAsync("put key value --user root:remembered")).ExitCode);
        Assert.Contains("password is incorrect", (await RunAsync("put key value --user root:forgotten")).Error, StringComparison.Ordinal);

        Task<Session> RunAsync(string command, byte[]? input = null) => Session.RunWith(
            [
                .. command.Split(' '), "--endpoints", $"https://{cluster.Endpoints}", "--wait", "--timeout", $"{RealCluster.WaitLimit.TotalSeconds}",
                "--cacert", $"{certs}/ca.pem", "--cert", $"{certs}/client.pem", "--key", $"{certs}/client-key.pem",
            ],
            endpoints: null, input: input);
    }
}
