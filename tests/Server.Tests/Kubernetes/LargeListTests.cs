using System.Diagnostics;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Kubernetes.Support;
using DEngine.Server.Tests.Limits;
using Xunit.Abstractions;

namespace DEngine.Server.Tests.Kubernetes;

[Collection(nameof(Flood))]
[Trait("Size", "Long")]
public sealed class LargeListTests(ControlPlane plane, ITestOutputHelper output) : IClassFixture<ControlPlane>
{
    private const int SecretCount = 500, SecretBytes = 300_000;

    /// <summary>An API server fills its watch cache in pages of 10,000 objects, so it asks for all of these in one response.</summary>
    [FactWith(ApiServer.Program)]
    public async Task A_second_API_server_starts_on_150_MB_of_Secrets_in_512_MiB_while_every_read_at_the_first_succeeds()
    {
        ApiClient first = plane.Server.Client;
        await using AnonymousMemory memory = new(StoreNodes.All.Select(node => plane.Nodes[node]));
        string secret = Convert.ToBase64String(RandomNumberGenerator.GetBytes(SecretBytes));
        await Parallel.ForAsync(
            0, SecretCount, new ParallelOptions { MaxDegreeOfParallelism = 4 },
            async (number, _) => await first.CreateAsync(Objects.Secrets, Objects.WithData($"secret-{number}", secret)));

        // The value is long enough that its response needs a node's response memory, as the list does.
        await first.CreateAsync(Objects.ConfigMaps, Objects.WithData("unrelated", new string('u', 20_000)));
        await using Repeater reader = new(_ => first.GetAsync($"{Objects.ConfigMaps}/unrelated"));
        var clock = Stopwatch.StartNew();

        using ApiServer second = await ApiServer.StartAsync(plane.Credentials, plane.Nodes.Urls);
        await Eventually.HoldsAsync(async () => await second.Client.CacheFillsAsync("resource=\"secrets\"") > 0, () => second.Log);

        string[] failures = await reader.StopAsync();
        long peak = await memory.StopAsync();
        output.WriteLine($"ready after {clock.Elapsed.TotalSeconds:F1} s; a node had at most {peak} MiB; reads: {reader}");
        Assert.Empty(failures);
        Assert.InRange(peak, 1, 511);
        Assert.DoesNotContain("unexpected ListAndWatch error", second.Log, StringComparison.Ordinal);

        // Version 0 is served from the cache.
        JsonNode[] cached = (await second.Client.GetAsync($"{Objects.Secrets}?resourceVersion=0")).Items();
        Assert.Equal(SecretCount, cached.Count(item => item.Data() == secret));
    }
}
