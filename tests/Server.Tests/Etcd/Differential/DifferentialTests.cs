using System.Globalization;
using DEngine.Server.Tests.Etcd.Support;
using Xunit.Abstractions;

namespace DEngine.Server.Tests.Etcd.Differential;

/// <summary>
/// Seeded requests go to a real etcd and to DEngine. Complete responses and errors must agree, except for the <see cref="Differences"/>.
/// </summary>
public sealed class DifferentialTests(ITestOutputHelper output)
{
    /// <summary>DENGINE_ETCD_SEEDS sets the number of seeds. Every fourth goes through a follower of three nodes.</summary>
    public static TheoryData<string, int, int> Seeds()
    {
        TheoryData<string, int, int> seeds = [];
        int count = int.Parse(Environment.GetEnvironmentVariable("DENGINE_ETCD_SEEDS") ?? "4", CultureInfo.InvariantCulture);
        for (int seed = 1; seed <= count; seed++)
        {
            seeds.Add("gRPC", 100 + seed, seed % 4 == 0 ? 3 : 1);
            seeds.Add("JSON", 100_000 + seed, seed % 4 == 0 ? 3 : 1);
        }

        return seeds;
    }

    [TheoryWith("etcd")]
    [InlineData("gRPC", 1)]
    [InlineData("JSON", 2)]
    public Task Random_requests_get_the_same_responses_as_from_etcd(string protocol, int seed) => CompareAsync(protocol, seed, nodes: 1, steps: 800);

    [TheoryWith("etcd")]
    [MemberData(nameof(Seeds))]
    [Trait("Size", "Long")]
    public Task Random_requests_of_many_seeds_get_the_same_responses_as_from_etcd(string protocol, int seed, int nodes) =>
        CompareAsync(protocol, seed, nodes, steps: 2500);

    private async Task CompareAsync(string protocol, int seed, int nodes, int steps)
    {
        using TestedCluster etcd = await TestedCluster.StartEtcdAsync(1), tested = await TestedCluster.StartAsync(nodes);
        using Connection theirs = Connect(etcd.Addresses[0]), ours = Connect(nodes == 1 ? tested.Addresses[0] : await tested.FollowerAddressAsync());
        using Comparison comparison = new(theirs, ours, seed);

        await comparison.RunAsync(steps);

        foreach ((string outcome, int count) in comparison.Outcomes) output.WriteLine($"{count,6} {outcome}");
        IReadOnlyList<string> found = comparison.Disagreements;
        if (found.Count > 0)
            Assert.Fail($"{found.Count} answers differ. The shortest and the last:\n"
                + $"{string.Join('\n', found.OrderBy(text => text.Length).Take(12).Union(found.TakeLast(2)))}");

        // A run in which nearly everything is rejected would agree too.
        string[] needed = ["PutRequest: done", "RangeRequest: done", "TxnRequest: done", "Watch: events"];
        Assert.All(needed, outcome => Assert.InRange(comparison.Outcomes.GetValueOrDefault(outcome), steps / 20, int.MaxValue));

        Connection Connect(string address) => protocol == "gRPC" ? new GrpcConnection(address) : new JsonConnection(address);
    }
}
