using DEngine.Storage.Disk;
using OwnIo;

namespace DEngine.Storage.Tests.Raw;

public sealed class RawMemberTests
{
    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 12)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Members_change_under_partitions_and_crashes_and_the_history_is_linearizable(int seed)
    {
        var cluster = new ChangingCluster(seed);
        using (cluster)
        {
            foreach (uint id in ChangingCluster.All) cluster.Start(id);
            cluster.Run(TimeSpan.FromSeconds(2));
            cluster.HasFaults = true;
            foreach (uint id in new uint[] { 4, 5 })
            {
                cluster.SubmitAdminRequest((node, now) => node.AddLearner(id, now));
                cluster.SubmitAdminRequest((node, now) => node.Promote(id, now));
            }

            (uint wiped, uint removed, uint leader) = (Nth(0), Nth(1), Nth(2));
            cluster.Wipe(wiped);
            cluster.SubmitAdminRequest((node, now) => node.Replace(wiped, now));
            cluster.SubmitAdminRequest((node, now) => node.TransferLeadership(removed, now));
            cluster.SubmitAdminRequest((node, now) => node.Remove(removed, now));
            cluster.Wipe(removed);
            cluster.SubmitAdminRequest((node, now) => node.AddLearner(removed, now));

            cluster.HasFaults = false;
            cluster.Run(TimeSpan.FromSeconds(5));
            cluster.SubmitAdminRequest((node, now) => node.TransferLeadership(leader, now));
            cluster.Run(TimeSpan.FromSeconds(1));
            foreach (uint id in ChangingCluster.All)
            {
                Assert.Equal(ChangingCluster.All.Select(member => new RawMember(member, IsVoter: member != removed)), cluster[id].Members);
                Assert.Equal(leader, cluster[id].LeaderId);
            }
        }

        AssertLinearizable(cluster.History);

        uint Nth(int place) => ChangingCluster.All[(seed + place) % 5];
    }

    [Fact]
    public void An_admin_request_that_cannot_be_carried_out_is_rejected_with_the_reason()
    {
        using var cluster = new ClockedCluster(1);
        cluster.Start(1);
        cluster.Elect(1);
        RawRequest[] requests =
        [
            cluster[1].Remove(1, cluster.Now), cluster[1].Promote(2, cluster.Now),
            cluster[1].TransferLeadership(2, cluster.Now), cluster[1].Replace(1, cluster.Now),
        ];
        cluster.RunUntil(() => requests.All(request => request.Outcome != RawOutcome.Pending));
        Assert.All(requests, request => Assert.Equal(RawOutcome.Refused, request.Outcome));
        Assert.Equal(["LastVoter", "NotJoined", "NotMember", "IsLeader"], requests.Select(request => request.Reason));
    }

    [Theory]
    [InlineData(new uint[] { 3, 2, 1 }, false)]
    [InlineData(new uint[] { 1 }, true)]
    [InlineData(new uint[] { 1, 2, 3, 4 }, true)]
    public void Voters_that_contradict_the_disk_are_reported_and_the_disk_takes_precedence(uint[] voters, bool contradicts)
    {
        IDisk[] disks = [new MemoryDisk(), new MemoryDisk(), new MemoryDisk()];
        using (LocalCluster cluster = new(id => disks[id - 1], new Random(1)))
        {
            for (uint id = 1; id <= 3; id++) cluster.Start(id);
            cluster.Add(1, 1);
        }

        List<string> reported = [];
        using RawNode node = new(new RawNodeOptions { NodeId = 1, Voters = voters, OnEvent = reported.Add }, disks[0], new Counter(), seed: 2, TimeSpan.Zero);
        Assert.Equal(contradicts, node.Warnings.Any(warning => warning.Contains("the disk of node 1 are [1, 2, 3]", StringComparison.Ordinal)));
        Assert.Subset(reported.ToHashSet(), node.Warnings.ToHashSet());
        for (int second = 0; second < 10; second++) node.Step(TimeSpan.FromSeconds(second));
        Assert.Null(node.LeaderId);
    }

    /// <summary>
    /// Each sum determines the position of its operations: first the addition that produced it, then the reads that saw it. That order has to respect
    /// real time, and each sum that no addition returned needs its own addition with an unknown outcome that had begun by then.
    /// </summary>
    private static void AssertLinearizable(List<(bool IsRead, TimeSpan Began, TimeSpan Ended, long? Sum)> history)
    {
        Queue<TimeSpan> unknown = new(history.Where(operation => operation.Sum is null).Select(operation => operation.Began).Order());
        var bySum = history.Where(operation => operation.Sum is not null).ToLookup(operation => operation.Sum!.Value);
        Assert.True(bySum.Count > 50 && history.Count(operation => operation.IsRead) > 50, "Too little has been answered.");
        TimeSpan earliest = TimeSpan.Zero;
        for (long sum = 0, last = bySum.Max(group => group.Key); sum <= last; sum++)
        {
            var additions = bySum[sum].Where(operation => !operation.IsRead).ToArray();
            Assert.True(additions.Length <= 1, $"Two additions were told the sum {sum}.");
            Assert.True(sum == 0 || additions.Length == 1 || unknown.Count > 0, $"No addition can have made the sum {sum}.");
            if (sum > 0) earliest = new[] { earliest, additions is [var addition] ? addition.Began : unknown.Dequeue() }.Max();
            Assert.True(bySum[sum].All(operation => operation.Ended >= earliest), $"The sum {sum} was told before an operation began that precedes it.");
            earliest = bySum[sum].Select(operation => operation.Began).Append(earliest).Max();
        }
    }
}
