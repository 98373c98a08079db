using System.Collections.Immutable;
using DEngine.Core.StateMachine.Control;
using DEngine.Protocol.Client;
using DEngine.Simulation.Tests.PropertyTests.Edits;
using DEngine.Tests.Shared;

namespace DEngine.Simulation.Tests.PropertyTests;

/// <summary>Scenarios in which the voters run different builds, during a rolling update or while a fix is deployed (U18).</summary>
public sealed class MixedBuildTests
{
    private const int Runs = 15;

    private static readonly BankCode First = new(Fee: 0, CommandCount: 1, HasTips: false, NoteLength: 0);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Updated_followers_do_not_change_what_the_leader_has_acknowledged(bool isImmediate) => Check(voters: 3, First, (cluster, dice) =>
    {
        int leader = cluster.Leader;
        foreach (int node in cluster.Nodes.Where(node => node != leader))
        {
            SaveAndStop(cluster, node);
            cluster.Start(node, First with { Fee = 1 });
            if (isImmediate && node == cluster.Nodes.Last(other => other != leader))
            {
                // The deposit follows the last announcement in the log, and may arrive before the leader has applied it.
                var log = cluster[leader].Node.Raft.Log;
                long last = log.LastIndex;
                cluster.GuardUntil(() => log.LastIndex > last && MachineControl.TryRead(new UnwrappedCommand(log[++last]).Marked) is MachineControl.Announce);
            }
            else
            {
                cluster.CheckServes(node);
                cluster.Run(steps: 600 + dice.Below(100));
            }
        }

        cluster.Deposit();
        int[] acknowledged = [.. PostingsOf(cluster, cluster.Leader)];
        cluster.Run(steps: 2000);

        int[] serving = Array.FindAll(cluster.Nodes, node => cluster[node].Outage is null);
        Assert.InRange(serving.Length, 2, 3);
        Assert.All(serving, node => Assert.Equal(acknowledged, PostingsOf(cluster, node).ToArray()));
    });

    [Fact]
    public void A_build_that_has_given_other_results_than_the_majority_serves_nothing_until_it_is_rolled_back() => Check(voters: 3, First, (cluster, _) =>
    {
        int updated = (cluster.Leader + 1) % 3;
        SaveAndStop(cluster, updated);
        cluster.Start(updated, First with { Fee = 1 });
        cluster.CheckServes(updated);
        cluster.IsLoaded = true;
        for (int step = 0; step < 3000 && cluster[updated].Fault is null; step++) cluster.Run(steps: 1);

        for (int step = 0; step < 1000; step++)
        {
            Assert.NotNull(cluster[updated].Outage);
            cluster.Run(steps: 1);
        }

        cluster.Start(updated, First);
        cluster.CheckServes(updated);
    });

    [Fact]
    public void A_follower_that_is_updated_during_a_deposit_does_not_overrule_the_leader() => Check(voters: 3, First, (cluster, _) =>
    {
        int leader = cluster.Leader, first = (leader + 1) % 3, second = (leader + 2) % 3;
        SaveAndStop(cluster, first);
        cluster.Start(first, First with { Fee = 1 });
        cluster.CheckServes(first);
        SaveAndStop(cluster, second);
        cluster.Deposit();
        cluster.Run(steps: 1000);

        cluster.Start(second, First with { Fee = 1 });
        cluster.GuardUntil(() => cluster[second].Fault is not null);

        cluster.Start(second, First);
        cluster.CheckServes(leader);
        cluster.CheckServes(second);
    });

    [Theory]
    [InlineData(2, false)]
    [InlineData(3, false)]
    [InlineData(4, true)]
    [InlineData(5, true)]
    public void Any_mix_of_builds_with_unchanged_handlers_keeps_serving(int voters, bool isOneDown) => Check(voters, First, (cluster, dice) =>
    {
        cluster.IsLoaded = true;
        for (int update = 0; update < 5; update++)
        {
            int node = dice.Below(voters), down = (node + 1 + dice.Below(voters - 1)) % voters;
            BankCode release = First with { UnrelatedEdits = dice.Below(3) };
            cluster.Stop(node);
            cluster.Start(node, release);
            cluster.CheckServes(node);
            cluster.Deposit();
            if (!isOneDown) continue;
            cluster.Kill(down);
            cluster.Deposit();
            cluster.Start(down, release);
            cluster.CheckServes(down);
        }

        long term = Settle(cluster);
        Assert.Equal(term, Settle(cluster));
        Array.ForEach(cluster.Nodes, cluster.CheckServes);
        Assert.Empty(cluster.Halts);
    });

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    public void A_fix_for_a_command_that_has_halted_all_nodes_runs_after_a_restart(int voters, bool isConcurrent) => CheckHalted(voters, cluster =>
    {
        foreach (int node in cluster.Nodes)
        {
            if (!isConcurrent) cluster.Stop(node);
            cluster.Start(node, First);
            if (!isConcurrent) cluster.CheckServes(node);
        }

        Array.ForEach(cluster.Nodes, cluster.CheckServes);
        cluster.Deposit();
        Assert.DoesNotContain(cluster.Halts, halt => halt.Fault?.Kind != HaltKind.Command);
    });

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_fix_that_changes_earlier_commands_does_not_serve_them(int voters) => CheckHalted(voters, cluster =>
    {
        foreach (int node in cluster.Nodes) cluster.Start(node, First with { Fee = 1 });
        int steps = 0;
        cluster.GuardUntil(() => ++steps > 3000);

        // The faulty build reports its halt again, which lets a correct fix confirm the earlier commands.
        if (!Array.TrueForAll(cluster.Nodes, node => cluster[node].Fault is not null)) return;
        foreach (BankCode release in new[] { First with { HasBug = true }, First })
        {
            foreach (int node in cluster.Nodes) cluster.Start(node, release);
            cluster.Run(steps: 1500);
        }

        Array.ForEach(cluster.Nodes, cluster.CheckServes);
    });

    private static ImmutableArray<int> PostingsOf(BankCluster cluster, int node) => BankCode.StateOf(cluster[node].Service).Postings;

    /// <summary>Stops a node with all deposits in its snapshot, so that its next build replays none of them.</summary>
    private static void SaveAndStop(BankCluster cluster, int node)
    {
        cluster.CheckServes(node);
        cluster.Run(steps: 600);
        cluster[node].Node.Machines!.Set.Find(BankProcess.ServiceName)!.WantsSnapshot = true;
        cluster.GuardUntil(() => !cluster[node].Node.Machines!.WantsSnapshot);
        cluster.Stop(node);
    }

    /// <summary>Runs for longer than any transfer of leadership takes, and returns the term.</summary>
    private static long Settle(BankCluster cluster)
    {
        cluster.Run(steps: 1000);
        return cluster[0].Node.Raft.Term;
    }

    /// <summary>Makes deposits until one halts all nodes, and then runs the scenario.</summary>
    private static void CheckHalted(int voters, Action<BankCluster> scenario) => Check(voters, First with { HasBug = true }, (cluster, _) =>
    {
        cluster.IsLoaded = true;
        cluster.GuardUntil(() => cluster.Halts.Count > 0);
        cluster.IsLoaded = false;
        cluster.Run(steps: 600);
        Assert.All(cluster.Nodes, node => Assert.Equal(HaltKind.Command, cluster[node].Fault?.Kind));
        scenario(cluster);
    });

    private static void Check(int voters, BankCode code, Action<BankCluster, TestDice> scenario) => Seeds.Check(Runs, random =>
    {
        var dice = new TestDice(random);
        using var cluster = new BankCluster(voters, code, dice);
        scenario(cluster, dice);
    });
}
