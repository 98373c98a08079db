using DEngine.Core.StateMachine.Control;
using DEngine.Simulation.Tests.PropertyTests.Edits;
using DEngine.Tests.Shared;

namespace DEngine.Simulation.Tests.PropertyTests;

/// <summary>Scenarios in which a cluster moves to another build. A node serves what callers were told, or halts with a remedy that works (U18).</summary>
public sealed class ChangedBuildTests
{
    private const int Runs = 50;

    private static readonly BankCode First = new(Fee: 0, CommandCount: 1, HasTips: false, NoteLength: 0) { HidesBalance = true };

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(2, true)]
    [InlineData(3, false)]
    public void A_rolling_update_under_load_with_unchanged_handlers_never_halts(int voters, bool hasWitness) => Check(voters, hasWitness, (cluster, dice) =>
    {
        cluster.IsLoaded = true;
        foreach (BankCode release in new[] { First with { UnrelatedEdits = 1 }, First with { HasCurrency = true } })
        {
            foreach (int node in cluster.Nodes)
            {
                cluster.Run(steps: dice.Below(400));
                cluster.Stop(node);
                if (voters == 3 || hasWitness) cluster.Deposit();
                cluster.Run(steps: dice.Below(600));
                cluster.Start(node, release);
                cluster.CheckServes(node);
            }
        }

        cluster.Run(steps: 600);
        Array.ForEach(cluster.Nodes, cluster.CheckServes);
        Assert.Empty(cluster.Halts);
    });

    [Fact]
    public void A_rolling_update_of_a_durable_state_machine_under_load_never_halts() => Seeds.Check(Runs, random =>
    {
        var dice = new TestDice(random);
        using var cluster = new BankCluster(voters: 3, First with { IsDurable = true }, dice) { IsLoaded = true };
        foreach (int node in cluster.Nodes)
        {
            cluster.Run(steps: dice.Below(400));
            cluster.Stop(node);
            cluster.Deposit();
            cluster.Start(node, First with { IsDurable = true, UnrelatedEdits = 1 });
            cluster.CheckServes(node);
        }

        Array.ForEach(cluster.Nodes, cluster.CheckServes);
        Assert.Empty(cluster.Halts);
    });

    [Fact]
    public void A_crash_during_a_confirmation_does_not_confirm_the_files_of_a_durable_state_machine() => Seeds.Check(Runs, random =>
    {
        BankCode first = First with { IsDurable = true, Version = 2 }, changed = first with { Fee = 1 };
        using var cluster = new BankCluster(voters: 3, first, new TestDice(random));
        int updated = (cluster.Leader + 1) % 3;
        cluster.SaveAndStop(updated);
        cluster.Deposit();
        cluster.Run(steps: 600);
        cluster.Start(updated, changed);
        cluster.GuardUntil(() => BankCode.StateOf(cluster[updated].Service).Postings.Length > 1);

        // The other voters return with outdated code and halt, so nothing compares the files again.
        foreach (int node in cluster.Nodes) cluster.Start(node, node == updated ? changed : changed with { Version = 1, Fee = 2 });
        cluster.Run(steps: 2000);

        foreach (int node in cluster.Nodes) cluster.Start(node, first);
        cluster.Run(steps: 1000);
        Array.ForEach(cluster.Nodes, cluster.CheckServes);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_graceful_restart_of_a_loaded_cluster_with_an_unrelated_edit_never_halts(bool isConcurrent) => Check(voters: 3, (cluster, dice) =>
    {
        cluster.IsLoaded = true;
        cluster.Run(steps: dice.Below(600));
        if (isConcurrent) cluster.Stop(cluster.Nodes);
        foreach (int node in isConcurrent ? [] : cluster.Nodes.OrderBy(_ => dice.Below(100)).ToArray())
        {
            cluster.Stop(node);
            cluster.Run(steps: dice.Below(900));
        }

        foreach (int node in cluster.Nodes) cluster.Start(node, First with { UnrelatedEdits = 1 });
        Array.ForEach(cluster.Nodes, cluster.CheckServes);
        cluster.Deposit();
        Assert.Empty(cluster.Halts);
    });

    [Fact]
    public void An_added_property_does_not_hide_a_changed_handler_in_a_rolling_update() => Check(voters: 3, (cluster, dice) =>
    {
        int updated = (cluster.Leader + 1) % 3;
        cluster.IsLoaded = true;
        cluster.Run(steps: dice.Below(400));
        cluster.Stop(updated);
        cluster.Deposit();
        cluster.Start(updated, First with { Fee = 1, HasCurrency = true });

        cluster.GuardUntil(() => cluster.Halts.Count > 0);

        Assert.Equal(HaltKind.Differs, cluster[updated].Fault?.Kind);
        cluster.CheckServes(cluster.Leader);
    });

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_changed_handler_after_a_crash_never_serves_a_changed_deposit_and_the_old_build_recovers(int voters) => Check(voters, (cluster, dice) =>
    {
        Crash(cluster, dice, First with { Fee = 1, HasCurrency = dice.OneIn(2) });

        // A snapshot or a peer's state may contain every deposit, and then nothing halts.
        int steps = 0;
        cluster.GuardUntil(() => ++steps > 6000);
        if (!Array.TrueForAll(cluster.Nodes, node => cluster[node].Fault is not null)) return;

        foreach (int node in cluster.Nodes) cluster.Start(node, First);
        Array.ForEach(cluster.Nodes, cluster.CheckServes);
    });

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void An_unrelated_edit_after_a_crash_runs_after_an_adoption(int voters)
    {
        int adoptions = 0;
        Check(voters, (cluster, dice) =>
        {
            Crash(cluster, dice, First with { UnrelatedEdits = 1, HasCurrency = dice.OneIn(2) });
            cluster.Run(steps: 6000);
            if (Array.TrueForAll(cluster.Nodes, node => cluster[node].Fault?.Kind == HaltKind.Unconfirmed))
            {
                cluster.Adopt(dice.Below(voters));
                adoptions++;
            }

            Array.ForEach(cluster.Nodes, cluster.CheckServes);
            cluster.Deposit();
        });
        Assert.NotEqual(0, adoptions);
    }

    [Fact]
    public void A_crash_without_an_edit_never_halts() => Check(voters: 3, (cluster, dice) =>
    {
        Crash(cluster, dice, First);
        Array.ForEach(cluster.Nodes, cluster.CheckServes);
        Assert.Empty(cluster.Halts);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Corrected_code_replays_a_disputed_deposit_only_after_an_adoption(bool isConcurrent) => Check(voters: 3, (cluster, _) =>
    {
        // After a periodic snapshot, no build replays the deposit.
        if (cluster.SavesOften) return;

        // The first deposit must be in every snapshot before the fees differ.
        cluster.Run(steps: 1000);
        foreach (int node in cluster.Nodes) cluster[node].Replica.WantsSnapshot = true;
        cluster.Run(steps: 2000);
        foreach (int node in cluster.Nodes) Restart(cluster, node, First with { Fee = node, IsFeeLocal = true });
        cluster.Deposit();
        int fee = cluster.CodeOf(cluster.Leader).Fee;
        cluster.Run(steps: 1000);
        Assert.All(cluster.Nodes, node => Assert.True(cluster[node].Replica.IsDisputed));

        if (isConcurrent) cluster.Stop(cluster.Nodes);
        foreach (int node in cluster.Nodes)
        {
            cluster.Stop(node);
            cluster.Start(node, First with { Fee = fee, UnrelatedEdits = 1 });
            if (!isConcurrent) cluster.Run(steps: 1000);
        }

        cluster.RunUntil(() => Array.TrueForAll(cluster.Nodes, node => cluster[node].Fault?.Kind == HaltKind.Unconfirmed));
        cluster.Adopt(0);
        Array.ForEach(cluster.Nodes, cluster.CheckServes);
        cluster.Deposit();
    });

    [Fact]
    public void Nodes_with_a_large_state_do_not_wait_for_a_hash_that_none_of_them_can_compute()
    {
        int waits = 0;
        Check(voters: 3, (cluster, dice) =>
        {
            Crash(cluster, dice, First with { UnrelatedEdits = 1 });

            // The time for hashing this size is far above the limit of the wait below.
            cluster.GuardUntil(() =>
            {
                foreach (int node in cluster.Nodes) cluster[node].Replica.Code!.Bytes = 1 << 30;
                return cluster.Halts.Count > 0 || Array.TrueForAll(cluster.Nodes, node => cluster[node].Outage is null
                    && cluster[node].Replica.LoggedBuild == cluster[node].Replica.Code!.Build);
            });
            if (cluster.Halts.Count > 0) waits++;
        });
        Assert.NotEqual(0, waits);
    }

    [Fact]
    public void A_release_whose_version_is_not_raised_is_rolled_back_under_load_without_a_halt() => Check(voters: 3, (cluster, dice) =>
    {
        // The old code cannot read the currency in a periodic snapshot either.
        if (cluster.SavesOften) return;
        int updated = (cluster.Leader + 1) % 3;
        cluster.IsLoaded = true;
        foreach (BankCode release in new[] { First with { Version = 2, HasCurrency = true }, First })
        {
            Restart(cluster, updated, release);
            cluster.Run(steps: dice.Between(100, 400));
        }

        Assert.Empty(cluster.Halts);
    });

    [Fact]
    public void A_loaded_cluster_whose_version_is_not_raised_is_stopped_and_rolled_back_without_a_halt() => Check(voters: 3, (cluster, dice) =>
    {
        if (cluster.SavesOften) return;
        foreach (int node in cluster.Nodes) Restart(cluster, node, First with { Version = 2, UnrelatedEdits = 1 });
        cluster.IsLoaded = true;
        cluster.Run(steps: dice.Between(100, 600));

        cluster.Stop(cluster.Nodes);
        foreach (int node in cluster.Nodes) cluster.Start(node, First);

        Array.ForEach(cluster.Nodes, cluster.CheckServes);
        Assert.Empty(cluster.Halts);
    });

    [Fact]
    public void A_stopping_leader_hands_over_even_if_it_needs_no_snapshot() => Check(voters: 3, (cluster, _) =>
    {
        cluster.Run(steps: 1000);
        int stopping = cluster.Leader;

        cluster.GuardUntil(() => cluster[stopping].Node.Machines!.PrepareStop(cluster.Now) && cluster.Leader != stopping);

        cluster.Deposit();
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_partitioned_leader_does_not_rewrite_a_deposit_that_the_others_have_committed(bool doOthersCrash) => Check(voters: 3, (cluster, _) =>
    {
        int stopped = StopLeaderWithUncommittedDeposit(cluster);
        cluster.RunUntil(() => cluster.Leader >= 0 && PostingsOn(cluster.Leader).Length == 2);
        int[] served = PostingsOn(cluster.Leader);

        foreach (int node in doOthersCrash ? cluster.Nodes : [stopped]) cluster.Start(node, First with { Fee = 1 });
        for (int step = 0; step < 4000; step++)
        {
            cluster.Run(steps: 1);
            foreach (int node in cluster.Nodes.Where(node => cluster[node].Outage is null)) Assert.Empty(PostingsOn(node).Except(served));
        }

        foreach (int node in cluster.Nodes) cluster.Start(node, First);
        cluster.Deposit();
        Array.ForEach(cluster.Nodes, cluster.CheckServes);
        Assert.All(cluster.Nodes, node => Assert.Equal(served, PostingsOn(node)[..2]));

        int[] PostingsOn(int node) => [.. BankCode.StateOf(cluster[node].Service).Postings];
    });

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(5)]
    public void A_deposit_that_no_leader_has_committed_before_all_nodes_stop_does_not_halt_the_next_build(int voters) => Check(voters, (cluster, _) =>
    {
        StopLeaderWithUncommittedDeposit(cluster, withOthers: true);

        foreach (int node in cluster.Nodes) cluster.Start(node, First with { UnrelatedEdits = 1 });

        cluster.Deposit();
        Array.ForEach(cluster.Nodes, cluster.CheckServes);
        Assert.Empty(cluster.Halts);
    });

    /// <summary>Stops the leader gracefully, after the followers have received a second deposit and their responses were lost.</summary>
    private static int StopLeaderWithUncommittedDeposit(BankCluster cluster, bool withOthers = false)
    {
        cluster.Run(steps: 1000);
        int leader = cluster.Leader;
        var log = cluster[leader].Node.Raft.Log;
        long last = log.LastIndex;
        cluster.IsLoaded = true;
        cluster.RunUntil(() => log.LastIndex > last);
        (cluster.IsLoaded, cluster.IsCut) = (false, (_, target) => target == leader);
        cluster.Run(steps: 20);
        cluster.IsCut = (source, target) => source == leader || target == leader;
        cluster.Stop(withOthers ? cluster.Nodes : [leader]);
        cluster.IsCut = static (_, _) => false;
        return leader;
    }

    private static void Restart(BankCluster cluster, int node, BankCode release)
    {
        cluster.Stop(node);
        cluster.Start(node, release);
        cluster.CheckServes(node);
    }

    /// <summary>Kills all nodes just after a deposit, and starts them with a release.</summary>
    private static void Crash(BankCluster cluster, TestDice dice, BankCode release)
    {
        cluster.Run(steps: dice.Below(400));
        cluster.Deposit();
        cluster.Deposit();
        foreach (int node in cluster.Nodes) cluster.Start(node, release);
    }

    private static void Check(int voters, Action<BankCluster, TestDice> scenario) => Check(voters, hasWitness: false, scenario);

    private static void Check(int voters, bool hasWitness, Action<BankCluster, TestDice> scenario) => Seeds.Check(Runs, random =>
    {
        var dice = new TestDice(random);
        using var cluster = new BankCluster(voters, First, dice, hasWitness);
        scenario(cluster, dice);
    });
}
