using System.Text;
using System.Text.Json;
using Dapper;
using DEngine.Server.CommandLine.Sql;
using DEngine.Server.Tests.CommandLine;
using DEngine.Sqlite.Tests.Provider;
using static DEngine.Sqlite.Tests.Provider.ProviderCluster;
using static DEngine.Sqlite.Tests.RemoteSql.RemoteConnectionTests;

namespace DEngine.Sqlite.Tests.RemoteSql;

public sealed class SqlCommandTests
{
    [Fact]
    public async Task Values_stay_text_in_a_table_in_CSV_and_in_JSON()
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        cluster.Serve(RemoteSqlAccess.AdministratorsRead);
        const string Sql = """SELECT -1 AS n, 2.0 AS r, '=1+2' AS "@f", char(27) || '[2J' || char(10) || 'a,"b' AS t, '' AS e, NULL AS z, x'00ff' AS b""";
        Assert.Equal(
            """
            n  | r   | @f   | t                | e | z    | b
            ---+-----+------+------------------+---+------+--------
            -1 | 2.0 | =1+2 | $'\x1b[2J\na,"b' |   | NULL | x'00ff'
            (1 row)

            """,
            await OutputAsync(cluster, Sql));
        Assert.Equal("n,r,'@f,t,e,z,b\n-1,2.0,'=1+2,\"\e[2J\na,\"\"b\",\"\",,x'00ff'\n", await OutputAsync(cluster, Sql, "--csv"));
        Assert.Equal(
            """[{"n":-1,"r":2.0,"@f":"=1+2","t":"\u001B[2J\na,\"b","e":"","z":null,"b":"AP8="}]""", (await OutputAsync(cluster, Sql, "--json")).Trim());
        Assert.Equal("-12.50,'-1+A1\n", await OutputAsync(cluster, "SELECT '-12.50', '-1+A1'", "--csv", "--no-header"));
        Assert.Equal(5000, JsonElement.Parse(await OutputAsync(cluster, $"{Numbers} SELECT i FROM n LIMIT 5000", "--json")).GetArrayLength());
        Session screen = await Session.RunWith(["sql", "db", Sql, "--csv"], cluster.Nodes.Endpoints[0], isScreen: true);
        Assert.DoesNotContain('\e', screen.Out);
        Assert.Equal("notes,table\n", await OutputAsync(cluster, ".tables", "--csv", "--no-header"));
        Assert.Equal($"{Schema};\n", await OutputAsync(cluster, @"\d Notes"));
    }

    [Fact]
    public async Task It_writes_only_with_the_flag_and_its_exit_code_tells_the_kind_of_error()
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        const string Insert = "INSERT INTO notes (text) VALUES ('a')";
        cluster.Serve(RemoteSqlAccess.Read);
        await AssertFailsAsync(2, "does not accept remote writes", "db", Insert, "--write");
        cluster.Serve();
        await AssertFailsAsync(1, "without --write", "db", Insert);
        await AssertFailsAsync(1, "no such table", "db", "SELECT * FROM missing");
        await AssertFailsAsync(1, "UNIQUE", "db", $"{Insert}; {Insert}", "--write");
        await AssertFailsAsync(1, "rolled back", "db", $"BEGIN; {Insert}", "--write");
        await AssertFailsAsync(2, "no database named", "other", "SELECT 1");
        await AssertFailsAsync(2, "NAME");
        await AssertFailsAsync(2, "no option -c", "db", "-c", "SELECT 1");
        Assert.Equal("1\n", await OutputAsync(cluster, $"{Insert} RETURNING id", "--write", "--no-header"));
        await cluster.Nodes.StopNodeAsync(1);
        await AssertFailsAsync(3, "No node can serve", "db", "SELECT 1");

        async Task AssertFailsAsync(int exitCode, string message, params string[] arguments)
        {
            Session session = await Session.RunWith(["sql", .. arguments], cluster.Nodes.Endpoints[0]);
            Assert.Contains(message, session.Error, StringComparison.Ordinal);
            Assert.Equal(exitCode, session.ExitCode);
        }
    }

    [Theory]
    [InlineData("utf-8", "\n")]
    [InlineData("utf-8", "\r\n")]
    [InlineData("utf-16", "\r\n")]
    public async Task A_script_runs_statement_by_statement_and_stops_at_its_first_error(string encodingName, string lineEnd)
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        cluster.Serve();
        const string Script = """
            -- The form of a dump from sqlite3.
            PRAGMA foreign_keys=OFF;
            BEGIN TRANSACTION;
            CREATE TABLE log (note REFERENCES notes);
            INSERT INTO log VALUES (1);
            INSERT INTO notes VALUES (1, 'é;
            .quit');
            COMMIT;
            PRAGMA foreign_keys=ON;
            CREATE TRIGGER logs AFTER INSERT ON notes BEGIN
              INSERT INTO log VALUES (new.id);
            END; /* a comment;
            that goes on */
            .mode csv
            INSERT INTO notes (text) VALUES ('b'); SELECT count(*) AS logged FROM log; -- done
            BEGIN;
            DELETE FROM log;

            SELECT nothing_like_this;
            COMMIT;
            """;
        var encoding = Encoding.GetEncoding(encodingName);
        byte[] input = [.. encoding.Preamble, .. encoding.GetBytes(Script.ReplaceLineEndings(lineEnd))];
        Session session = await Session.RunWith(["sql", "db", "--write"], cluster.Nodes.Endpoints[0], input: input);
        Assert.StartsWith("dengine: line 19: SQLite Error 1: 'no such column", session.Error, StringComparison.Ordinal);
        Assert.Equal((1, "logged\n2\n"), (session.ExitCode, session.Out.ReplaceLineEndings("\n")));
        Assert.Equal(["é;\n.quit", "b"], await cluster.Open().QueryAsync<string>("SELECT text FROM notes JOIN log ON note = id ORDER BY id"));

        session = await Session.RunWith(["sql", "db", "--write"], cluster.Nodes.Endpoints[0], input: [.. "PRAGMA foreign_keys=0; BEGIN; DELETE FROM log"u8]);
        Assert.Contains("has no COMMIT", session.Error, StringComparison.Ordinal);

        session = await Session.RunWith(["sql", "db", "--write"], cluster.Nodes.Endpoints[0], input: Encoding.Latin1.GetBytes("DELETE FROM log; -- é\n"));
        Assert.Contains("not valid UTF-8", session.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("SELECT 1;\nDELETE FROM notes\n")]
    [InlineData("SELECT 1;\nDELETE FROM notes\n\\q\n;\n")]
    [InlineData("SELECT 1;\nexit\nDELETE FROM notes;\n")]
    public void Leaving_the_prompt_runs_nothing_more(string typed) =>
        Assert.Equal(["SELECT 1"], new ScriptReader(new StringReader(typed), prompt: _ => { }).Read().Select(part => part.Text));

    private static async Task<string> OutputAsync(ProviderCluster cluster, params string[] arguments)
    {
        Session session = await Session.RunWith(["sql", "db", .. arguments], cluster.Nodes.Endpoints[0]);
        Assert.True(session.ExitCode == 0, session.Error);
        return session.Out.Replace("\r\n", "\n", StringComparison.Ordinal);
    }
}
