using System.Text;
using DEngine.Core.StateMachine;
using DEngine.Simulation.Machines;
using DEngine.Sqlite;
using Microsoft.Extensions.DependencyInjection;

namespace DEngine.EntityFrameworkCore.Tests;

public sealed class StatementListTests
{
    /// <summary>Logs and archives contain these bytes, and replicas compare the replies.</summary>
    [Fact]
    public async Task The_commands_of_this_feature_level_keep_their_replies()
    {
        await using var app = new Instances(1, services => services.AddDEngineSqlite<EntityFrameworkDatabase>("app"));
        await app.StartAsync();
        IReplicated<EntityFrameworkDatabase> database = app.Open<IReplicated<EntityFrameworkDatabase>>();
        const string Create = """
            {"sql":[["Stop","SELECT 1 FROM sqlite_schema WHERE name = 't'",0],["ForeignKeysOff",""],["Run","CREATE TABLE t (id INTEGER PRIMARY KEY, v)"]],
            "run":[[0],[1],[2]]}
            """;
        Assert.Equal("=[[]]", await SendAsync("$migrate-sql", Create));
        Assert.Equal("=[[1]]", await SendAsync("$migrate-sql", Create));
        Assert.Equal("""=[[1,[5,1]],["\u00E4",[1,0],{"real":"-Infinity"},{"blob":"AQI="},null,2],["0.3"]]""", await SendAsync("$sql", """
            {"sql":[["Return","INSERT INTO t (v) VALUES (?1) RETURNING id, v",0,1],["Return","SELECT ef_add('0.1', '0.2')",2]],
            "run":[[0,"ä"],[0,"ä"],[0,{"real":"-Infinity"}],[0,{"blob":"AQI="}],[0,null],[0,[1,0]],[1]]}
            """));
        Assert.Matches(@"^!C \d+ 1$", await SendAsync("$sql-delete", """{"sql":[["Check","DELETE FROM t WHERE id = ?1 RETURNING 1"]],"run":[[0,1],[0,1]]}"""));
        Assert.Equal("=[[6]]", await SendAsync("$sql-delete", """{"sql":[["Count","DELETE FROM t",0]],"run":[[0]]}"""));

        async Task<string> SendAsync(string name, string json) =>
            Encoding.UTF8.GetString((await database.ProposeBytesAsync(CommandFormat.Write(name, Encoding.UTF8.GetBytes(json)))).Span);
    }

    [Theory]
    [InlineData("[]")]
    [InlineData("""{"sql":[],"run":[],"newer":1}""")]
    [InlineData("""{"sql":[],"run":[[0]]}""")]
    [InlineData("""{"sql":[["Newer",""]],"run":[]}""")]
    [InlineData("""{"sql":[["Count",""]],"run":[]}""")]
    [InlineData("""{"sql":[["Return","",2000000000]],"run":[]}""")]
    [InlineData("""{"sql":[["ForeignKeysOff",""]],"run":[[0]]}""")]
    [InlineData("""{"sql":[["Return","",0]],"run":[[0,[0,0]]]}""")]
    [InlineData("""{"sql":[["Run",""]],"run":[[0],[0,[0,0]]]}""")]
    [InlineData("""{"sql":[["Run",""]],"run":[[0,{"real":"NaN"}]]}""")]
    [InlineData("""{"sql":[["Run",""]],"run":[[0,1.5]]}""")]
    public void The_leader_rejects_a_malformed_command(string json)
    {
        using var database = new EntityFrameworkDatabase();
        Assert.False(((IStateMachine)database).CanApply(CommandFormat.Write("$sql", Encoding.UTF8.GetBytes(json))));
    }

    [Fact]
    public void Under_faults_each_transfer_is_applied_completely_or_conflicts_as_a_model_predicts()
    {
        var create = new ScriptBuilder();
        create.StopIf("SELECT 1 FROM sqlite_schema WHERE name = 'accounts'");
        create.AddScript("CREATE TABLE accounts (id INTEGER PRIMARY KEY, balance); INSERT INTO accounts VALUES (0, 0), (1, 0), (2, 0)");
        SqlStatement[] update = [new(StatementAction.Check, "UPDATE accounts SET balance = ?3 WHERE id = ?1 AND balance = ?2 RETURNING 1", [])];
        var simulation = MachineSimulation.OfDatabase(
            new SimulatedDatabase(() => new EntityFrameworkDatabase()),
            (dice, client) =>
            {
                long[] seen = Balances(client.State);
                if (seen.Length == 0 || dice.Next(20) == 0) return create.Build();
                long from = dice.Next(3), to = dice.Next(3);
                return new StatementList(ListKind.Write, update, [new(0, [from, seen[from], seen[from] - 1]), new(0, [to, seen[to], seen[to] + 1])]);
            },
            () =>
            {
                long[] model = [];
                return step =>
                {
                    var list = (StatementList)step.Command;
                    if (list.Kind == ListKind.Schema) model = model.Length == 0 ? new long[3] : model;
                    else model = Transfer(model, list) ?? model;
                    Assert.Equal(model, Balances(step.State));
                };
            },
            mayThrow: true);
        simulation.Sweep(seeds: TestSize.Of(2, 50));
        Assert.Contains("StatementList: threw RowCountException", simulation.Coverage.Replies.Keys);

        static long[]? Transfer(long[] before, StatementList list)
        {
            long[] after = [.. before];
            foreach (long[] values in list.Steps.Select(step => step.Values.Cast<long>().ToArray()))
            {
                if (after.Length == 0 || after[values[0]] != values[1]) return null;
                after[values[0]] = values[2];
            }

            return after;
        }

        static long[] Balances(DatabaseState state) => state.Query(db => db.SelectNumber("SELECT count(*) FROM sqlite_schema WHERE name = 'accounts'") == 0
            ? []
            : db.Select("SELECT balance FROM accounts ORDER BY id", row => row.GetInt64(0)).ToArray());
    }
}
