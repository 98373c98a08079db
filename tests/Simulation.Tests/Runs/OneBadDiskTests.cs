using DEngine.Simulation.Tests.Invariants;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Runs;

/// <summary>A problem with one node's disk must not harm the other nodes.</summary>
public sealed class OneBadDiskTests
{
    private const string Paged = "clients 1, pages 512, page-cache 0, addresses yes";

    private static readonly string Puts = string.Concat(Enumerable.Range(1, 12).Select(n => $"c0 put k{n % 6} {n} length 300 via n1; until c0 ok; "));

    [Fact]
    public void A_node_that_needs_the_full_state_gets_it_although_the_leader_cannot_read_its_pages()
    {
        // The restarts drop the entries that were kept for n3.
        var stage = new Stage(
            $"wait 100ms; crash n3 for 5s; {Puts} wait 50ms; snapshot n1; snapshot n2; wait 200ms; crash n1 for 10ms; crash n2 for 10ms; wait 20ms; elect n1; "
                + "wait 200ms",
            $"{Paged}, retained-entries 0, segment 4096");
        long written = stage.Node(1).AppliedIndex;
        stage[1].Faults.FailReads(0, ".page", down: Ms(100));
        bool hasArrived = stage.World.RunUntil(stage.World.Queue.Now + Ms(60_000), () => stage[3].Node?.AppliedIndex >= written);

        long failedReads = stage[1].Faults.FailedReads;
        Assert.True(hasArrived && failedReads > 0, $"arrived: {hasArrived}; failed reads: {failedReads}; n1 leads: {stage.Raft(1).IsLeader}");
    }

    [Fact]
    public void History_is_kept_while_one_follower_has_a_full_disk_and_the_other_restarts()
    {
        var stage = new Stage(
            $"wait 100ms; {Puts} disk n2 full but 2500; c0 put a 13 via n1; wait 2s; crash n3 for 3s; wait 1s; c0 put b 14 via n1; "
                + "until c0 failed within 100ms; wait 4s",
            $"{Paged}, log-margin 4096, log-reserve 2048, snapshot-portion 1024");

        // History begins with the first entry.
        Assert.Equal(1, stage.Node(1).Store!.Header.CompactRevision);
    }
}
