using System.Globalization;
using System.Text;
using System.Text.Json;
using DEngine.Server.CommandLine;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Http;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Store;

[Collection(nameof(StoreNode))]
public sealed class StoreCommandTests(ServedNode node)
{
    private string Address => $"127.0.0.1:{node.Port}";

    [Fact]
    public async Task Get_reads_a_prefix_and_the_past_and_delete_takes_a_prefix()
    {
        long first = await node.Put("c/a", "1");
        await node.Put("c/a", "2");
        long last = await node.Put("c/b", "3");

        Assert.Equal((0, "c/a\t2\nc/b\t3\n"), await Run("get", "c/", "--prefix"));
        Assert.Equal((0, "c/a\t1\n"), await Run("get", "--prefix", "c/", "--revision", $"{first}"));
        Assert.Equal((0, "1\n"), await Run("get", "c/a", "--revision", $"{first}"));
        Assert.Equal((0, $"compacted, history begins at revision {last}\n"), await Run("compact", $"{last}"));
        foreach (string[] command in new[] { new[] { "get", "c/a", "--revision" }, ["watch", "c/a", "--from-revision"] })
        {
            (int exitCode, string json) = await Run([.. command, $"{first}", "--json"]);
            Assert.Equal((1, last), (exitCode, JsonElement.Parse(json).GetProperty("compact_revision").GetInt64()));
        }

        Assert.Equal((2, ""), await Run("delete", "", "--prefix"));
        Assert.StartsWith("2 deleted, revision ", (await Run("delete", "c/", "--prefix")).Out, StringComparison.Ordinal);
        Assert.Equal((1, ""), await Run("get", "c/", "--prefix"));
        Assert.Equal(1, (await Run("get", "c/", "--prefix", "--json")).ExitCode);
    }

    [Fact]
    public async Task Get_reads_a_prefix_beyond_one_page()
    {
        string value = new('v', 1 << 20);
        for (int i = 0; i < 5; i++) await node.Put($"pages/{i}", value);

        JsonElement all = JsonElement.Parse((await Run("get", "pages/", "--prefix", "--json")).Out);

        Assert.Equal(Enumerable.Range(0, 5).Select(i => $"pages/{i}"),
            all.GetProperty("entries").EnumerateArray().Select(entry => entry.GetProperty("key").GetString()));
    }

    [Fact]
    public async Task Get_fails_and_reports_more_true_if_a_later_page_is_compacted()
    {
        string value = new('v', 1 << 20);
        for (int i = 0; i < 5; i++) await node.Put($"cut/{i}", value);
        using InterruptedWriter output = new(async () => await Run("compact", $"{await node.Put("cut/4", "")}"));

        int exitCode = await DEngineCommandLine.RunAsync(["get", "cut/", "--prefix", "--json", "--endpoints", Address], new Terminal(output, TextWriter.Null));

        JsonElement[] lines = [.. output.ToString().TrimEnd().Split('\n').Select(static line => JsonElement.Parse(line))];
        Assert.Equal((1, 2), (exitCode, lines.Length));
        Assert.Equal((true, "compacted"), (lines[0].GetProperty("more").GetBoolean(), lines[1].GetProperty("error").GetString()));
    }

    [Fact]
    public async Task A_lease_goes_from_grant_to_revoke()
    {
        string id = (await Run("lease", "grant", "600")).Out.TrimEnd();
        Assert.Equal(0, (await Run("put", "leased", "v", "--lease", id)).ExitCode);

        Assert.Equal((0, "renewed for 600 s\n"), await Run("lease", "keepalive", id));
        Assert.Matches($"^{id}\t[0-9.]+ of 600 s left\t1 key\nleased\n$", (await Run("lease", "show", id)).Out);
        Assert.Contains(id, (await Run("lease", "list")).Out, StringComparison.Ordinal);
        Assert.Equal((0, "revoked\n"), await Run("lease", "revoke", id));
        Assert.Equal((1, ""), await Run("get", "leased"));
        Assert.Equal((1, ""), await Run("lease", "keepalive", id, "--repeat"));

        Assert.Equal(0, (await Run("put", "brief", "v", "--ttl", "0.1")).ExitCode);
        await RealCluster.UntilAsync(async () => (await Run("get", "brief")).ExitCode == 1);
    }

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    [InlineData("utf-32")]
    public async Task Txn_reads_json_as_editors_save_it_and_reports_which_branch_ran(string encoding)
    {
        string json = $$$"""
            {"compare":[{"key":"{{{encoding}}}","target":"version","op":"=","value":0}],
             "success":[{"put":{"key":"{{{encoding}}}","value":"grüß\u001b"}}],"failure":[{"get":{"key":"{{{encoding}}}"}}]}
            """;
        byte[] saved = Encoding.GetEncoding(encoding).GetBytes($"\uFEFF{json}\n".ReplaceLineEndings("\r\n"));

        Session first = await Session.RunWith(["txn"], Address, input: saved);
        Session second = await Session.RunWith(["txn"], Address, isScreen: true, input: saved);

        Assert.Equal((0, 1), (first.ExitCode, second.ExitCode));
        Assert.Matches(@"^succeeded, revision \d+\nput\n$", first.Out);
        Assert.EndsWith($"\nget: 1 found\n  {encoding}\t$'grüß\\x1b'\n", second.Out, StringComparison.Ordinal);
    }

    private async Task<(int ExitCode, string Out)> Run(params string[] arguments)
    {
        Session session = await Session.RunWith(arguments, Address);
        return (session.ExitCode, session.Out);
    }

    /// <summary>Runs an action before the first text is written.</summary>
    private sealed class InterruptedWriter(Func<Task> interruption) : StringWriter(CultureInfo.InvariantCulture)
    {
        public override void Write(string? value)
        {
            if (GetStringBuilder().Length == 0) Task.Run(interruption).GetAwaiter().GetResult();
            base.Write(value);
        }
    }
}
