using System.Text.RegularExpressions;

namespace DEngine.Server.Tests.CommandLine;

/// <summary>What a new user can discover from the help. These tests read only the printed help.</summary>
public sealed class HelpTests
{
    /// <summary>
    /// The flags whose description differs between commands, each with a pattern that all its descriptions must match. Every other flag must
    /// have the same description in all commands.
    /// </summary>
    private static readonly Dictionary<string, string> Meanings = new()
    {
        ["--all"] = "every key|All failed",
        ["--at"] = "time",
        ["--cacert"] = "authorit|CA certificates",
        ["--cert"] = "certificate",
        ["--config"] = "configuration",
        ["--consistency"] = "linearizable",
        ["--data-dir"] = "directory",
        ["--days"] = "valid",
        ["--dry-run"] = "^Only|without changing anything",
        ["--endpoints"] = "HOST:PORT",
        ["--file"] = "this file",
        ["--from-revision"] = "this revision",
        ["--json"] = "JSON",
        ["--key"] = "^The private key of --cert",
        ["--key-password-file"] = "password (of|for) --key",
        ["--keys-only"] = "the values out",
        ["--limit"] = "at most|only the last N",
        ["--lineage"] = "lineage",
        ["--password-file"] = "password for --user",
        ["--prefix"] = "keys (that )?begin with",
        ["--revision"] = "this revision",
        ["--timeout"] = "^Give up|^The timeout",
        ["--ttl"] = "Delete the key after|remains held if this process dies",
        ["--user"] = "If the password is omitted",
        ["--yes"] = "Do not ask|^Confirm that",
    };

    [Fact]
    public async Task No_flag_has_two_meanings()
    {
        Assert.All((await RowsAsync()).Where(row => row.Name.StartsWith('-')).GroupBy(row => row.Name), flag =>
        {
            if (Meanings.TryGetValue(flag.Key, out string? meaning)) Assert.All(flag, row => Assert.Matches(meaning, row.Text));
            else Assert.Single(flag.DistinctBy(row => row.Text));
        });
    }

    [Fact]
    public async Task Help_hides_the_commands_that_only_the_Helm_chart_uses()
    {
        List<Row> rows = await RowsAsync();
        Assert.DoesNotContain(rows, row => row.Name is "rollout" or "provision-certs");
        Assert.Contains("STATEFULSET", await HelpAsync("rollout"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_overview_lists_the_dangerous_commands_separately_and_fits_100_columns()
    {
        string overview = await HelpAsync("");
        Assert.Matches(@"(?s)^DEngine is a Raft consensus engine.*services that you\s+write", overview);
        Assert.Equal(
            ["accept-loss", "recover", "remove", "replace", "reset", "revert"],
            RowsOf("", overview).Where(row => row.Heading.StartsWith("Dangerous", StringComparison.Ordinal)).Select(row => row.Name).Order());
        Assert.All(overview.Split('\n'), line => Assert.True(line.TrimEnd().Length <= 100, line));
    }

    [Theory]
    [InlineData("lock", "By default, dengine waits indefinitely for the lock$")]
    [InlineData("replace", "By default, the command waits as long as the node makes progress$")]
    [InlineData("get", @"\[default: 10\]$")]
    public async Task Help_names_a_default_timeout_only_where_there_is_one(string command, string ending) =>
        Assert.Matches(ending, RowsOf(command, await HelpAsync(command)).Single(row => row.Name == "--timeout").Text);

    [Theory]
    [InlineData("backup restore --from archive", "did you mean 'snapshot restore'?")]
    [InlineData("backup restore --help", "did you mean 'snapshot restore'?")]
    [InlineData("service list", "did you mean 'machine'?")]
    [InlineData("help service", "did you mean 'machine'?")]
    [InlineData("member list", "did you mean 'cluster'?")]
    [InlineData("member add n4 --peer-urls=http://n4:2380", "did you mean 'join'?")]
    [InlineData("member remove 3", "did you mean 'remove'?")]
    [InlineData("endpoint status", "did you mean 'cluster'?")]
    [InlineData("cluster status", "did you mean 'cluster'?")]
    [InlineData("snapshot status file", "did you mean 'snapshot inspect'?")]
    [InlineData("compaction 5", "did you mean 'compact'?")]
    [InlineData("lease keep-alive 7", "did you mean 'lease keepalive'?")]
    [InlineData("user remove ada", "The subcommands of 'dengine user' are add, delete,")]
    [InlineData("get k --write-out=json", "did you mean --json?")]
    [InlineData("--endpoints=n1:2379 member list", "options must come after the command")]
    public async Task A_near_miss_names_the_right_command_and_runs_nothing(string line, string advice)
    {
        Session session = await Session.RunWith(line.Split(' '), endpoints: "no such node");
        Assert.Equal((2, ""), (session.ExitCode, session.Out));
        Assert.Contains(advice, session.Error, StringComparison.Ordinal);
    }

    private static async Task<string> HelpAsync(string command)
    {
        Session help = await Session.Run([.. command.Split(' ', StringSplitOptions.RemoveEmptyEntries), "--help"]);
        Assert.Equal((0, ""), (help.ExitCode, help.Error));
        return help.Out;
    }

    /// <summary>Returns the help rows of this command and all its subcommands, except <c>etcd</c>, whose flags are etcd's own.</summary>
    private static async Task<List<Row>> RowsAsync(string command = "")
    {
        List<Row> rows = RowsOf(command, await HelpAsync(command));
        foreach (Row below in rows.Where(row => char.IsAsciiLetterLower(row.Name[0]) && row.Name is not ("dengine" or "etcd")).ToArray())
            rows.AddRange(await RowsAsync($"{command} {below.Name}".Trim()));
        return rows;
    }

    private static List<Row> RowsOf(string command, string help)
    {
        (List<Row> rows, string heading) = ([], "");
        foreach (string line in help.ReplaceLineEndings("\n").Split('\n'))
        {
            if (line is [not ' ', ..]) heading = line;
            else if (heading is not ("Description:" or "Usage:") && Regex.Match(line, @"^  (\S.*?)  +(\S.*)$") is { Success: true } row)
                rows.Add(new Row(command, heading, row.Groups[1].Value, row.Groups[2].Value.TrimEnd()));
        }

        return rows;
    }

    private sealed record Row(string Command, string Heading, string Label, string Text)
    {
        /// <summary>The long name, such as <c>--endpoints</c> for <c>-e, --endpoints &lt;HOST:PORT&gt;</c>.</summary>
        public string Name => Label.Split(", ")[^1].Split(' ')[0];
    }
}
