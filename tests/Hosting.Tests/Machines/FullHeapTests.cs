using System.Collections.Immutable;
using DEngine.Core.StateMachine;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Machines;

/// <summary>A state machine grows until the heap of one follower is nearly full.</summary>
public sealed class FullHeapTests
{
    [Fact]
    public Task Growth_is_rejected_with_the_cause_until_the_state_has_shrunk() => FillAndShrinkAsync(heapMiB: 64, new Change(Add: 20, Length: 2000));

    [Theory]
    [Trait("Size", "Long")]
    [InlineData(64, 2000, 1)]
    [InlineData(64, 1, 200_000)]
    [InlineData(512, 200, 2000)]
    [InlineData(512, 5000, 20)]
    public Task Growth_is_rejected_in_time_for_any_heap_size_and_item_size(int heapMiB, int items, int length) =>
        FillAndShrinkAsync(heapMiB, new Change(items, length));

    [Fact]
    [Trait("Size", "Long")]
    public async Task A_small_state_machine_is_not_limited_because_of_memory_that_the_application_uses()
    {
        await using var cluster = new EngineCluster(2) { StateMachines = { [Hoard.Name] = () => new Hoard() } };
        EmbeddedEngine leader = await cluster.StartNodeAsync(1);
        await using var follower = new NodeProcess(cluster, heapMiB: 256, takenMiB: 220);
        await LeadAsync(leader);
        for (int round = 0; round < 300; round++)
        {
            await leader.StateMachine<Hoard>().ProposeAsync(new Change(Add: 100, Length: 2000));
            await leader.StateMachine<Hoard>().ProposeAsync(new Change(Add: -100));
        }

        await UntilComparedAsync(leader);
    }

    private static async Task FillAndShrinkAsync(int heapMiB, Change growth)
    {
        // With two voters, both must store each command, so the follower is never far behind.
        await using var cluster = new EngineCluster(2) { StateMachines = { [Hoard.Name] = () => new Hoard() } };
        EmbeddedEngine leader = await cluster.StartNodeAsync(1);
        IReplicated<Hoard> hoard = leader.StateMachine<Hoard>();
        growth = growth with { Padding = new string('x', growth.Add * growth.Length) };
        await using (new NodeProcess(cluster, heapMiB))
        {
            await LeadAsync(leader);
            var full = await Assert.ThrowsAsync<StorageFullException>(async () =>
            {
                for (long bytes = 0; bytes < (long)heapMiB << 20; bytes += growth.Add * (60 + (2 * growth.Length))) await hoard.ProposeAsync(growth);
            });
            Assert.All(["\"hoard\"", "node 2", $"{heapMiB} MiB", "Shrinks"], part => Assert.Contains(part, full.Message, StringComparison.Ordinal));
            await UntilRejectsGrowthAsync(leader, 1);
            Assert.InRange(hoard.Local.State.Count * (60L + (2 * growth.Length)), (heapMiB << 20) / 3, heapMiB << 20);
            await UntilComparedAsync(leader);
        }

        await using (new NodeProcess(cluster, heapMiB))
        {
            await LeadAsync(leader);
            await hoard.ProposeAsync(new Change(Add: -hoard.Local.State.Count / 2));
            await EngineCluster.UntilAsync(async () => await Record.ExceptionAsync(async () => await hoard.ProposeAsync(growth)) is null);
            await UntilRejectsGrowthAsync(leader, 0);
            await UntilComparedAsync(leader);
        }
    }

    private static Task UntilRejectsGrowthAsync(EmbeddedEngine engine, long shown) =>
        EngineCluster.UntilAsync(async () => (await engine.GetStatusAsync()).GrowthNumbers.Contains(("refuses_growth", shown)));

    private static async Task LeadAsync(EmbeddedEngine engine)
    {
        await EngineCluster.UntilAsync(async () => await Record.ExceptionAsync(() => engine.TransferLeadershipAsync(1)) is null && engine.IsLeader);
        await engine.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
    }

    /// <summary>Waits until the two voters have compared their states. They agree only if the follower applied every command without halting.</summary>
    private static async Task UntilComparedAsync(EmbeddedEngine leader)
    {
        long index = leader.Metrics.AppliedIndex;
        await leader.StateMachine<Hoard>().ProposeAsync(new Change(Add: 0));
        await EngineCluster.UntilAsync(async () =>
        {
            StateMachineStatus status = (await leader.GetStateMachinesAsync()).Single();
            Assert.All(status.Members, member => Assert.Null(member.Problem));
            return status.ComparedIndex > index;
        });
    }
}

/// <param name="Add">The number of strings to add, or to remove if negative.</param>
/// <param name="Length">The length of each string.</param>
/// <param name="Padding">Makes the command as long as what it adds.</param>
internal sealed record Change(int Add, int Length = 0, string Padding = "");

internal sealed class Hoard() : JsonStateMachine<ImmutableList<string>, Change, int>([], version: 1)
{
    public const string Name = "hoard";

    protected override (ImmutableList<string>, int) Apply(ImmutableList<string> texts, Change change, ApplyContext context) =>
        (change.Add < 0 ? texts.RemoveRange(0, -change.Add) : texts.AddRange(Enumerable.Range(0, change.Add).Select(_ => new string('x', change.Length))), 0);

    protected override bool Shrinks(Change change) => change.Add <= 0;
}
