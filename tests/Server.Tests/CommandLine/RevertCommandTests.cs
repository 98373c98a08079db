using System.Text;
using System.Text.Json;
using DEngine.Configuration;
using DEngine.Server.CommandLine;
using DEngine.Server.Tests.Access;
using DEngine.Server.Tests.Http;
using DEngine.Server.Tests.Processes;
using DEngine.Server.Tests.Store;

namespace DEngine.Server.Tests.CommandLine;

public sealed class RevertCommandTests(ServedNode node, SecuredNode secured) : IClassFixture<ServedNode>, IClassFixture<SecuredNode>
{
    private string Address => AddressOf(node);

    [Fact]
    [Trait("Size", "Long")]
    public Task A_hundred_thousand_deleted_keys_are_restored() => Deleted_keys_are_restored_while_other_writers_continue_and_a_view_follows(100_000);

    [Theory]
    [InlineData(12_000)]
    public async Task Deleted_keys_are_restored_while_other_writers_continue_and_a_view_follows(int count)
    {
        await using EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(3);
        IKeyValueClient store = cluster[1].Client;
        await Parallel.ForEachAsync(Enumerable.Range(0, count).Chunk(125), async (some, cancellationToken) =>
            await store.CommitAsync(Txn.Do(some.Select(i => Txn.Put($"orders/{i}", $"order {i}"))), null, cancellationToken));
        await using KeyView<string> view = await cluster[2].Client.OpenViewAsync("orders/", entry => entry.ValueText);
        long deleted = (await store.DeleteRangeAsync(KeyRange.Prefix("orders/"))).Revision;
        Assert.Empty(await view.WaitForAsync(deleted));

        Task<Session> revert = Session.RunWith(["revert", "--prefix", "orders/", "--revision", $"{deleted - 1}", "--yes"], string.Join(',', cluster.Endpoints));
        List<long> others = [];
        while (!revert.IsCompleted) others.Add(await store.PutAsync("stock", $"{others.Count}"));
        Session session = await revert;

        Assert.Equal((0, ""), (session.ExitCode, session.Error));
        Assert.Contains("this is not atomic: it takes several revisions, and readers see each of them\nif it is interrupted, continue with: "
            + $"dengine revert --prefix 'orders/' --revision {deleted - 1}\n", session.Out, StringComparison.Ordinal);
        KeyViewState<string> state = await view.WaitForAsync(await store.PutAsync("stock", "last"));
        Assert.Equal(count, state.Count(pair => pair.Value == $"order {pair.Key.Split('/')[^1]}"));
        long[] restored = await store.ScanAllAsync(KeyRange.Prefix("orders/")).Select(entry => entry.Revision).Distinct().Order().ToArrayAsync();
        Assert.Contains(others, revision => revision > restored[0] && revision < restored[^1]);
    }

    [Fact]
    public async Task A_revert_to_a_time_lists_its_keys_and_prints_the_command_that_undoes_it()
    {
        await node.Put("a/changed", "old");
        long then = await node.Put("a/line\\nend", "old");
        await node.UntilNextSecondAsync(then);
        await node.Put("a/changed", "new");
        await node.Send("/delete", "{'key':'a/line\\nend'}");
        await node.Send("/put", "{'key':'a/lock','value':'v','ttl_secs':600}");
        long last = await node.Put("a/new", "new");
        string at = (await Run("get", "a/changed", "--show-time")).Out.Split('\t')[0];
        string plan = "replace\ta/changed\nrestore\t$'a/line\\nend'\nleased\ta/lock\ndelete\ta/new\n"
            + $"back to revision {then}: 1 to restore, 1 to replace, 1 to delete\nskipped because of a lease, now or at that revision: 1 key\n";

        Assert.Equal(new Session(0, plan, ""), await Run("revert", "--prefix", "a/", "--at", at, "--dry-run", "--yes"));
        Assert.Equal("new\n", (await Run("get", "a/changed")).Out);
        Session done = await Run("revert", "--prefix", "a/", "--at", at, "--yes");
        Assert.StartsWith($"{plan}3 keys reverted, revision ", done.Out, StringComparison.Ordinal);
        Assert.EndsWith($"\nto undo: dengine revert --prefix 'a/' --revision {last}\n", done.Out, StringComparison.Ordinal);
        Assert.Equal("a/changed\told\na/line\nend\told\na/lock\tv\n", (await Run("scan", "a/")).Out);

        Session undone = await Run("revert", "--prefix", "a/", "--revision", $"{last}", "--yes", "--json");
        JsonElement[] lines = [.. undone.Out.TrimEnd().Split('\n').Select(line => JsonElement.Parse(line))];
        Assert.Equal((0, "delete", "a/line\nend"), (undone.ExitCode, lines[1].GetProperty("action").GetString(), lines[1].GetProperty("key").GetString()));
        Assert.Equal((true, 3), (lines[^2].GetProperty("atomic").GetBoolean(), lines[^1].GetProperty("reverted").GetInt32()));
        Assert.Equal("a/changed\tnew\na/lock\tv\na/new\tnew\n", (await Run("scan", "a/")).Out);
    }

    [Fact]
    public async Task Revert_explains_what_to_stop_under_Kubernetes_and_fails_with_the_keys_that_a_collector_deletes_again()
    {
        await using EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(1);
        IKeyValueClient store = cluster[1].Client;
        long then = (await store.CommitAsync(Txn.Do(Txn.Put("/registry/owned", "1"), Txn.Put("/registry/owner", "1")))).Revision;
        await store.DeleteRangeAsync(KeyRange.Prefix("/registry/"));
        string[] revert = ["revert", "--prefix", "/registry/", "--revision", $"{then}"];
        Session listed = await Session.RunWith([.. revert, "--dry-run"], cluster.Endpoints[0]);
        Assert.Equal(0, listed.ExitCode);
        Assert.Contains("Stop every kube-controller-manager", listed.Error, StringComparison.Ordinal);

        Task<Session> running = Session.RunWith([.. revert, "--yes", "--settle", "3s"], cluster.Endpoints[0]);
        await Waiting.UntilAsync(async () => await store.GetAsync("/registry/owned") is not null);
        await store.DeleteAsync("/registry/owned");
        Session session = await running;

        Assert.Equal(1, session.ExitCode);
        Assert.Equal(["undone\t/registry/owned"], session.Out.Split('\n').Where(line => line.StartsWith("undone", StringComparison.Ordinal)));
        Assert.Contains("1 key did not stay reverted", session.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("yes\n", "old")]
    [InlineData("\n", "new")]
    [InlineData("", "new")]
    public async Task At_a_terminal_revert_asks_for_confirmation_and_keeps_what_was_written_meanwhile(string response, string expected)
    {
        string prefix = $"ask{response.Length}/";
        await node.Put($"{prefix}busy", "old");
        long then = await node.Put($"{prefix}quiet", "old");
        await node.Put($"{prefix}busy", "new");
        await node.Put($"{prefix}quiet", "new");
        using StringWriter output = new(), error = new();
        using Keyboard keyboard = new(response, () => node.Put($"{prefix}busy", "newer"));

        int exitCode = await DEngineCommandLine.RunAsync(
            ["revert", "--prefix", prefix, "--revision", $"{then}", "--endpoints", Address],
            new Terminal(output, error) { In = keyboard, AskSecret = _ => null });

        Assert.Equal((1, $"{prefix}busy\tnewer\n{prefix}quiet\t{expected}\n"), (exitCode, (await Run("scan", prefix)).Out));
        Assert.Equal(expected == "old", output.ToString().Contains($"conflict\t{prefix}busy\n", StringComparison.Ordinal));
        Assert.Contains(expected == "old" ? "1 key changed after the plan was made" : "Nothing was changed.", error.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--prefix p/ --revision 1", "add --yes")]
    [InlineData("--prefix  --revision 1 --yes", "to do that, use --all")]
    [InlineData("--revision 1 --yes", "either --prefix PREFIX or --all")]
    [InlineData("--all --prefix p/ --revision 1 --yes", "either --prefix PREFIX or --all")]
    [InlineData("--prefix p/ --yes", "specify --revision N or --at TIME")]
    [InlineData("--prefix p/ --revision 1 --yes --settle soon", "--settle must be a duration")]
    [InlineData("--prefix p/ --revision 0 --yes", "a whole number of at least 1")]
    [InlineData("--prefix p/ --revision 999999999 --yes", "is in the future")]
    [InlineData("--prefix p/ --revision 1 --lineage 1 --yes", "--lineage requires --from")]
    [InlineData("--prefix p/ --revision 1 --archive-key k --yes", "--archive-key applies only to an archive")]
    [InlineData("--prefix p/ --revision 1 --from ftp://host/a --yes", "Specify a directory, or s3://")]
    public async Task A_usage_error_explains_what_to_type(string arguments, string words)
    {
        Session session = await Run(["revert", .. arguments.Split(' ')]);

        Assert.Equal((2, ""), (session.ExitCode, session.Out));
        Assert.Contains(words, session.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_revert_needs_the_callers_own_permission_to_read_and_write()
    {
        IKeyValueClient store = secured.Engine.Client;
        await SecuredNode.AddUserAsync(store.Auth, "reader", new KeyPermission(KeyRange.Prefix("own/"), KeyAccess.Read));
        long then = await store.PutAsync("own/a", "old");
        await store.PutAsync("own/a", "new");

        foreach ((string user, string prefix) in new[] { ("reader", "own/"), ("app", "write/") })
        {
            Session rejected = await RevertAs(user, prefix);
            Assert.Equal((2, "new"), (rejected.ExitCode, (await store.GetAsync("own/a"))?.ValueText));
            Assert.EndsWith("Nothing was changed.\n", rejected.Error, StringComparison.Ordinal);
        }

        Assert.Equal((0, "old"), ((await RevertAs("app", "own/")).ExitCode, (await store.GetAsync("own/a"))?.ValueText));

        Task<Session> RevertAs(string user, string prefix) =>
            Session.RunWith(
                ["revert", "--prefix", prefix, "--revision", $"{then}", "--yes", "--user", $"{user}:{SecuredNode.PasswordOf(user)}"], secured.Address);
    }

    [Fact]
    public async Task When_history_is_gone_the_archive_has_the_old_values_including_those_above_the_default_limit()
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("dengine-revert-test-");
        using ServedNode archived = new()
        {
            Configure = options => (options.Backup, options.Limits.MaxValueBytes) = (new BackupOptions { To = folder.FullName, IntervalSecs = 1 }, 3 << 20),
        };
        await archived.InitializeAsync();
        try
        {
            using BackupArchive archive = new(folder.FullName);
            await RealCluster.UntilAsync(async () => (await archive.ListAsync()).Count > 0);
            string large = new('v', 2 << 20);
            await archived.Put("k/large", large);
            long then = await archived.Put("k/small", "old");
            await archived.UntilNextSecondAsync(then);
            await archived.Put("k/small", "new");
            string at = (await RunAt("get", "k/small", "--show-time")).Out.Split('\t')[0];
            await archived.Send("/delete", "{'prefix':'k/'}");
            long last = await archived.Put("k/new", "new");
            await archived.Send("/compact", $"{{'revision':{last}}}");
            await RealCluster.UntilAsync(async () => (await archive.ListAsync())[^1].LastRevision >= last);

            Session compacted = await RunAt("revert", "--prefix", "k/", "--at", at, "--yes");
            Session beyond = await RunAt("revert", "--prefix", "k/", "--revision", "999999", "--from", folder.FullName, "--yes");
            Session done = await RunAt("revert", "--all", "--at", at, "--from", folder.FullName, "--yes");
            using ServedNode unrelated = new();
            await unrelated.InitializeAsync();
            Session foreign = await Session.RunWith(["revert", "--all", "--revision", $"{then}", "--from", folder.FullName, "--yes"], AddressOf(unrelated));
            await unrelated.DisposeAsync();
            Assert.Equal(1, foreign.ExitCode);
            Assert.Contains("has no backups of this cluster", foreign.Error, StringComparison.Ordinal);

            Assert.Equal((1, 1, 0, ""), (compacted.ExitCode, beyond.ExitCode, done.ExitCode, done.Error));
            Assert.Contains("add --from ARCHIVE. Nothing was changed.", compacted.Error, StringComparison.Ordinal);
            Assert.Contains("The nearest restore point is", beyond.Error, StringComparison.Ordinal);
            Assert.Contains($" --from '{folder.FullName}' --lineage {(await archive.ListAsync())[0].History}\n", done.Out, StringComparison.Ordinal);
            Assert.True($"k/large\t{large}\nk/small\told\n" == (await RunAt("scan", "k/")).Out);
        }
        finally
        {
            await archived.DisposeAsync();
            folder.Delete(recursive: true);
        }

        Task<Session> RunAt(params string[] arguments) => Session.RunWith(arguments, AddressOf(archived));
    }

    private static string AddressOf(ServedNode node) => $"127.0.0.1:{node.Port}";

    private Task<Session> Run(params string[] arguments) => Session.RunWith(arguments, Address);

    /// <summary>Runs an action before the confirmation is typed.</summary>
    private sealed class Keyboard(string response, Func<Task> meanwhile) : MemoryStream(Encoding.UTF8.GetBytes(response))
    {
        public override int Read(byte[] buffer, int offset, int count)
        {
            if (Position == 0) Task.Run(meanwhile).GetAwaiter().GetResult();
            return base.Read(buffer, offset, count);
        }
    }
}
