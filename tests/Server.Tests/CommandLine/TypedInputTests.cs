using System.Globalization;
using System.Text;
using System.Text.Json;
using DEngine.Server.Tests.Http;

namespace DEngine.Server.Tests.CommandLine;

/// <summary>Typed input either works as intended or gets an error that names the mistake. Stored data is escaped on a terminal.</summary>
public sealed class TypedInputTests(ServedNode node) : IClassFixture<ServedNode>
{
    private string Address => $"127.0.0.1:{node.Port}";

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_range_is_deleted_in_pieces_and_its_neighbours_stay(bool byCommand)
    {
        await using DEngineClient client = DEngineClient.Connect(Address);
        foreach (int[] some in Enumerable.Range(0, 20_001).Chunk(128)) await client.CommitAsync(Txn.Do(some.Select(static key => Txn.Put($"piece/{key}", ""))));
        await client.CommitAsync(Txn.Do(Txn.Put("piece.", ""), Txn.Put("piece0", "")));

        if (byCommand) Assert.StartsWith("20001 deleted", (await Run("del", "piece/", "--prefix", "--in-pieces")).Out, StringComparison.Ordinal);
        else Assert.Equal(20_001, (await client.DeleteAllAsync(KeyRange.Prefix("piece/"))).Deleted);

        Assert.Equal("piece.\npiece0\n", (await Run("scan", "piece", "--keys-only")).Out);
        Assert.Equal(1, (await Run("del", "piece/", "--prefix", "--in-pieces")).ExitCode);
    }

    [Theory]
    [InlineData("90s", "{0}", 90)]
    [InlineData("5m", "{0:x16}", 300)]
    [InlineData("2h", "0x{0:x}", 7200)]
    public async Task A_time_has_a_unit_and_a_lease_has_the_id_that_etcdctl_prints(string time, string idFormat, int seconds)
    {
        long id = long.Parse((await Run("lease", "grant", time)).Out, CultureInfo.InvariantCulture);
        Assert.Equal(0, (await Run("put", $"leased/{time}", "v", "--lease", string.Format(CultureInfo.InvariantCulture, idFormat, id))).ExitCode);

        await using DEngineClient client = DEngineClient.Connect(Address);
        Assert.Equal(id, (await client.GetAsync($"leased/{time}"))!.Value.Lease);
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        Assert.Contains($"\"granted_ttl_secs\":{seconds}", await http.GetStringAsync($"http://{Address}/lease?id={id}"), StringComparison.Ordinal);
        Assert.Equal($"leased/{time}\n", (await Run("get", $"leased/{time}", "--prefix", "--keys-only")).Out);
        Assert.Equal($"leased/{time}\n", (await Run("scan", $"leased/{time}", "--keys-only")).Out);
    }

    [Fact]
    public async Task Null_is_an_optional_field_that_is_not_set()
    {
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        using StringContent body = new("""{"key":"plain","value":"v","ttl_secs":null,"lease":null,"encoding":null}""");
        (await http.PostAsync($"http://{Address}/put", body)).EnsureSuccessStatusCode();
        Assert.Equal("v\n", (await Run("get", "plain")).Out);
    }

    [Fact]
    public void An_escaped_password_may_hold_the_separators() =>
        Assert.Equal("a,b;c%", ConnectionString.Parse("127.0.0.1:1,user=u,escapedPassword=a%2Cb%3Bc%25").Password);

    [Theory]
    [InlineData("/h")]
    [InlineData("/?")]
    [InlineData("/h:1")]
    [InlineData("@names")]
    [InlineData("[suggest]")]
    [InlineData("-5")]
    [InlineData("-hello")]
    [InlineData("-e1")]
    [InlineData("put")]
    [InlineData("help")]
    [InlineData("true")]
    public async Task A_word_that_is_special_to_argument_parsers_works_as_a_key_and_a_value(string word)
    {
        Assert.StartsWith("swapped", (await Run("cas", word, "--absent", word)).Out, StringComparison.Ordinal);
        Assert.StartsWith("written", (await Run("put", word, word)).Out, StringComparison.Ordinal);
        Assert.Equal($"{word}\n", (await Run("get", word)).Out);
        Assert.Equal($"{word}\t{word}\n", (await Run("scan", word)).Out);
        Assert.StartsWith("deleted", (await Run("del", word)).Out, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("-h")]
    [InlineData("-?")]
    [InlineData("--help")]
    [InlineData("--json")]
    [InlineData("--other")]
    public async Task A_value_that_looks_like_an_option_fails_unless_two_dashes_precede_it(string value)
    {
        Assert.Equal(2, (await Run("put", $"dash{value}", value)).ExitCode);
        Assert.Equal(2, (await Run("cas", $"dash{value}", "--absent", value)).ExitCode);
        Assert.Equal(1, (await Run("get", $"dash{value}")).ExitCode);
        Assert.Equal(0, (await Run("put", "--", $"dash{value}", value)).ExitCode);
        Assert.Equal($"{value}\n", (await Run("get", $"dash{value}")).Out);
    }

    [Theory]
    [InlineData("put k v --timeout 0,5", "use a decimal point")]
    [InlineData("put k v --timeout 1,000", "use a decimal point")]
    [InlineData("put k v --timeout NaN", "--timeout: found 'NaN'")]
    [InlineData("scan --limit 1.000", "--limit: found '1.000', allowed: a whole number")]
    [InlineData("scan --limit 99999999999", "from 1 to 2147483647")]
    [InlineData("scan --json=1", "--json does not take a value")]
    [InlineData("remove 4,5", "separate multiple values with spaces")]
    [InlineData("promote 4 --remove 1,2", "repeat the option")]
    [InlineData("transfer n2", "NODE: found 'n2'")]
    [InlineData("put k --ttl 5", "specify KEY VALUE")]
    [InlineData("put k v --ttl=1,5", "--ttl: found '1,5', allowed: a number of seconds")]
    [InlineData("put k v --ttl 1e400", "--ttl: found '1e400'")]
    [InlineData("put k v --ttl 0", "from 0.1 to 9000000000")]
    [InlineData("put k v --ttl 5 --lease 1", "not both")]
    [InlineData("snapshot save -", "Cannot write a backup to standard output")]
    [InlineData("get k --keys-only", "--keys-only requires --prefix")]
    [InlineData("lease grant", "'dengine lease grant --help'")]
    [InlineData("lease revoke 694d", "ID: found '694d'")]
    [InlineData("txn --interactive", "has no option --interactive")]
    [InlineData("txn", "the body is empty")]
    [InlineData("get k --prefix --raw", "cannot be used with --prefix")]
    [InlineData("watch k --rev 3", "did you mean --from-revision?")]
    [InlineData("lock x ls -h", "nothing was run")]
    [InlineData("lock x ls --all", "put -- before COMMAND")]
    [InlineData("dev --listen nowhere", "--listen: found 'nowhere'")]
    [InlineData("get k --endpoint x", "did you mean --endpoints?")]
    [InlineData("snapshot save", "'dengine snapshot save --help'")]
    [InlineData("--timeout 5 get k", "options must come after the command")]
    [InlineData("rm k", "did you mean 'delete'?")]
    [InlineData("clsuter", "did you mean 'cluster'?")]
    [InlineData("vacuum", "'vacuum' is not a command. ")]
    [InlineData("a\nb", @"$'a\nb' is not a command")]
    public async Task A_mistake_is_named(string line, string message)
    {
        Session session = await Run(line.Split(' '));
        Assert.Equal((2, ""), (session.ExitCode, session.Out));
        Assert.Contains(message, session.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("status --timeout 30s")]
    [InlineData("cluster --timeout 30000ms")]
    [InlineData("cluster --timeout=30.5 --json true")]
    [InlineData("help put")]
    [InlineData("put k v --help")]
    [InlineData("/?")]
    public async Task Other_spellings_work(string line)
    {
        Session session = await Run(line.Split(' '));
        Assert.Equal((0, ""), (session.ExitCode, session.Error));
        Assert.NotEmpty(session.Out);
    }

    [Fact]
    public async Task Endpoints_come_from_the_option_or_else_the_environment()
    {
        Assert.Equal(0, (await Session.RunWith(["cluster"], endpoints: $"http://{Address}/")).ExitCode);
        Assert.Equal(0, (await Session.RunWith(["cluster", $"-e{Address}"], endpoints: "nonsense")).ExitCode);
        Assert.StartsWith("dengine: DENGINE_ENDPOINTS: ", (await Session.RunWith(["cluster"], endpoints: "no such node")).Error, StringComparison.Ordinal);
        Assert.Contains("specify the target node", (await Run("accept-loss", "--yes")).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Start_takes_its_file_as_an_argument()
    {
        string file = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(file, "[cluster]\nnode_id = 0\n");
            Assert.Contains($"{Path.GetFileName(file)}:2: cluster.node_id", (await Run("start", file)).Error, StringComparison.Ordinal);
            Assert.Contains("second configuration", (await Run("start", file, "cluster.node_id")).Error, StringComparison.Ordinal);
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public async Task A_screen_gets_one_row_for_each_key_and_a_pipe_gets_the_bytes()
    {
        await Run("put", "row/1\nrow/forged\tx", "\e[2J\u202Eabc");
        await Run("put", "row/2", "C:\\größe 👩‍💻");
        await node.Post("/put", """{"key":"row/3","value":"/5sn","encoding":"base64"}""");

        Assert.Equal(
            [@"$'row/1\nrow/forged\tx'", @"$'\x1b[2J\xe2\x80\xaeabc'", "row/2", "C:\\größe 👩‍💻", "row/3", @"$'\xff\x9b\''", ""],
            (await OnScreen("scan", "row/")).Out.Split('\n', '\t'));
        Assert.EndsWith(@"--after $'row/1\nrow/forged\tx'" + "\n", (await OnScreen("scan", "row/", "--limit", "1")).Error, StringComparison.Ordinal);
        Assert.Equal("row/1\nrow/forged\tx\t\e[2J\u202Eabc\n", (await Run("scan", "row/1")).Out);
    }

    [Theory]
    [InlineData("two\n\tlines\r\n", "two\n\tlines\r\n")]
    [InlineData("shown\rhidden", @"$'shown\rhidden'")]
    [InlineData("\u009b2J", @"$'\xc2\x9b2J'")]
    [InlineData("$'plain'", @"$'$\'plain\''")]
    public async Task A_value_on_a_terminal_keeps_its_line_breaks_and_has_other_control_characters_escaped(string value, string shown)
    {
        await Run("put", "screen", value);
        Assert.Equal(shown, (await OnScreen("get", "screen", "--raw")).Out);
    }

    [Fact]
    public async Task Json_and_messages_on_a_terminal_contain_no_control_characters()
    {
        const string Text = "a\e]0;title\a\u202E\u2066\U000E0041";
        await Run("put", "json", Text);
        string json = (await OnScreen("get", "json", "--json")).Out;
        Assert.True(Ascii.IsValid(json), json);
        Assert.Equal(Text, JsonElement.Parse(json).GetProperty("value").GetString());

        string error = (await OnScreen("put", "k", "--file", $"{Text}\ndengine: written")).Error;
        Assert.Matches(@"^dengine: [ -~]*a\\u001b]0;title[ -~]*\n  dengine: written[ -~]*\n$", error);
    }

    private Task<Session> Run(params string[] arguments) => Session.RunWith(arguments, Address);

    private Task<Session> OnScreen(params string[] arguments) => Session.RunWith(arguments, Address, isScreen: true);
}
