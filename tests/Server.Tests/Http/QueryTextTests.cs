using DEngine.Server.Http;

namespace DEngine.Server.Tests.Http;

public sealed class QueryTextTests
{
    [Theory]
    [InlineData("?key=a+b", "61 20 62")]
    [InlineData("?key=%FF%00", "FF 00")]
    [InlineData("?key=é", "C3 A9")]
    [InlineData("?key=😀", "F0 9F 98 80")]
    [InlineData("?key", "")]
    [InlineData("?key==", "3D")]
    [InlineData("?&key=a&", "61")]
    public void A_query_value_is_decoded_to_bytes(string query, string expected) =>
        Assert.Equal(expected, string.Join(' ', new QueryText(query, "key").Require("key").Select(b => $"{b:X2}")));

    [Theory]
    [InlineData("?key=%")]
    [InlineData("?key=%2")]
    [InlineData("?key=%zz")]
    [InlineData("?key=%+1")]
    [InlineData("?other=1")]
    [InlineData("?key=1&key=1")]
    public void A_bad_escape_or_an_unknown_or_duplicate_parameter_is_rejected(string query) => Assert.Throws<ApiException>(() => new QueryText(query, "key"));

    [Fact]
    public void An_absent_query_has_no_parameters() => Assert.Null(new QueryText(null, "key").Find("key"));
}
