using System.Text;
using System.Text.Json.Serialization;
using DEngine.Protocol.Identity;

namespace DEngine.Sqlite.Tests;

/// <summary>A command or reply arrives intact, or is rejected.</summary>
public sealed partial class IntactMessageTests
{
    private static readonly Sql CountHandled = new("SELECT count(*) FROM handled");

    public static TheoryData<string> Names => [.. AwkwardTypes.All.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public void A_service_delivers_a_value_intact_or_rejects_it(string name)
    {
        AwkwardValue row = AwkwardTypes.All[name];
        foreach (bool isReply in (bool[])[false, true])
        {
            if (row.Fate is Fate.Intact or Fate.IntactOnlyInService) Assert.Equal(row.Original, row.ThroughService(isReply));
            else AssertNamesMember(row, isReply, Assert.ThrowsAny<Exception>(() => row.ThroughService(isReply)));
        }
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void A_database_delivers_a_value_intact_or_changes_nothing(string name)
    {
        AwkwardValue row = AwkwardTypes.All[name];
        using var replica = new Replica(row.CreateDatabase()) { Level = FeatureLevel.Sixth };
        if (row.Fate is Fate.Intact or Fate.IntactOnlyInDatabase)
        {
            Assert.Equal(row.Original, row.ThroughDatabase(replica, isReply: false));
            Assert.Equal(row.Original, row.ThroughDatabase(replica, isReply: true));
            return;
        }

        AssertNamesMember(row, isReply: false, Assert.Throws<InvalidRequestException>(() => row.ThroughDatabase(replica, isReply: false)));
        AssertNamesMember(row, isReply: true, Assert.Throws<ApplyFailedException>(() => row.ThroughDatabase(replica, isReply: true)));
        Assert.Equal("0", replica.Send(CountHandled));
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void Below_level_0_8_a_command_is_applied_even_if_its_reply_loses_data(string name)
    {
        AwkwardValue row = AwkwardTypes.All[name];
        using var replica = new Replica(row.CreateDatabase()) { Level = FeatureLevel.Fifth };
        if (row.Fate is Fate.Intact or Fate.IntactOnlyInDatabase) Assert.Equal(row.Original, row.ThroughDatabase(replica, isReply: true));
        else _ = Record.Exception(() => row.ThroughDatabase(replica, isReply: true));
        Assert.Equal("1", replica.Send(CountHandled));
    }

    [Theory]
    [InlineData("get-only list")]
    [InlineData("get-only dictionary")]
    [InlineData("private setter")]
    [InlineData("readonly struct")]
    [InlineData("stack")]
    [InlineData("lossy item of a list")]
    public void Below_level_0_8_the_sender_reports_a_reply_that_it_cannot_read_back(string name)
    {
        AwkwardValue row = AwkwardTypes.All[name];
        using var replica = new Replica(row.CreateDatabase()) { Level = FeatureLevel.Fifth };
        NotSupportedException error = Assert.Throws<NotSupportedException>(() => row.ThroughDatabase(replica, isReply: true));
        AssertNamesMember(row, isReply: true, error);
        Assert.StartsWith("The command was applied", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_sender_reads_a_reply_to_which_a_newer_version_has_added_a_member() =>
        Assert.Equal(new AwkwardTypes.Payment(5), new AnySql().Commands.ReadReply<AwkwardTypes.Payment>("""{"Cents":5,"Currency":"EUR"}"""u8));

    [Fact]
    public void A_logged_command_that_would_be_rejected_today_is_replayed_with_its_original_result()
    {
        using var replica = new Replica(AwkwardTypes.All["private setter"].CreateDatabase()) { Level = FeatureLevel.Fifth };
        Assert.Equal("=\"0\"", Encoding.UTF8.GetString(replica.Apply(CommandFormat.Write("Carry", """{"Value":{"Cents":1999}}"""u8))));
        Assert.Equal("""={"Cents":1999}""", Encoding.UTF8.GetString(replica.Apply(CommandFormat.Write("Fetch", "{}"u8))));
    }

    [Fact]
    public void The_JSON_of_a_command_is_that_of_release_0_7()
    {
        var command = new Book("é<", DayOfWeek.Friday, (1, double.NaN), DateTime.UnixEpoch.AddTicks(1_230_000), 19.90m, Discount: 0.00m);
        Assert.True(CommandFormat.TryRead(new Shelf().Commands.Write(command), out _, out ReadOnlySpan<byte> json));
        Assert.Equal(
            """{"Title":"\u00E9\u003C","Day":"Friday","Place":{"Item1":1,"Item2":"NaN"},"At":"1970-01-01T00:00:00.123Z","Price":19.90}""",
            Encoding.UTF8.GetString(json));
    }

    [Fact]
    public void A_lazy_reply_runs_its_SQL_once()
    {
        using var replica = new Replica(new Shelf()) { Level = FeatureLevel.Sixth };
        Assert.Equal([1, 1], replica.Send(new InsertLazily()));
        Assert.Equal("2", replica.Send(CountHandled));
    }

    [Fact]
    public void With_generated_JSON_a_command_is_checked_when_it_is_sent_and_not_when_it_is_registered()
    {
        using var replica = new Replica(new GeneratedShelf()) { Level = FeatureLevel.Sixth };
        Assert.Equal(new AwkwardTypes.Line(2, "tea"), replica.Send(new Echo(new AwkwardTypes.Line(2, "tea"))));
        Assert.Contains("Item1", Assert.Throws<InvalidRequestException>(() => replica.Send(new Carry<(int, int)>((1, 2)))).Message, StringComparison.Ordinal);
    }

    private static void AssertNamesMember(AwkwardValue row, bool isReply, Exception error) =>
        Assert.Contains($"{(isReply ? "reply" : "command.Value")}{row.Member}", error.Message, StringComparison.Ordinal);

    private sealed record Book(string Title, DayOfWeek Day, (int, double) Place, DateTime At, decimal Price, decimal Discount = 0) : ICommand<int>;

    private sealed record InsertLazily : ICommand<IEnumerable<int>>;

    private sealed record Echo(AwkwardTypes.Line Line) : ICommand<AwkwardTypes.Line>;

    private sealed class Shelf : AnySql
    {
        public Shelf()
            : base("CREATE TABLE handled (n)")
        {
            AddCommand<Book, int>((db, book, context) => 0);
            AddCommand<InsertLazily, IEnumerable<int>>(
                (db, command, context) => Enumerable.Range(0, 2).Select(_ => db.Execute("INSERT INTO handled VALUES (1)")));
        }
    }

    private sealed class GeneratedShelf : ReplicatedDatabase
    {
        public GeneratedShelf()
            : base(ShelfJson.Default.Options)
        {
            AddMigration(1, "");
            AddCommand<Echo, AwkwardTypes.Line>((db, echo, context) => echo.Line);
            AddCommand<Carry<(int, int)>, string>((db, carry, context) => "");
        }
    }

    [JsonSerializable(typeof(Echo))]
    [JsonSerializable(typeof(Carry<(int, int)>))]
    [JsonSerializable(typeof(string))]
    private sealed partial class ShelfJson : JsonSerializerContext;
}
