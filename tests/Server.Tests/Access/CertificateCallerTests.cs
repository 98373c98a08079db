using System.Net;
using DEngine.Server.Http;
using DEngine.Server.Tests.Tls;

namespace DEngine.Server.Tests.Access;

public sealed class CertificateCallerTests
{
    [Fact]
    public async Task A_request_counts_as_its_certificates_user_also_when_a_follower_relays_it()
    {
        await using TlsCluster cluster = new();
        await cluster.StartAsync(2);
        StoreAuth auth = cluster.Nodes[1].Client.Auth;
        await SecuredNode.SecureAsync(auth);
        foreach (EmbeddedEngine node in cluster.Nodes.Running) await node.Client.GetAsync("caught up");
        string follower = cluster.Nodes.Endpoints[cluster.Nodes[1].IsLeader ? 1 : 0];

        Assert.Equal(HttpStatusCode.OK, await PostAsync("app", "/put", """{"key":"own/1","value":"v"}"""));
        Assert.Equal(HttpStatusCode.Forbidden, await PostAsync("app", "/put", """{"key":"other/1","value":"v"}"""));
        Assert.Equal(HttpStatusCode.Unauthorized, await PostAsync("stranger", "/put", """{"key":"own/1","value":"v"}"""));

        // The members' certificate names are not users, so a success shows that the leader treated this request as root's.
        Assert.Equal(HttpStatusCode.OK, await PostAsync("root", "/upgrade", "{}"));
        Assert.Equal(HttpStatusCode.Forbidden, await PostAsync("app", "/upgrade", "{}", claims: "name=root"));

        async Task<HttpStatusCode> PostAsync(string name, string path, string json, string? claims = null)
        {
            using HttpClient http = TlsPortTests.Https(TlsCluster.InCode(TlsCluster.Issue(cluster.Authority, name), cluster.Authority));
            http.DefaultRequestHeaders.Add(LeaderRelay.Header, "leader");
            if (claims is not null) http.DefaultRequestHeaders.Add(Callers.RelayedHeader, claims);
            using StringContent body = new(json);
            using HttpResponseMessage response = await http.PostAsync(new Uri($"https://{follower}{path}"), body);
            return response.StatusCode;
        }
    }
}
