using DEngine.Simulation.Tests.PropertyTests.Edits;
using DEngine.Tests.Shared;

namespace DEngine.Simulation.Tests.PropertyTests;

/// <summary>
/// Stops, kills and updates the nodes of a loaded cluster at random, with builds whose handlers differ. No acknowledged deposit changes, and running one of the
/// builds on all nodes ends every halt but one, which needs an adoption (U18). <see cref="BankCluster"/> compares each node with what the caller was told.
/// </summary>
public sealed class RolloutPropertyTests
{
    private const int Runs = 12, DurableRuns = 20;

    private enum Situation
    {
        DepositWithoutMajorityBuild,
        DepositOfOutvotedLeader,
        LeaderReturnsWithOtherVotersBuild,
        HaltOfAllNodes,
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void No_sequence_of_crashes_and_updates_rewrites_an_acknowledged_deposit(bool isDurable)
    {
        HashSet<Situation> reached = [];
        foreach ((int voters, bool hasWitness) in new[] { (2, false), (2, true), (3, false), (4, false) })
            Seeds.Check(isDurable ? DurableRuns : Runs, random => Run(voters, hasWitness, isDurable, new TestDice(random), reached));

        Assert.Empty(Enum.GetValues<Situation>().Except(reached));
    }

    private static void Run(int voters, bool hasWitness, bool isDurable, TestDice dice, HashSet<Situation> reached)
    {
        var first = new BankCode(Fee: 0, CommandCount: 1, HasTips: false, NoteLength: 0) { HidesBalance = dice.OneIn(2), IsDurable = isDurable };
        BankCode[] builds = [first, first with { Fee = 1 }, dice.OneIn(2) ? first with { Fee = 2 } : first with { UnrelatedEdits = 1 }];
        using var cluster = new BankCluster(voters, first, dice, hasWitness);
        cluster.OnAcknowledged = leader =>
        {
            BankCode? majority = cluster.Nodes.Select(cluster.CodeOf).GroupBy(code => code).FirstOrDefault(same => same.Count() > voters / 2)?.Key;
            if (majority != leader.Code) reached.Add(majority is null ? Situation.DepositWithoutMajorityBuild : Situation.DepositOfOutvotedLeader);
        };
        for (int round = dice.Between(1, 3); round > 0; round--)
        {
            // A node with a snapshot replays nothing, so it runs with a changed handler until the next deposit.
            foreach (int node in cluster.Nodes.Where(node => node != cluster.Leader && !dice.OneIn(4)).ToArray())
            {
                cluster.SaveAndStop(node);
                cluster.Start(node, builds[dice.Below(builds.Length)]);
                cluster.Run(steps: dice.OneIn(3) ? 0 : dice.Below(400));
            }

            cluster.IsLoaded = true;
            for (int faults = dice.Between(1, 3); faults > 0; faults--) Restart(cluster, builds, dice, reached);
            cluster.IsLoaded = false;
        }

        cluster.Run(steps: 3000);
        if (Array.TrueForAll(cluster.Nodes, node => cluster[node].Outage is not null)) reached.Add(Situation.HaltOfAllNodes);
        if (cluster.IsTiedOverAbandonedDeposit)
        {
            cluster.Adopt(dice.Below(voters));
            cluster.Run(steps: 3000);
        }

        foreach (BankCode build in builds)
        {
            if (Array.TrueForAll(cluster.Nodes, node => cluster[node].Outage is null)) break;
            cluster.Stop(cluster.Nodes);
            foreach (int node in cluster.Nodes) cluster.Start(node, build);
            cluster.Run(steps: 3000);
        }

        Array.ForEach(cluster.Nodes, cluster.CheckServes);
        cluster.Deposit();
    }

    private static void Restart(BankCluster cluster, BankCode[] builds, TestDice dice, HashSet<Situation> reached)
    {
        cluster.Run(steps: dice.Between(20, 200));
        int node = cluster.Leader >= 0 && dice.OneIn(2) ? cluster.Leader : dice.Below(cluster.Nodes.Length);
        BankCode build = builds[dice.Below(builds.Length)];
        bool isCrash = dice.OneIn(2);
        if (isCrash && cluster.Nodes.Length == 2 && node == cluster.Leader && build != cluster.CodeOf(node) && build == cluster.CodeOf(1 - node))
            reached.Add(Situation.LeaderReturnsWithOtherVotersBuild);
        if (isCrash) cluster.Kill(node);
        else cluster.Stop(node);
        cluster.Run(steps: dice.OneIn(2) ? 0 : dice.Below(800));
        cluster.Start(node, build);
    }
}
