using System.Text.Json;
using DEngine.Server.Tests.Http;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Store;

[Collection(nameof(StoreNode))]
public sealed class StoreApiTests(ServedNode node)
{
    [Fact]
    public async Task A_scan_continues_after_a_key_in_both_directions_and_a_delete_accepts_a_prefix()
    {
        foreach (string key in new[] { "r/a", "r/b", "r/c", "r0" }) await node.Put(key, "v");
        (string Query, string Keys)[] cases =
        [
            ("prefix=r/&descending=true&after=r/c", "r/b r/a"), ("prefix=r/&descending=true&after=z", "r/c r/b r/a"), ("prefix=r/&descending=true&after=a", ""),
            ("start=r/&end=r0&after=r/a", "r/b r/c"), ("start=r/&end=r0&after=a", "r/a r/b r/c"),
        ];
        foreach ((string query, string keys) in cases) Assert.Equal((query, keys), (query, (await node.Get($"/scan?{query}")).Keys()));
        Assert.False((await node.Get("/scan?prefix=r/&keys_only=true")).Field("entries")[0].TryGetProperty("value", out _));

        CallResponse deleted = await node.Send("/delete", "{'prefix':'r/'}");
        Assert.Equal((true, 3), (deleted.Field("succeeded").GetBoolean(), deleted.Field("deleted").GetInt32()));
        Assert.False((await node.Send("/delete", "{'prefix':'r/'}")).Field("succeeded").GetBoolean());
        Assert.Equal(200, (await node.Get("/get?key=r0")).Code);
    }

    [Fact]
    public async Task A_transaction_returns_a_response_for_each_operation_of_the_branch_that_it_took()
    {
        long put = await node.Put("t/a", "1");
        const string body = """
            {'compare':[{'key':'t/a','target':'value','op':'=','value':'1'},{'prefix':'t/none/','target':'version','op':'<','value':1}],
             'success':[{'get':{'prefix':'t/'}},{'put':{'key':'t/b','value':'2'}},
                        {'txn':{'compare':[{'key':'t/a','target':'lease','op':'!=','value':'0'}],'failure':[{'delete':{'key':'t/a'}}]}}],
             'failure':[{'get':{'key':'t/a'}}]}
            """;

        CallResponse done = await node.Send("/txn", body);
        CallResponse again = await node.Send("/txn", body);

        long revision = done.Field("revision").GetInt64();
        Assert.Equal(
            $$$"""{'succeeded':true,'revision':{{{revision}}},"""
            + $$$"""'responses':[{'get':{'entries':[{'key':'t/a','value':'1','revision':{{{put}}},'create_revision':{{{put}}},'version':1}]}},"""
                + $$$"""{'put':{}},{'txn':{'succeeded':false,'revision':{{{revision}}},'responses':[{'delete':{'deleted':1}}]}}]}""",
            done.Text());
        Assert.Matches("""^{'succeeded':false,'revision':\d+,'responses':\[{'get':{'entries':\[]}}]}$""", again.Text());
        Assert.Equal("t/b", (await node.Get("/scan?prefix=t/")).Keys());
    }

    [Fact]
    public async Task Keys_and_values_of_a_transaction_may_be_bytes()
    {
        await node.Send("/txn", "{'success':[{'put':{'key':'/wE=','key_encoding':'base64','value':'/g=='}}],'encoding':'base64'}");

        CallResponse replaced = await node.Send("/txn", """
            {'key_encoding':'base64','compare':[{'key':'/wE=','target':'value','op':'=','value':'/g==','encoding':'base64'}],
             'success':[{'put':{'key':'/wE=','value':'text','previous':true}}]}
            """);

        Assert.Contains("{'put':{'previous':{'key':'/wE=','key_encoding':'base64','value':'/g==','encoding':'base64',",
            replaced.Text(), StringComparison.Ordinal);
        Assert.Equal("text", (await node.Get("/get?key=%FF%01")).Field("value").GetString());
    }

    [Fact]
    public async Task Large_values_are_returned_even_when_the_memory_for_requests_is_used_up()
    {
        await node.Put("long", new string('v', 20_000));
        long held = 0;
        await RealCluster.UntilAsync(() => Task.FromResult(node.Memory.TryHold(ref held, 1L << 40)));

        CallResponse wrote = await node.Send("/txn", "{'success':[{'put':{'key':'beside','value':'v'}},{'get':{'key':'long'}}]}");
        CallResponse read = await node.Send("/txn", "{'success':[{'get':{'key':'long'}}]}");
        node.Memory.Release(ref held);

        Assert.Equal(20_000, wrote.Field("responses")[1].GetProperty("get").GetProperty("entries")[0].GetProperty("value").GetString()!.Length);
        Assert.Equal(wrote.Field("responses")[1].GetRawText(), read.Field("responses")[0].GetRawText());
    }

    [Fact]
    public async Task Large_values_are_returned_intact_and_scans_split_them_into_pages()
    {
        string value = string.Concat(Enumerable.Repeat("grüß ☺\n", 90_000));
        for (int i = 0; i < 6; i++) await node.Post("/put", JsonSerializer.Serialize(new { key = $"paged/{i}", value }));

        CallResponse got = await node.Get("/get?key=paged/0");
        CallResponse first = await node.Get("/scan?prefix=paged/"), second = await node.Get("/scan?prefix=paged/&after=paged/3");
        CallResponse sorted = await node.Get("/scan?prefix=paged/&order=revision&descending=true&limit=2");
        CallResponse replaced =
            await node.Send("/txn", "{'success':[{'put':{'key':'paged/0','value':'v','previous':true}},{'delete':{'prefix':'paged/5','previous':true}}]}");

        Assert.Equal(value, got.Field("value").GetString());
        Assert.Equal(
            [("paged/0 paged/1 paged/2 paged/3", true), ("paged/4 paged/5", false), ("paged/5 paged/4", true)],
            ((CallResponse[])[first, second, sorted]).Select(static page => (page.Keys(), page.Field("more").GetBoolean())));
        Assert.Equal(got.Body.TrimEnd(), replaced.Field("responses")[0].GetProperty("put").GetProperty("previous").GetRawText());
        Assert.Equal(got.Body, (await node.Get($"/get?key=paged/0&revision={first.Field("revision")}")).Body);
        Assert.Equal(value, replaced.Field("responses")[1].GetProperty("delete").GetProperty("previous")[0].GetProperty("value").GetString());
    }

    [Fact]
    public async Task The_id_of_a_lease_is_a_string_in_responses_and_may_be_a_number_in_requests()
    {
        CallResponse granted = await node.Send("/lease/grant", "{'ttl_secs':600}");
        string id = granted.Field("id").GetString()!;
        Assert.Equal($"{{'id':'{id}','ttl_secs':600}}", granted.Text());
        await node.Send("/put", $"{{'key':'held/1','value':'v','lease':'{id}'}}");
        await node.Send("/txn", $"{{'success':[{{'put':{{'key':'held/2','value':'v','lease':{id}}}}}]}}");

        Assert.Equal(id, (await node.Get("/get?key=held/1")).Field("lease").GetString());
        CallResponse shown = await node.Get($"/lease?id={id}&keys=true");
        Assert.EndsWith("'granted_ttl_secs':600,'key_count':2,'keys':[{'key':'held/1'},{'key':'held/2'}]}", shown.Text(), StringComparison.Ordinal);
        Assert.Equal(granted.Body, (await node.Send("/lease/keepalive", $"{{'id':{id}}}")).Body);

        Assert.Equal($"{{'id':'{id}','ttl_secs':0}}", (await node.Send("/lease/revoke", $"{{'id':'{id}'}}")).Text());
    }

    [Theory]
    [InlineData("0.1", 0.1)]
    [InlineData("1.5", 1.5)]
    public async Task A_time_to_live_within_the_limits_is_kept_as_it_is(string text, double seconds) =>
        Assert.Equal(seconds, (await node.Send("/lease/grant", $"{{'ttl_secs':{text}}}")).Field("ttl_secs").GetDouble());

    [Theory]
    [InlineData("0")]
    [InlineData("-1")]
    [InlineData("1e400")]
    [InlineData("9223372036854775808")]
    [InlineData("9000000001")]
    [InlineData("'5'")]
    public async Task An_invalid_time_to_live_is_rejected_with_the_limits(string text)
    {
        string put = $"{{'key':'never','value':'v','ttl_secs':{text}}}";
        await AssertRejected("/put", put, "ttl_secs must be a number of seconds from 0.1 to 9000000000");
        await AssertRejected("/txn", $"{{'success':[{{'put':{put}}}]}}", "success[0].put.ttl_secs must be");
        await AssertRejected("/lease/grant", $"{{'ttl_secs':{text}}}", "ttl_secs must be");
    }

    [Theory]
    [InlineData("/put", "{'key':'never','value':'v','lease':1e3}", "lease must be a lease ID")]
    [InlineData("/put", "{'key':'never','value':'v','lease':'1','ttl_secs':5}", "only one of these")]
    [InlineData("/delete", "{}", "key is missing")]
    [InlineData("/delete", "{'key':'a','prefix':'a'}", "not both")]
    [InlineData("/delete", "{'prefix':''}", "would delete every key")]
    [InlineData("/delete", "{'prefix':'','limit':10}", "would delete every key")]
    [InlineData("/txn", "{'success':[{'delete':{'prefix':''}}]}", "would delete every key")]
    [InlineData("/compact", "{'revision':0}", "revision must be")]
    [InlineData("/lease/revoke", "{'id':'9223372036854775808'}", "id must be a lease ID")]
    [InlineData("/txn", "", "empty")]
    [InlineData("/txn", "[]", "the body is not a JSON object")]
    [InlineData("/txn", "{'success':[}", "line 1, byte 13")]
    [InlineData("/txn", "{'then':[]}", "\"then\" is not a field of the body")]
    [InlineData("/txn", "{'\\ud800':[]}", "not well-formed")]
    [InlineData("/txn", "{'success':[],'success':[]}", "success is given twice")]
    [InlineData("/txn", "{'success':{}}", "success must be a list")]
    [InlineData("/txn", "{'success':[{}]}", "success[0] must have exactly one of")]
    [InlineData("/txn", "{'failure':[{'txn':{'success':[{'put':{'key':'never'}}]}}]}", "failure[0].txn.success[0].put.value is missing")]
    [InlineData("/txn", "{'success':[{'delete':{}}]}", "success[0].delete.key is missing")]
    [InlineData("/txn", "{'success':[{'get':{'key':'a','prefix':'a'}}]}", "only one of")]
    [InlineData("/txn", "{'success':[{'put':{'key':'never','value':'1'}},{'put':{'key':'never','value':'2'}}]}", "puts the same key twice")]
    [InlineData("/txn", "{'compare':[{'key':'a','target':'version','op':'==','value':1}]}", "compare[0].op must be =, !=, < or >")]
    [InlineData("/txn", "{'compare':[{'key':'a','target':'version','op':'=','value':1.5}]}", "compare[0].value must be a whole number")]
    [InlineData("/txn", "{'compare':[{'key':'a','target':'value','op':'='}]}", "compare[0].value is missing")]
    public Task An_invalid_body_is_rejected_with_the_field(string path, string body, string reason) => AssertRejected(path, body, reason);

    [Theory]
    [InlineData("/get?key=k&revision=-1", "revision must be")]
    [InlineData("/scan?prefix=a&start=a", "only one of")]
    [InlineData("/scan?order=value&after=a", "ordered by key")]
    [InlineData("/scan?descending=yes", "true or false")]
    [InlineData("/watch", "key is missing")]
    [InlineData("/watch?key=k&from_revision=now", "from_revision must be")]
    [InlineData("/lease?id=abc", "must be a lease ID")]
    public async Task An_invalid_query_is_rejected_with_the_parameter(string query, string reason) => AssertRejected(await node.Get(query), reason);

    [Fact]
    public async Task A_transaction_beyond_its_limits_is_rejected_with_the_limit_however_far_beyond()
    {
        static string Nested(int depth) => string.Concat(Enumerable.Repeat("{'success':[{'txn':", depth - 1))
            + "{'success':[{'put':{'key':'deep','value':'v'}}]}" + string.Concat(Enumerable.Repeat("}]}", depth - 1));
        static string Gets(int count) => JsonSerializer.Serialize(new { success = Enumerable.Repeat(new { get = new { key = "k" } }, count) });

        foreach (int depth in new[] { 17, 50_000 }) await AssertRejected("/txn", Nested(depth), "nested at most 16 levels deep");
        foreach (int count in new[] { 129, 50_000 }) await AssertRejected("/txn", Gets(count), "128");
    }

    private static void AssertRejected(CallResponse response, string reason)
    {
        Assert.Equal((400, "invalid_request"), response.Error());
        Assert.Contains(reason, response.Field("message").GetString(), StringComparison.Ordinal);
    }

    private async Task AssertRejected(string path, string body, string reason)
    {
        AssertRejected(await node.Send(path, body), reason);
        Assert.Equal(404, (await node.Get("/get?key=never")).Code);
    }
}
