using System.Net;
using System.Text;

namespace DEngine.Server.Tests.Http;

public sealed class RoutesTests(ServedNode node) : IClassFixture<ServedNode>
{
    /// <summary>Covers each path's successful responses and rejections, and an unknown path.</summary>
    [Theory]
    [InlineData("GET", "", null)]
    [InlineData("GET", "?key=missing", null)]
    [InlineData("GET", "?prefix=a", null)]
    [InlineData("POST", "", "{}")]
    [InlineData("POST", "", """{"key":"k","value":"v"}""")]
    [InlineData("POST", "", "no json")]
    public async Task Every_text_or_JSON_response_ends_with_a_newline(string method, string query, string? body)
    {
        Assert.NotEmpty(node.Paths);
        foreach (string path in node.Paths.Append("/nowhere"))
        {
            using HttpRequestMessage request = new(new HttpMethod(method), new Uri(path + query, UriKind.Relative));
            if (body is not null) request.Content = new StringContent(body, Encoding.UTF8, "application/json");
            using HttpResponseMessage response = await node.Client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
            string? type = response.Content.Headers.ContentType?.MediaType;
            if (type is "application/octet-stream" or "text/event-stream" && response.StatusCode == HttpStatusCode.OK) continue;
            string text = await response.Content.ReadAsStringAsync();
            Assert.True(text.EndsWith('\n') && !text.EndsWith("\n\n", StringComparison.Ordinal),
                $"{method} {path}{query}: {(int)response.StatusCode} {type} {text}");
        }
    }

    [Theory]
    [InlineData("/lock", "locks")]
    [InlineData("/v3/kv/put", "etcd")]
    public async Task An_unimplemented_route_returns_501_with_the_reason(string path, string reason)
    {
        foreach (CallResponse response in new[] { await node.Get(path), await node.Post(path, "{}") })
        {
            Assert.Equal(501, response.Code);
            Assert.Contains(reason, response.Body, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task The_Allow_header_lists_HEAD_as_well_as_GET()
    {
        using HttpResponseMessage response = await node.Client.DeleteAsync(new Uri("/get", UriKind.Relative));
        Assert.Equal(["GET", "HEAD"], response.Content.Headers.Allow);
    }

    [Fact]
    public async Task A_body_may_begin_with_a_byte_order_mark()
    {
        Assert.Equal(200, (await node.Post("/put", "\uFEFF{\"key\":\"marked\",\"value\":\"v\"}")).Code);
        Assert.Equal("v", (await node.Get("/get?key=marked")).Field("value").GetString());
        Assert.Equal(200, (await node.Post("/put", Encoding.Unicode.GetBytes("\uFEFF{\"key\":\"marked\",\"value\":\"ä\"}"))).Code);
        Assert.Equal("ä", (await node.Get("/get?key=marked")).Field("value").GetString());
        byte[] loneSurrogate = [.. Encoding.Unicode.GetBytes("\uFEFF{\"key\":\"lone\",\"value\":\""), 0x3D, 0xD8, .. Encoding.Unicode.GetBytes("\"}")];
        Assert.Equal(400, (await node.Post("/put", loneSurrogate)).Code);
        byte[] latin1 = [.. "\uFEFF"u8, .. Encoding.Latin1.GetBytes("{\"key\":\"marked\",\"value\":\"ä\"}")];
        Assert.Contains("not valid UTF-8", (await node.Post("/put", latin1)).Body, StringComparison.Ordinal);
    }
}
