using DEngine.Server.Tests.Etcd.AsEtcd;
using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Kubernetes.Support;
using DEngine.Server.Tests.Limits;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Kubernetes;

[Collection(nameof(Flood))]
[Trait("Size", "Long")]
public sealed class AsEtcdTests
{
    [FactWith(ApiServer.Program)]
    public async Task An_API_server_works_on_the_socket_of_a_member_that_was_started_as_its_own_tests_start_etcd()
    {
        using EtcdLink etcd = new();
        using Credentials credentials = new();
        using RealNode node = etcd.StartAsKubernetesDoes();
        using ApiServer server = await ApiServer.StartAsync(
            credentials, [$"unix://{etcd.Data}/etcd.sock"], "--etcd-cafile=", "--etcd-certfile=", "--etcd-keyfile=");
        await using ObjectWatch watch = await server.Client.WatchAsync(Objects.ConfigMaps, await server.Client.VersionAsync());

        await server.Client.CreateAsync(Objects.ConfigMaps, Objects.WithData("greeting", "hello"));

        Assert.Equal("ADDED", (await watch.UntilAsync(change => change.Name == "greeting"))[^1].Type);
        Assert.Equal("hello", (await server.Client.GetAsync($"{Objects.ConfigMaps}/greeting")).Data());
    }
}
