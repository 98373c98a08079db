using DEngine.Core.Members;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.World.Network;
using DEngine.Tests.Shared;

namespace DEngine.Simulation.Tests.Scenarios;

/// <summary>A cluster grows from one node to five, under a client that knows only node 1. Only the crash may fail a write.</summary>
[Trait("Size", "Medium")]
public sealed class ClusterGrowthTests
{
    private int _written;

    [Fact]
    public void A_single_node_grows_to_five_and_then_leaves_the_cluster()
    {
        foreach (int seed in Enumerable.Range(1, int.MaxValue).Where(AreAllPromotable).Take(Seeds.AtLeast(40)))
        {
            ScenarioResult result = ScenarioRunner.Run($"seed {seed}", $"""
                seed {seed}, nodes 5, spares 4, addresses yes, forming yes, native-clients 1
                snapshot-entries 20, retained-entries 5, delay 100us..1ms, retry 2ms
                down n2 n3 n4 n5
                {Writes(30)}
                restart n2
                restart n3
                {Writes(50)}
                until n2 members n1 n2 n3 and n3 members n1 n2 n3
                {Writes(5)}
                crash n1 for 1s
                c0 put y 0
                until c0 done within 3s
                wait 1s
                restart n4
                restart n5
                {Writes(50)}
                until all members n1 n2 n3 n4 n5
                order n5 remove n1 for 5s
                {Writes(30)}
                until n5 members n2 n3 n4 n5 and n5 holds x {_written}
                """);
            Assert.True(result.IsAsExpected, result.ToString());
        }
    }

    private string Writes(int count) => string.Concat(Enumerable.Range(0, count).Select(_ => $"c0 put x {++_written}\nwait 5ms\nuntil c0 ok within 2s\n"));

    /// <summary>The seed selects the configuration of the four joining nodes.</summary>
    private static bool AreAllPromotable(int seed)
    {
        var files = new SimulatedAddresses(PlainPlan.Create() with { Seed = (ulong)seed, NodeCount = 5, Spares = 4, HasAddresses = true });
        return Enumerable.Range(1, 4).Select(files.OwnEntryOf)
            .All(own => own is { Attributes: MemberAttributes.Promotable, Address: not SimulatedAddresses.Nowhere });
    }
}
