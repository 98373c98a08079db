using System.Diagnostics;
using System.Net;
using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Kubernetes.Support;
using DEngine.Server.Tests.Limits;

namespace DEngine.Server.Tests.Kubernetes;

[Collection(nameof(Flood))]
[Trait("Size", "Long")]
public sealed class ExpiryTests(ForgetfulControlPlane plane) : IClassFixture<ForgetfulControlPlane>
{
    private ApiClient Api => plane.Server.Client;

    [FactWith(ApiServer.Program)]
    public async Task An_Event_is_deleted_after_its_TTL_and_its_watchers_are_notified()
    {
        await using ObjectWatch watch = await Api.WatchAsync(Objects.Events, await Api.VersionAsync());
        var clock = Stopwatch.StartNew();
        await Api.CreateAsync(Objects.Events, Objects.For(Objects.Events, "brief"));

        // The API server records Events of its own, which expire too.
        Change[] changes = await watch.UntilAsync(change => change is { Type: "DELETED", Name: "brief" });

        Assert.True(clock.Elapsed.TotalSeconds >= ForgetfulControlPlane.EventSeconds, $"it has lasted {clock.Elapsed}");
        Assert.Equal(["ADDED", "DELETED"], changes.Where(change => change.Name == "brief").Select(change => change.Type));
        Assert.Equal(HttpStatusCode.NotFound, await Api.StatusOfAsync($"{Objects.Events}/brief"));
    }

    [FactWith(ApiServer.Program)]
    public async Task Compaction_by_Kubernetes_removes_old_versions_and_keeps_the_objects()
    {
        long old = (await Api.CreateAsync(Objects.ConfigMaps, Objects.WithData("lasting", "kept"))).Version();

        await Eventually.HoldsAsync(
            async () => await Api.StatusOfAsync($"{Objects.Events}?resourceVersion={old}&resourceVersionMatch=Exact") == HttpStatusCode.Gone,
            () => $"version {old} is still served: {plane.Server.Log}");

        await using ObjectWatch late = await Api.WatchAsync(Objects.Events, old - 1);
        await late.AssertGoneAsync();
        Assert.Equal("kept", (await Api.GetAsync($"{Objects.ConfigMaps}/lasting")).Data());
        Assert.DoesNotContain("compact failed", plane.Server.Log, StringComparison.Ordinal);
    }
}
