using System.Globalization;
using System.Text.Json;
using DEngine.Server.CommandLine;
using DEngine.Server.CommandLine.KeyValue;
using DEngine.Server.CommandLine.Shared;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Http;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Store;

[Collection(nameof(StoreNode))]
public sealed class TimeCommandTests(ServedNode node)
{
    private static readonly DateTimeOffset Noon = new(2030, 5, 6, 12, 0, 0, 700, TimeSpan.Zero);

    [Fact]
    public async Task The_time_that_get_shows_for_a_change_selects_the_state_before_it_for_get_scan_watch_and_compact()
    {
        long before = await node.Put("timed/a", "before");
        await node.UntilNextSecondAsync(before);
        long after = await node.Put("timed/a", "after");

        string[] shown = (await Run("get", "timed/a", "--show-time")).Out.Split('\t');
        string at = shown[0];

        Assert.Equal("after\n", shown[1]);
        Assert.InRange(DateTimeOffset.Parse(at, CultureInfo.InvariantCulture), DateTimeOffset.UtcNow.AddMinutes(-5), DateTimeOffset.UtcNow.AddSeconds(1));
        Assert.Equal($"{at}\ttimed/a\tafter\n", (await Run("get", "timed/", "--prefix", "--show-time")).Out);
        Assert.Equal("before\n", (await Run("get", "timed/a", "--at", at)).Out);
        Assert.Equal("timed/a\tbefore\n", (await Run("get", "timed/", "--prefix", "--at", at)).Out);
        Assert.Equal("timed/a\tbefore\n", (await Run("scan", "timed/", "--at", at)).Out);
        Assert.Equal("timed/a\tbefore\n", (await Run("scan", "timed/", "--revision", $"{before}")).Out);
        Assert.Equal($"{at}\t{after}\tput\ttimed/a\tafter", await FirstLineAsync("watch", "timed/", "--prefix", "--at", at, "--show-time"));

        string time = (await node.Get($"/times?revisions={after},{before}")).Field("times")[0].GetProperty("time").GetRawText();
        Assert.Equal(time, JsonElement.Parse((await Run("get", "timed/a", "--show-time", "--json")).Out).GetProperty("time").GetRawText());
        Assert.Equal(time, JsonElement.Parse((await Run("get", "timed/", "--prefix", "--show-time", "--json")).Out)
            .GetProperty("entries")[0].GetProperty("time").GetRawText());
        Assert.Equal(0, (await Run("compact", "--at", at)).ExitCode);
        Assert.Equal("before\n", (await Run("get", "timed/a", "--at", at)).Out);
        Assert.Equal(1, (await Run("get", "timed/a", "--revision", $"{before - 1}")).ExitCode);
    }

    [Theory]
    [InlineData("get k --at 2999-01-01T00:00:00Z", 1, "is in the future according to the cluster's clock. The nearest available time is 20")]
    [InlineData("scan --at 900d", 1, "has no timestamps that old. The nearest available time")]
    [InlineData("get k --at 2030-05-06T12:00", 2, "has no time zone; use 2030-05-06T12:00:00Z for UTC")]
    [InlineData("get k --at 42", 2, "or a duration before now")]
    [InlineData("get k --at 1m --revision 3", 2, "--revision or --at, not both")]
    [InlineData("watch k --at 1m --from-revision 3", 2, "--from-revision or --at, not both")]
    [InlineData("compact 3 --at 1m", 2, "either REVISION or --at")]
    [InlineData("compact", 2, "either REVISION or --at")]
    public async Task An_unusable_time_is_rejected_with_advice(string command, int exitCode, string words)
    {
        Session session = await Run(command.Split(' '));

        Assert.Equal((exitCode, ""), (session.ExitCode, session.Out));
        Assert.Contains(words, session.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/revision", 400, "invalid_request")]
    [InlineData("/revision?at=2030-05-06T12:00:00", 400, "invalid_request")]
    [InlineData("/revision?at=2001-01-01T00:00:00%2B02:00", 409, "time_unavailable")]
    [InlineData("/times?revisions=1,x", 400, "invalid_request")]
    [InlineData("/times?revisions=999999999", 400, "future_revision")]
    public async Task HTTP_rejects_invalid_or_unavailable_times_and_revisions(string path, int status, string code) =>
        Assert.Equal((status, code), (await node.Get(path)).Error());

    [Theory]
    [InlineData("2030-05-06T14:30:15.25+02:00", "2030-05-06T12:30:15.250Z")]
    [InlineData("2030-05-06 07:00-0500", "2030-05-06T12:00:00Z")]
    [InlineData("10m", "2030-05-06T11:50:00Z")]
    [InlineData("1.5d", "2030-05-05T00:00:00Z")]
    [InlineData("-5m", null)]
    [InlineData("1e300h", null)]
    public void A_time_is_either_a_timestamp_with_a_zone_or_a_duration_before_now(string text, string? expected) =>
        Assert.Equal(expected, TimeOption.Read(text, Noon, out _) is { } time ? TimeOption.Text(time) : null);

    [Fact]
    public void A_change_whose_time_is_no_longer_known_to_the_second_is_shown_as_a_time_span() => Assert.Equal(
        ("2030-05-06T12:00:00Z", "2030-05-06T12:00:00Z/2030-05-06T12:00:41Z", "unknown"),
        (ChangeTimes.Text(new(Noon, Noon.AddMilliseconds(300))), ChangeTimes.Text(new(Noon, Noon.AddSeconds(40))), ChangeTimes.Text(null)));

    private Task<Session> Run(params string[] arguments) => Session.RunWith(arguments, $"127.0.0.1:{node.Port}");

    private async Task<string> FirstLineAsync(params string[] arguments)
    {
        using OneLineWriter output = new();
        await DEngineCommandLine.RunAsync([.. arguments, "--endpoints", $"127.0.0.1:{node.Port}"], new Terminal(output, TextWriter.Null))
            .WaitAsync(RealCluster.WaitLimit);
        return output.ToString();
    }

    /// <summary>Simulates a pipe whose reader closes it after one line.</summary>
    private sealed class OneLineWriter() : StringWriter(CultureInfo.InvariantCulture)
    {
        public override void Write(string? value) => base.Write(value == Environment.NewLine ? throw new IOException("Broken pipe", 32) : value);
    }
}
