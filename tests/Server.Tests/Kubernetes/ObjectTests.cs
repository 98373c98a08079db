using System.Net;
using System.Text.Json.Nodes;
using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Kubernetes.Support;
using DEngine.Server.Tests.Limits;

namespace DEngine.Server.Tests.Kubernetes;

[Collection(nameof(Flood))]
[Trait("Size", "Long")]
public sealed class ObjectTests(ControlPlane plane) : IClassFixture<ControlPlane>
{
    private ApiClient Api => plane.Server.Client;

    [FactWith(ApiServer.Program)]
    public async Task An_object_is_created_once_updated_only_from_its_last_version_and_deleted()
    {
        const string Path = $"{Objects.ConfigMaps}/plain";
        JsonNode created = await Api.CreateAsync(Objects.ConfigMaps, Objects.WithData("plain", "first"));
        await ApiClient.AssertRejectedAsync(HttpStatusCode.Conflict, Api.CreateAsync(Objects.ConfigMaps, Objects.WithData("plain", "second")));

        JsonNode updated = await Api.UpdateAsync(Objects.ConfigMaps, created.Labelled("new"));
        await ApiClient.AssertRejectedAsync(HttpStatusCode.Conflict, Api.UpdateAsync(Objects.ConfigMaps, created.Labelled("stale")));
        Assert.True(updated.Version() > created.Version());
        Assert.Equal(updated.ToJsonString(), (await Api.GetAsync(Path)).ToJsonString());

        await Api.DeleteAsync(Path);
        await ApiClient.AssertRejectedAsync(HttpStatusCode.NotFound, Api.GetAsync(Path));
    }

    [FactWith(ApiServer.Program)]
    public async Task Exactly_one_of_several_concurrent_updates_from_one_version_succeeds()
    {
        JsonNode item = await Api.CreateAsync(Objects.ConfigMaps, Objects.WithData("contended", ""));
        for (int round = 0; round < 10; round++)
        {
            Task<JsonNode>[] updates = [.. Enumerable.Range(0, 5).Select(rival => Api.UpdateAsync(Objects.ConfigMaps, item.Labelled($"{round}-{rival}")))];
            await Task.WhenAny(Task.WhenAll(updates));

            item = await Assert.Single(updates, update => update.IsCompletedSuccessfully);
            foreach (Task lost in updates.Where(update => update.IsFaulted)) await ApiClient.AssertRejectedAsync(HttpStatusCode.Conflict, lost);
        }
    }

    [FactWith(ApiServer.Program)]
    public async Task A_ConfigMap_of_one_mebibyte_is_stored_and_updated()
    {
        string data = new('m', 1 << 20);
        JsonNode created = await Api.CreateAsync(Objects.ConfigMaps, Objects.WithData("largest", data));
        await Api.UpdateAsync(Objects.ConfigMaps, created.Labelled("updated"));

        Assert.Equal(data, (await Api.GetAsync($"{Objects.ConfigMaps}/largest")).Data());
        await Api.DeleteAsync($"{Objects.ConfigMaps}/largest");
    }

    [TheoryWith(ApiServer.Program)]
    [InlineData(Objects.ConfigMaps)]
    [InlineData(Objects.Events)]
    public async Task The_pages_of_a_list_show_one_state_while_objects_come_and_go(string collection)
    {
        await Parallel.ForAsync(100, 200, async (number, _) => await Api.CreateAsync(collection, Objects.For(collection, $"paged-{number}")));
        string[] expected = [.. (await Api.GetAsync(collection)).Items().Select(Objects.Name)];

        List<string> listed = [];
        HashSet<long> versions = [];
        for (string? next = ""; next is not null;)
        {
            JsonNode page = await Api.GetAsync($"{collection}?limit=15&{next}");
            listed.AddRange(page.Items().Select(Objects.Name));
            versions.Add(page.Version());
            Assert.Equal(expected.Length - listed.Count, (int?)page["metadata"]!["remainingItemCount"] ?? 0);
            next = page.Continuation();

            // Both objects are on later pages.
            await Api.DeleteAsync($"{collection}/paged-{199 - (listed.Count / 10)}");
            await Api.CreateAsync(collection, Objects.For(collection, $"paged-late-{listed.Count}"));
        }

        Assert.Equal(expected, listed);
        Assert.Single(versions);
    }

    /// <summary>Kubernetes expects history to last until it compacts for itself, which is after five minutes at the earliest.</summary>
    [FactWith(ApiServer.Program)]
    public async Task A_list_continues_after_100_MB_of_writes()
    {
        foreach (string name in new[] { "slow-1", "slow-2" }) await Api.CreateAsync(Objects.Events, Objects.For(Objects.Events, name));
        string[] expected = [.. (await Api.GetAsync(Objects.Events)).Items().Select(Objects.Name)];
        JsonNode first = await Api.GetAsync($"{Objects.Events}?limit=1");

        await Api.DeleteAsync($"{Objects.Events}/slow-2");
        await Api.CreateAsync(Objects.ConfigMaps, Objects.WithData("busy", ""));
        for (int write = 0; write < 200; write++) await Api.UpdateAsync(Objects.ConfigMaps, Objects.WithData("busy", $"{write}".PadRight(500_000, 'b')));
        await Api.DeleteAsync($"{Objects.ConfigMaps}/busy");

        JsonNode rest = await Api.GetAsync($"{Objects.Events}?{first.Continuation()}");
        Assert.Equal(expected, first.Items().Concat(rest.Items()).Select(Objects.Name));
    }

    [FactWith(ApiServer.Program, ControllerManager.Program)]
    public async Task A_Deployment_gets_its_Pods_is_scaled_and_leaves_nothing_behind()
    {
        const string Apps = "/apis/apps/v1/namespaces/default", Pods = $"{Objects.Namespace}/pods";
        using Tool controllers = ControllerManager.Start(plane.Credentials, plane.Server, "deployment", "replicaset");

        await Api.CreateAsync($"{Apps}/deployments", Deployment(replicas: 20));
        await UntilCountAsync(Pods, 20);
        await Api.UpdateAsync($"{Apps}/deployments", Deployment(replicas: 3));
        await UntilCountAsync(Pods, 3);

        await Api.DeleteAsync($"{Apps}/deployments/shop");
        await UntilCountAsync($"{Apps}/replicasets", 0);
        await UntilCountAsync(Pods, 0);

        Task UntilCountAsync(string collection, int count) => Eventually.HoldsAsync(
            async () => (await Api.GetAsync(collection)).Items().Length == count, () => $"{collection} does not come to {count} items: {controllers}");

        // There is no kubelet, so the image is never fetched.
        static JsonNode Deployment(int replicas) => JsonNode.Parse($$"""
            {
              "metadata": { "name": "shop" },
              "spec": {
                "replicas": {{replicas}},
                "selector": { "matchLabels": { "app": "shop" } },
                "template": { "metadata": { "labels": { "app": "shop" } }, "spec": { "containers": [{ "name": "shop", "image": "unused" }] } }
              }
            }
            """)!;
    }
}
