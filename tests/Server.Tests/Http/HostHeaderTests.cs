using System.Net;
using DEngine.Configuration;
using DEngine.Server.Tests.Tls;

namespace DEngine.Server.Tests.Http;

public sealed class HostHeaderTests
{
    [Fact]
    public async Task A_node_on_loopback_serves_only_health_checks_under_a_name_that_is_not_its_own()
    {
        int monitoring = FreePorts.Take(1)[0];
        await using TlsCluster cluster = new()
        {
            ServesEtcdApi = true,
            ConfigureNode = options =>
            {
                options.Tls = new TlsOptions();
                (options.Cluster.AdvertiseAddress, options.Cluster.AllowedHosts) = ("node1.test:9081", "proxy.test, *.internal.test");
                (options.Monitoring.PrometheusEnabled, options.Monitoring.PrometheusPort) = (true, monitoring);
            },
        };
        await cluster.StartOnFilesAsync(1);
        string node = cluster.Nodes.Endpoints[0];
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });

        foreach (string url in (string[])[$"{node}/scan", $"{node}/snapshot", $"{node}/ui/state", $"{node}/version", $"127.0.0.1:{monitoring}/ui/state"])
        {
            foreach (string own in (string[])["localhost:1", "127.0.0.1", "[::1]:1", "0.0.0.0:1", "NODE1.test", "proxy.test:80", "a.internal.test"])
                Assert.Equal(HttpStatusCode.OK, await GetAsync(url, own));
            foreach (string other in (string[])["page.test:9081", "localhost.page.test", "127.0.0.1.page.test", "notproxy.test"])
                Assert.Equal(HttpStatusCode.MisdirectedRequest, await GetAsync(url, other));
        }

        Assert.Equal(HttpStatusCode.OK, await GetAsync($"{node}/readyz", "page.test"));

        async Task<HttpStatusCode> GetAsync(string url, string host)
        {
            using HttpRequestMessage request = new(HttpMethod.Get, $"http://{url}") { Headers = { Host = host } };
            using HttpResponseMessage response = await http.SendAsync(request);
            return response.StatusCode;
        }
    }
}
