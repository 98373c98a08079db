using System.Net.Sockets;
using System.Text;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Http;

public sealed class ClusterApiTests(ServedNode node) : IClassFixture<ServedNode>
{
    [Fact]
    public async Task The_cluster_page_names_members_leader_term_and_progress()
    {
        CallResponse response = await node.Get("/cluster");
        Assert.Equal(200, response.Code);
        Assert.Equal("leader", response.Field("role").GetString());
        Assert.Equal(node.Id, response.Field("leader").GetProperty("id").GetUInt32());
        Assert.Equal($"127.0.0.1:{node.Port}", response.Field("leader").GetProperty("address").GetString());
        Assert.True(response.Field("commit_index").GetInt64() >= response.Field("applied_index").GetInt64());
        Assert.Equal("active", response.Field("members")[0].GetProperty("status").GetString());
        Assert.Equal(0, response.Field("members")[0].GetProperty("lag").GetInt64());
    }

    [Theory]
    [InlineData("/healthz", 200)]
    [InlineData("/readyz", 200)]
    [InlineData("/primary", 200)]
    [InlineData("/replica", 503)]
    [InlineData("/nowhere", 404)]
    [InlineData("/put", 405)]
    [InlineData("/v3/watch", 501)]
    public async Task GET_requests_return_the_expected_status(string path, int status)
    {
        // A probe that coincides with a pause of the machine correctly reports "not ready".
        CallResponse response = await node.Get(path);
        if (status == 200) await RealCluster.UntilAsync(async () => (response = await node.Get(path)).Code != 503);
        Assert.Equal(status, response.Code);
        Assert.StartsWith("{", response.Body, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/get", 405)]
    [InlineData("/join", 400)]
    [InlineData("/promote", 400)]
    [InlineData("/remove", 400)]
    [InlineData("/transfer", 409)]
    [InlineData("/replace", 400)]
    public async Task POST_requests_return_the_expected_status(string path, int status) => Assert.Equal(status, (await node.Post(path, "{}")).Code);

    [Theory]
    [InlineData("{}", 409)]
    [InlineData("""{"give_up":[]}""", 409)]
    [InlineData("""{"give_up":[1,4]}""", 409)]
    [InlineData("""{"give_up":1}""", 400)]
    [InlineData("""{"give_up":[0]}""", 400)]
    [InlineData("""{"give_up":[[1]]}""", 400)]
    public async Task An_accept_loss_request_must_list_the_nodes_whose_logs_are_given_up(string body, int status) =>
        Assert.Equal(status, (await node.Post("/accept-loss", body)).Code);

    [Fact]
    public async Task Replacing_an_unknown_node_or_the_leader_is_a_conflict_with_its_reason()
    {
        await AssertNotReplaced(9, "no node 9 in initial_cluster");
        await AssertNotReplaced(node.Id, $"Node {node.Id} is the leader");
    }

    private async Task AssertNotReplaced(uint id, string reason)
    {
        CallResponse response = await node.Post("/replace", $$"""{"node_id":{{id}}}""");
        Assert.Equal(409, response.Code);
        Assert.Contains(reason, response.Field("message").GetString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_transfer_to_a_non_member_is_a_conflict_with_its_reason()
    {
        CallResponse response = await node.Post("/transfer", """{"node_id":9}""");
        Assert.Equal(409, response.Code);
        Assert.Equal("conflict", response.Field("error").GetString());
        Assert.Contains("Node 9 is not a member", response.Field("message").GetString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_metrics_page_is_in_Prometheus_form()
    {
        CallResponse response = await node.Get("/metrics");
        Assert.Equal(200, response.Code);
        Assert.Contains("# TYPE dengine_commit_index gauge\n", response.Body, StringComparison.Ordinal);
        Assert.Contains($"dengine_is_leader{{node_id=\"{node.Id}\"}} 1\n", response.Body, StringComparison.Ordinal);
        Assert.Contains("# TYPE process_cpu_seconds_total counter\n", response.Body, StringComparison.Ordinal);
        Assert.All(response.Body.Split('\n', StringSplitOptions.RemoveEmptyEntries), line => Assert.Matches(
            """^(# (HELP|TYPE) [a-zA-Z_:][\w:]* .+|[a-zA-Z_:][\w:]*(\{\w+="([^"\\]|\\.)*"(,\w+="([^"\\]|\\.)*")*\})? ([-+0-9.eE]+|\+Inf)|.+ NaN)$""", line));
    }

    [Fact]
    public async Task Pipelined_requests_on_one_connection_get_responses_in_order()
    {
        using TcpClient tcp = new();
        await tcp.ConnectAsync("127.0.0.1", node.Port);
        await tcp.GetStream().WriteAsync(Encoding.ASCII.GetBytes(
            "GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\nGET /cluster HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"));
        using StreamReader reader = new(tcp.GetStream());
        string all = await reader.ReadToEndAsync().WaitAsync(TimeSpan.FromSeconds(60));
        Assert.True(all.IndexOf("alive", StringComparison.Ordinal) < all.IndexOf("\"role\":\"leader\"", StringComparison.Ordinal), all);
    }
}
