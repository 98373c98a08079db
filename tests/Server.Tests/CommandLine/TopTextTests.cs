using System.Text;
using DEngine.Load;
using DEngine.Network.Limits;
using DEngine.Network.Requests;
using DEngine.Server.CommandLine.Cluster;
using DEngine.Server.Http;

namespace DEngine.Server.Tests.CommandLine;

/// <summary>How <c>dengine top</c> presents one second's samples from one node.</summary>
public sealed class TopTextTests
{
    private readonly LoadWindow _window = new(TimeSpan.FromSeconds(1), IsEstimate: false, [], [], [], []);

    [Fact]
    public void Callers_are_ranked_by_their_largest_share_of_requests_bytes_or_time()
    {
        Add("busy", "/put", "a/1", requests: 600, bytes: 6000, ms: 10);
        Add("reader", "/put", "b/1", requests: 390, bytes: 3900, ms: 10);
        Add("reader", "/scan", "b/", requests: 5, bytes: 990_000, ms: 10);
        Add("slow", "/txn", "c/1", requests: 5, bytes: 100, ms: 70);

        Assert.Equal(
            [("reader", "bytes", "/scan"), ("slow", "time", "/txn"), ("busy", "requests", "/put")],
            SampleResponse().Callers.Select(static row => (row.User, row.PerSecond.Measure, row.PerSecond.Mostly)));
    }

    [Fact]
    public void A_user_is_shown_with_its_address_and_errors_with_their_kind_and_source()
    {
        Add("app", "/put", "a/1", requests: 10, bytes: 100, ms: 1);
        _window.Errors.Add(new LoadSample(4, "permission_denied", "app", "10.0.0.7", []));

        string text = TopText.Of(SampleResponse());

        Assert.Contains("/put    user app at 10.0.0.7", text, StringComparison.Ordinal);
        Assert.Contains("errors/s: 4 permission_denied (user app)", text, StringComparison.Ordinal);
    }

    [Fact]
    public void On_a_small_screen_the_headline_and_the_first_row_of_every_table_stay()
    {
        for (int i = 1; i <= 12; i++)
            Add($"u{i}-{new string('長', 40)}", "/put", $"{i}/{new string('k', 60)}/1", requests: 10 * i, bytes: 1000 * (13 - i), ms: i);
        TopResponse top = SampleResponse(new DataSizes(9, 900, IsEstimate: false,
            [.. Enumerable.Range(1, 9).Select(static i => new PrefixTally($"data{i}/", false, new() { Bytes = 100 }))]));

        string[] lines = TopText.Of(top, (80, 24)).Split(Environment.NewLine);

        Assert.InRange(lines.Length, 20, 24);
        Assert.All(lines, static line => Assert.InRange(line.Length + line.Count(static letter => letter == '長'), 0, 80));
        Assert.Contains("requests/s", lines[0], StringComparison.Ordinal);
        foreach (string row in (string[])["user u12-", " 12/k", "user leaker at 10.0.0.9", "data1/*"])
            Assert.Contains(lines, line => line.Contains(row, StringComparison.Ordinal));
        Assert.Contains("data9/*", TopText.Of(top), StringComparison.Ordinal);
    }

    private void Add(string user, string method, string key, int requests, int bytes, int ms)
    {
        LoadSample sample = new(requests, method, user, "10.0.0.7", Encoding.UTF8.GetBytes(key));
        _window.Requests.Add(sample);
        _window.Bytes.Add(sample with { Weight = bytes });
        _window.Ticks.Add(sample with { Weight = ms * TimeSpan.TicksPerMillisecond });
    }

    [Fact]
    public void An_owner_of_calls_and_idempotency_keys_is_shown() => Assert.Matches(@"- +- +7 +- +2(\.0)? KiB  user caller", TopText.Of(SampleResponse()));

    private TopResponse SampleResponse(DataSizes? data = null)
    {
        NodeHoldings held = NodeHoldings.Of(
            Enumerable.Repeat((new Owner("leaker", null), "10.0.0.9"), 50), connectionsMax: 100, [], watchesMax: 100,
            new() { [new Owner("caller", null)] = 7 }, callsMax: 200, new() { [new Owner("caller", null)] = 2048 });
        return TopResponse.Of(
            [(new EngineMember
            {
                Id = 1,
                Address = "10.0.0.1:9081",
                Role = NodeRole.Leader,
                Status = "active",
            }, NodeLoad.Of(_window) with { Data = data, Held = held }, null)]);
    }
}
