using DEngine.Server.Tests.CommandLine;
using static DEngine.Server.Tests.Processes.Remedies.PagedCluster;

namespace DEngine.Server.Tests.Processes.Remedies;

/// <summary>The steps of docs/operating/recovery.md for a page that is missing, corrupted or unreadable.</summary>
public sealed class MissingPageTests
{
    [Fact]
    public async Task With_a_page_missing_on_every_node_nothing_is_discarded_and_putting_the_files_back_restores_all_keys()
    {
        using RealCluster cluster = new(Settings);
        await FillAsync(cluster);
        await KillAllAsync(cluster);
        int[] nodes = [1, 2, 3];
        string[] pages = [.. nodes.Select(node => PageWith(cluster, node, ValueOf(node * 10)))];
        foreach (int node in nodes) File.Move(pages[node - 1], Aside(node));
        string[][] pagesLeft = [.. nodes.Select(node => FilesOf(cluster, node, "*.page"))];

        StartAll(cluster);
        foreach (int node in nodes) await cluster[node].UntilOutputContainsAsync("majority of the voters have lost");
        Session preview = await AcceptLossAsync(cluster, 1, "--dry-run");
        Session rejected = await AcceptLossAsync(cluster, 1, "--yes");
        await KillAllAsync(cluster);

        Assert.Contains(Path.GetFileName(pages[0]), cluster[1].Output, StringComparison.Ordinal);
        Assert.Equal((0, 1), (preview.ExitCode, rejected.ExitCode));
        Assert.Contains("every key is lost", preview.Out, StringComparison.Ordinal);
        Assert.All(["put intact copies back", "--salvage", "--empty-store"], way => Assert.Contains(way, rejected.Error, StringComparison.Ordinal));
        Assert.All(nodes, node => Assert.Equal(pagesLeft[node - 1], FilesOf(cluster, node, "*.page")));

        foreach (int node in nodes) File.Move(Aside(node), pages[node - 1]);
        Session saved = await Session.Run("snapshot", "save", Aside(1), "--data-dir", cluster.DataOf(1));
        StartAll(cluster);

        Assert.Equal((0, ""), (saved.ExitCode, saved.Error));
        Assert.Equal("1", (await cluster.Run("get", LastKey)).Out.TrimEnd());
        Assert.Empty(await FindMissingAsync(cluster));

        string Aside(int node) => cluster.DataOf(node) + ".aside";
    }

    [Fact]
    [Trait("Size", "Long")]
    public async Task An_operator_can_explicitly_continue_with_an_empty_store()
    {
        using RealCluster cluster = new(Settings, nodes: 2);
        await FillAsync(cluster);
        await KillAllAsync(cluster);
        foreach (int node in (int[])[1, 2]) File.Delete(PageWith(cluster, node, ValueOf(0)));
        StartAll(cluster);
        foreach (int node in (int[])[1, 2]) await cluster[node].UntilOutputContainsAsync("majority of the voters have lost");

        foreach (int node in (int[])[1, 2])
        {
            Session accepted = await AcceptLossAsync(cluster, node, "--yes", "--empty-store");
            Assert.True(accepted.ExitCode == 0, accepted.Error);
            Assert.Contains("every key is lost", accepted.Out, StringComparison.Ordinal);
        }

        await cluster.PutAsync("anew", "1");
        Assert.Equal(Keys, (await FindMissingAsync(cluster)).Count);
    }

    [Fact]
    [Trait("Size", "Long")]
    public async Task Peers_repair_a_missing_page_and_a_corrupted_value_automatically()
    {
        using RealCluster cluster = new(Settings);
        await FillAsync(cluster);
        await KillAllAsync(cluster);
        File.Delete(PageWith(cluster, 1, ValueOf(0)));
        StartAll(cluster);
        await RealCluster.UntilAsync(() => HasValueAsync(1, 0));

        await cluster[2].KillAsync();
        Corrupt(cluster, 2, ValueOf(1));
        cluster.Start(2);

        await RealCluster.UntilAsync(() => HasValueAsync(2, 1));
        await cluster[2].UntilOutputContainsAsync($"its key is {KeyOf(1)}");

        async Task<bool> HasValueAsync(int node, int number) =>
            (await Session.Run("get", KeyOf(number), "--consistency", "eventual", "--endpoints", cluster.Addresses[node - 1])).Out.TrimEnd() == ValueOf(number);
    }

    [Fact]
    public async Task A_single_node_does_not_start_while_a_page_is_unreadable_or_missing_and_serves_when_it_is_back()
    {
        using RealCluster cluster = new(Settings, nodes: 1);
        await FillAsync(cluster);
        await KillAllAsync(cluster);
        string page = PageWith(cluster, 1, ValueOf(0)), aside = cluster.DataOf(1) + ".aside";
        File.Move(page, aside);
        string[] files = FilesOf(cluster, 1, "snapshot-*");

        // A link to itself cannot be opened, not even by root.
        File.CreateSymbolicLink(page, page);
        await AssertRejectedAsync("could not be read");
        File.Delete(page);
        await AssertRejectedAsync("is missing");

        Assert.Equal(files, FilesOf(cluster, 1, "snapshot-*"));
        File.Move(aside, page);
        cluster.Start(1);
        Assert.Equal("1", (await cluster.Run("get", LastKey)).Out.TrimEnd());
        Assert.Empty(await FindMissingAsync(cluster));

        async Task AssertRejectedAsync(string why)
        {
            cluster.Start(1);
            Assert.NotEqual(0, await cluster[1].WaitForExitAsync());
            Assert.All([$"{Path.GetFileName(page)} {why}", "--salvage"], part => Assert.Contains(part, cluster[1].Output, StringComparison.Ordinal));
        }
    }

    [Fact]
    public async Task A_single_node_gets_rid_of_a_corrupted_value_by_a_put_and_a_compaction()
    {
        using RealCluster cluster = new(Settings, nodes: 1);
        await FillAsync(cluster);
        await KillAllAsync(cluster);
        Corrupt(cluster, 1, ValueOf(0));
        cluster.Start(1);
        await cluster.LeaderAsync();
        string[] save = ["snapshot", "save", cluster.DataOf(1) + ".backup"];
        Assert.NotEqual(0, (await cluster.Run(save)).ExitCode);

        await using DEngineClient client = ClientOf(cluster);
        await client.PutAsync(KeyOf(0), ValueOf(0));
        await client.CompactAsync(await client.PutAsync(LastKey, "2"));

        Assert.Equal(0, (await cluster.Run(save)).ExitCode);
        Assert.Empty(await FindMissingAsync(cluster));
    }

    [Fact]
    public async Task The_log_names_each_corrupted_key_in_turn_and_the_advised_steps_remove_it()
    {
        using RealCluster cluster = new(Settings, nodes: 1);
        await FillAsync(cluster);
        await KillAllAsync(cluster);
        List<int> corrupted = [0, 1];
        foreach (int number in corrupted) Corrupt(cluster, 1, ValueOf(number));
        cluster.Start(1);
        await cluster.LeaderAsync();
        await using DEngineClient client = ClientOf(cluster);
        foreach (int number in corrupted)
            Assert.NotEqual(0, (await Session.Run("get", KeyOf(number), "--endpoints", cluster.Endpoints, "--timeout", "2")).ExitCode);

        while (corrupted.Count > 0)
        {
            await RealCluster.UntilAsync(() => Task.FromResult(corrupted.Exists(number => cluster.HasLogged(1, KeyOf(number)))));
            int named = corrupted.Find(number => cluster.HasLogged(1, KeyOf(number)));
            await client.CompactAsync(await client.PutAsync(KeyOf(named), ValueOf(named)));
            Assert.Equal(0, (await cluster.Run("defrag")).ExitCode);
            corrupted.Remove(named);
        }

        await RealCluster.UntilAsync(async () => (await cluster.ViewOfAsync(1)).GetProperty("pages_damaged").GetInt32() == 0);
    }

    private static Task<Session> AcceptLossAsync(RealCluster cluster, int node, params string[] flags) =>
        UntilAcceptedAsync(["accept-loss", .. flags, "--endpoints", cluster.Addresses[node - 1], "--timeout", $"{RealCluster.WaitLimit.TotalSeconds}"]);

    /// <summary>Retries an admin request that the node rejects until every member has responded to that node.</summary>
    private static async Task<Session> UntilAcceptedAsync(string[] arguments)
    {
        Session? response = null;
        await RealCluster.UntilAsync(
            async () => !(response = await Session.Run(arguments)).Error.Contains("has not responded since", StringComparison.Ordinal));
        return response!;
    }
}
