namespace DEngine.Hosting.Tests.Engine;

public sealed class ConnectionStringTests
{
    [Theory]
    [InlineData("a:1,b:2", "a:1 b:2")]
    [InlineData(" a:1 ; B:2, ", "a:1 b:2")]
    [InlineData("a:1,2,[::1]:3,4", "a:1 a:2 [::1]:3 [::1]:4")]
    [InlineData("http://a:1,HTTP://[::1]:2/", "a:1 [::1]:2")]
    public void Endpoints_are_read_as_people_write_them(string text, string expected)
    {
        Assert.Equal(expected, string.Join(' ', ConnectionString.Parse(text).Endpoints));
        Assert.True(ConnectionString.TryParseEndpoints(text, out IReadOnlyList<NodeAddress>? endpoints, out _));
        Assert.Equal(expected, string.Join(' ', endpoints));
    }

    [Fact]
    public void Every_option_can_be_set()
    {
        DEngineClientOptions read = ConnectionString.Parse(
            "clusterId=shop,a:1,requestTimeout=2000, SILENCETIMEOUT = "
                + "1.5s,defaultConsistency=lease,discoversMembers=False,requestsMax=7,keyBytesMax=8,valueBytesMax=0,"
            + "txnOperationsMax=1000");
        var expected = new DEngineClientOptions
        {
            Endpoints = read.Endpoints,
            ClusterId = "shop",
            RequestTimeout = TimeSpan.FromSeconds(2),
            SilenceTimeout = TimeSpan.FromSeconds(1.5),
            DefaultConsistency = Consistency.Lease,
            DiscoversMembers = false,
            RequestsMax = 7,
            KeyBytesMax = 8,
            ValueBytesMax = 0,
            TxnOperationsMax = 1000,
        };
        Assert.Equal(expected, read);
    }

    [Theory]
    [InlineData("250", 250)]
    [InlineData("250 ms", 250)]
    [InlineData("3s", 3000)]
    [InlineData("00:01:00", 60_000)]
    [InlineData("Infinite", -1)]
    public void A_duration_without_a_unit_is_in_milliseconds(string text, int milliseconds) =>
        Assert.Equal(TimeSpan.FromMilliseconds(milliseconds), ConnectionString.Parse($"a:1,requestTimeout={text}").RequestTimeout);

    [Theory]
    [InlineData("", "found no endpoint")]
    [InlineData("clusterId=shop", "found no endpoint")]
    [InlineData("9081", "found \"9081\"")]
    [InlineData("a:1,70000", "found \"70000\"")]
    [InlineData("localhost", "add the node's port, as in localhost:9081")]
    [InlineData("https://a", "add the node's port, as in a:9081")]
    [InlineData("http://a:1/kv", "found \"http://a:1/kv\"")]
    [InlineData("a\u001b[2J:1", "found \"a\\u001B[2J:1\"")]
    [InlineData("a:1,syncTimeout=5", "unknown option \"syncTimeout\", allowed: ClusterId, RequestTimeout")]
    [InlineData("a:1,requestTimeout=0", "found requestTimeout=\"0\"")]
    [InlineData("a:1,requestTimeout=1.500", "found requestTimeout=\"1.500\"")]
    [InlineData("a:1,requestTimeout=1,5s", "found \"5s\"")]
    [InlineData("a:1,requestTimeout=1,5", "found \"5\"")]
    [InlineData("a:1,defaultConsistency=7", "linearizable, lease or eventual")]
    public void A_mistake_names_its_cause(string text, string expected) =>
        Assert.Contains(expected, Assert.Throws<ArgumentException>(() => ConnectionString.Parse(text)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("a:1,password=top,secret")]
    [InlineData("http://ada:secret@a:1")]
    [InlineData("http://a:1/?password=secret")]
    public void A_misplaced_password_is_rejected_and_not_echoed_in_the_error(string text)
    {
        Assert.DoesNotContain("secret", Assert.Throws<ArgumentException>(() => ConnectionString.Parse(text)).Message, StringComparison.Ordinal);
        Assert.False(ConnectionString.TryParseEndpoints(text, out _, out string? error));
        Assert.DoesNotContain("secret", error, StringComparison.Ordinal);
    }
}
