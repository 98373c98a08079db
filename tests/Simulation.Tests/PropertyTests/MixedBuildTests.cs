using DEngine.Core.Leaders;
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
            cluster.SaveAndStop(node);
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
        cluster.Run(steps: 2000);

        int[] serving = Array.FindAll(cluster.Nodes, node => cluster[node].Outage is null);
        Assert.NotEmpty(serving);
        Array.ForEach(serving, cluster.CheckServes);
    });

    [Fact]
    public void A_build_that_has_given_other_results_than_the_majority_serves_nothing_until_it_is_rolled_back() => Check(voters: 3, First, (cluster, _) =>
    {
        int updated = (cluster.Leader + 1) % 3;
        cluster.SaveAndStop(updated);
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
        cluster.SaveAndStop(first);
        cluster.Start(first, First with { Fee = 1 });
        cluster.CheckServes(first);
        cluster.SaveAndStop(second);
        cluster.Deposit();
        cluster.Run(steps: 1000);

        cluster.Start(second, First with { Fee = 1 });
        cluster.GuardUntil(() => cluster[second].Fault is not null);

        cluster.Start(second, First);
        cluster.CheckServes(leader);
        cluster.CheckServes(second);
    });

    /// <summary>A cluster that was restored from unconfirmed results would have no replica that can confirm them.</summary>
    [Fact]
    public void An_updated_follower_gives_no_backup_until_its_results_are_confirmed() => Check(voters: 3, First, (cluster, _) =>
    {
        int leader = cluster.Leader, follower = (leader + 1) % 3;
        string? ProblemOf(int node) => cluster[node].Replica.BackupProblem;
        Update(cluster, follower, First with { UnrelatedEdits = 1 });
        cluster.Deposit();

        cluster.RunUntil(() => ProblemOf(follower) is not null);
        Assert.Null(ProblemOf(leader));
        cluster.RunUntil(() => ProblemOf(follower) is null);
    });

    [Fact]
    public void Two_builds_with_the_same_changed_handler_do_not_overrule_the_leader() => Check(voters: 3, First, (cluster, _) =>
    {
        int leader = cluster.Leader;
        foreach (int node in cluster.Nodes.Where(node => node != leader)) Update(cluster, node, First with { Fee = 1, UnrelatedEdits = node });
        cluster.Deposit();
        CheckLeaderPrevails(cluster, leader);
    });

    [Fact]
    public void A_leader_that_cannot_hand_over_to_the_majority_is_not_overruled() => Check(voters: 3, First, (cluster, _) =>
    {
        int leader = cluster.Leader;
        cluster[leader].Node.Raft.HealthOfPeer = static _ => new PeerHealth { IsDiskFull = true };
        foreach (int node in cluster.Nodes.Where(node => node != leader)) Update(cluster, node, First with { Fee = 1 });
        cluster.Deposit();
        Assert.Equal(leader, cluster.Leader);
        CheckLeaderPrevails(cluster, leader);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_leader_that_crashes_and_returns_with_the_other_voters_build_does_not_change_its_replies(bool hasWitness) => Seeds.Check(Runs, random =>
    {
        var dice = new TestDice(random);
        using var cluster = new BankCluster(voters: 2, First, dice, hasWitness);
        Update(cluster, 1 - cluster.Leader, First with { Fee = 1 });
        cluster.Deposit();
        int leader = cluster.Leader;
        BankCode replied = cluster.CodeOf(leader);
        cluster.Run(steps: dice.Below(300));

        cluster.Start(leader, cluster.CodeOf(1 - leader));
        cluster.Run(steps: 4000);

        foreach (int node in cluster.Nodes) cluster.Start(node, replied);
        cluster.Run(steps: 1000);
        Array.ForEach(cluster.Nodes, cluster.CheckServes);
        cluster.Deposit();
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

            // Until the updated node has been compared, the leader may be the only one that has its results.
            cluster.Run(steps: 400);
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
    public void A_fix_for_a_command_that_has_halted_all_nodes_runs_after_a_restart(int voters, bool isConcurrent) => CheckHalted(voters, false, cluster =>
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
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    public void A_fix_that_changes_earlier_commands_does_not_serve_them(int voters, bool hidesBalance) => CheckHalted(voters, hidesBalance, cluster =>
    {
        BankCode faulty = cluster.CodeOf(0);
        foreach (int node in cluster.Nodes) cluster.Start(node, faulty with { HasBug = false, Fee = 1, FreeBelow = 900 });
        int steps = 0;
        cluster.GuardUntil(() => ++steps > 3000);

        // The faulty build reports its halt again, which lets a correct fix confirm the earlier commands.
        if (!Array.TrueForAll(cluster.Nodes, node => cluster[node].Fault is not null)) return;
        foreach (BankCode release in new[] { faulty, faulty with { HasBug = false } })
        {
            foreach (int node in cluster.Nodes) cluster.Start(node, release);
            cluster.Run(steps: 1500);
        }

        Array.ForEach(cluster.Nodes, cluster.CheckServes);
    });

    private static void Update(BankCluster cluster, int node, BankCode release)
    {
        cluster.CheckServes(node);
        cluster.SaveAndStop(node);
        cluster.Start(node, release);
        cluster.CheckServes(node);
    }

    /// <summary>Checks that the leader's result stands, first on the leader and after a rollback on all nodes.</summary>
    private static void CheckLeaderPrevails(BankCluster cluster, int leader)
    {
        cluster.Run(steps: 2000);
        cluster.CheckServes(leader);
        foreach (int node in cluster.Nodes.Where(node => node != leader))
        {
            cluster.Start(node, First);
            cluster.CheckServes(node);
        }

        cluster.Deposit();
    }

    /// <summary>Runs for longer than any transfer of leadership takes, and returns the term.</summary>
    private static long Settle(BankCluster cluster)
    {
        cluster.Run(steps: 1000);
        return cluster[0].Node.Raft.Term;
    }

    /// <summary>Makes deposits until one halts all nodes, and then runs the scenario.</summary>
    private static void CheckHalted(int voters, bool hidesBalance, Action<BankCluster> scenario) =>
        Check(voters, First with { HasBug = true, HidesBalance = hidesBalance }, (cluster, _) =>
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
