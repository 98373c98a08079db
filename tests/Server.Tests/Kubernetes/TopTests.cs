using System.Diagnostics;
using System.Text.Json.Nodes;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Kubernetes.Support;
using DEngine.Server.Tests.Limits;
using Xunit.Abstractions;

namespace DEngine.Server.Tests.Kubernetes;

[Collection(nameof(Flood))]
[Trait("Size", "Long")]
public sealed class TopTests(ControlPlane plane, ITestOutputHelper output) : IClassFixture<ControlPlane>
{
    private ApiClient Api => plane.Server.Client;

    /// <summary>Both clients reach the store through the API server, so only their keys distinguish them.</summary>
    [FactWith(ApiServer.Program)]
    public async Task Top_names_a_client_that_lists_and_a_client_that_writes_within_ten_seconds()
    {
        for (int i = 0; i < 20; i++) await Api.CreateAsync(Objects.Secrets, Objects.WithData($"listed-{i}", "aHVzaA=="));
        var clock = Stopwatch.StartNew();
        await using Repeater lister = new(_ => Api.GetAsync(Objects.Secrets));
        await using Repeater writer = new(number => Api.CreateAsync(Objects.ConfigMaps, Objects.WithData($"written-{number}", "v")));

        Session top = null!;
        await Eventually.HoldsAsync(async () =>
        {
            top = await TopAsync("--json");
            JsonArray rows = JsonNode.Parse(top.Out)!["prefixes"]!.AsArray();
            return Has("/registry/secrets", "Range") && Has("/registry/configmaps/default/", "Txn");

            // The API server's own requests of a resource come once in several seconds.
            bool Has(string keys, string method) =>
                rows.Any(row => ((string)(row!["keys"]!["prefix"] ?? row["keys"]!["key"])!).StartsWith(keys, StringComparison.Ordinal)
                && (string?)row["per_second"]!["mostly"] == $"etcdserverpb.KV/{method}" && (double)row["per_second"]!["requests"]! > 2);
        }, () => top.ToString());

        TimeSpan took = clock.Elapsed;
        output.WriteLine($"After {took.TotalSeconds:F1} s:\n{(await TopAsync()).Out}");
        Assert.InRange(took.TotalSeconds, 0, 10);
    }

    private Task<Session> TopAsync(params string[] more) =>
        Session.Run(["top", "--once", "--endpoints", string.Join(',', plane.Nodes.Urls), .. plane.Credentials.ClientArguments, .. more]);
}
