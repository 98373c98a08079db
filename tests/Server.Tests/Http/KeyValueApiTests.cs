using System.Text.Json;
using DEngine.Server.Tests.Limits;

namespace DEngine.Server.Tests.Http;

/// <summary>These tests run alone, because one of them counts the bytes that the entire process allocates.</summary>
[Collection(nameof(Flood))]
public sealed class KeyValueApiTests(ServedNode node) : IClassFixture<ServedNode>
{
    [Fact]
    public async Task A_put_returns_its_revision_and_a_get_returns_the_value()
    {
        CallResponse put = await node.Post("/put", """{"key": "test-key", "value": "grüß ☺"}""");
        Assert.Equal(200, put.Code);
        long revision = put.Field("revision").GetInt64();
        Assert.Equal($$"""{"key":"test-key","value":"grüß ☺","revision":{{revision}},"create_revision":{{revision}},"version":1}""" + "\n",
            (await node.Get("/get?key=test-key")).Body);
    }

    [Fact]
    public async Task Bytes_travel_as_base64_both_ways()
    {
        await node.Post("/put", """{"key":"b","value":"/wA=","encoding":"base64"}""");
        CallResponse read = await node.Get("/get?key=b");
        Assert.Equal("/wA=", read.Field("value").GetString());
        Assert.Equal("base64", read.Field("encoding").GetString());
        Assert.True((await node.Post("/cas", """{"key":"b","expected":"/wA=","value":"YQ==","encoding":"base64"}""")).Field("succeeded").GetBoolean());
        Assert.Equal("a", (await node.Get("/get?key=b")).Field("value").GetString());
        Assert.Equal("YQ==", (await node.Get("/get?key=b&encoding=base64")).Field("value").GetString());
    }

    [Fact]
    public async Task A_key_in_a_query_is_decoded_to_its_bytes()
    {
        await node.Post("/put", """{"key":"a b&c=d%","value":"v"}""");
        Assert.Equal(200, (await node.Get("/get?key=a+b%26c%3Dd%25")).Code);
    }

    [Theory]
    [InlineData("", "empty")]
    [InlineData("[]", "not a JSON object")]
    [InlineData("""{"key":"k" "value":"v"}""", "line 1, byte 12")]
    [InlineData("{\"key\":\"k\",\n\"value\":v}", "line 2, byte 9")]
    [InlineData("""{"key":"k","value":"v"}x""", "line 1")]
    [InlineData("""{"key":"k","vale":"v"}""", "\"vale\" is not a field of this request; expected {\"key\", \"value\", \"encoding\", \"ttl_secs\", \"lease\"}")]
    [InlineData("""{"key":"k"}""", "value is missing")]
    [InlineData("""{"value":"v"}""", "key is missing")]
    [InlineData("""{"key":"","value":"v"}""", "key is empty")]
    [InlineData("""{"key":"k","key":"k","value":"v"}""", "key is given twice")]
    [InlineData("""{"key":1,"value":"v"}""", "key must be a string")]
    [InlineData("""{"key":"k","value":{"a":1}}""", "value must be a string")]
    [InlineData("""{"key":"\ud800","value":"v"}""", "not well-formed")]
    [InlineData("""{"key":"k","value":"*","encoding":"base64"}""", "not base64")]
    [InlineData("""{"key":"k","value":"v","encoding":"hex"}""", "encoding must be")]
    public async Task An_invalid_body_is_rejected_with_the_cause(string body, string expected)
    {
        CallResponse response = await node.Post("/put", body);
        Assert.Equal(400, response.Code);
        Assert.Equal("invalid_request", response.Field("error").GetString());
        Assert.Contains(expected, response.Field("message").GetString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_body_that_is_not_valid_UTF8_is_rejected()
    {
        CallResponse response = await node.Post("/put", [.. "{\"key\":\""u8, 0xFF, .. "\",\"value\":\"v\"}"u8]);
        Assert.Equal(400, response.Code);
    }

    [Theory]
    [InlineData("/get", "key is missing")]
    [InlineData("/get?key=", "key is empty")]
    [InlineData("/get?key=k&key=k", "given twice")]
    [InlineData("/get?kex=k", "\"kex\" is not a parameter")]
    [InlineData("/get?key=k&consistency=strong", "linearizable, lease or eventual")]
    [InlineData("/scan?limit=0", "1 to 10000")]
    [InlineData("/scan?limit=ten", "1 to 10000")]
    public async Task An_invalid_query_is_rejected_with_the_cause(string query, string expected)
    {
        CallResponse response = await node.Get(query);
        Assert.Equal(400, response.Code);
        Assert.Contains(expected, response.Field("message").GetString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_limits_count_the_bytes_of_a_value_and_not_its_escapes()
    {
        string key = new('k', 4_096);
        string value = new('\n', 1536 << 10);
        Assert.Equal(200, (await node.Post("/put", Body(key, value))).Code);
        Assert.Equal(413, (await node.Post("/put", Body("k", value + "\n"))).Code);
        Assert.Equal(200, (await node.Post("/cas", JsonSerializer.Serialize(new { key, expected = value, value }))).Code);
    }

    [Fact]
    public async Task A_huge_body_is_rejected_unread_and_later_requests_succeed()
    {
        byte[] huge = new byte[100 << 20];
        long before = GC.GetTotalAllocatedBytes();
        try
        {
            Assert.Equal(413, (await node.Post("/put", huge)).Code);
        }
        catch (HttpRequestException)
        {
            // The connection may be closed before a client that is still sending has read the response.
        }
        Assert.InRange(GC.GetTotalAllocatedBytes() - before, 0, 50 << 20);
        Assert.Equal(200, (await node.Post("/put", Body("after", "v"))).Code);
    }

    private static string Body(string key, string value) => JsonSerializer.Serialize(new { key, value });
}
