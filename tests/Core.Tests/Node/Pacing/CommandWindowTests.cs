using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using static DEngine.Core.Tests.Pacing.TimedCluster;

namespace DEngine.Core.Tests.Pacing;

/// <summary>
/// A node limits how many commands it has in flight, and that limit is its window. Fast commands may use most of what the session allows, and
/// callers still get exact outcomes if the commands become slow. All times are simulated.
/// </summary>
public sealed class CommandWindowTests
{
    /// <summary>The worst backlogs, as the state machine guide states them.</summary>
    private const int BacklogOfOneNode = 896, BacklogOfAllNodes = 768, BacklogInTransition = 1408;

    /// <summary>The log also has a few entries of the nodes themselves.</summary>
    private const int InternalEntries = 10;

    private static readonly TimeSpan RoundTrip = TimeSpan.FromMilliseconds(100);

    [Theory]
    [InlineData("leader", 1)]
    [InlineData("follower", 2)]
    public void Fast_commands_are_applied_at_more_than_800_per_window(string at, int roundTripsPerCommand)
    {
        TimedCluster cluster = WarmCluster(RoundTrip);
        OpenWindow(cluster, HostsAt(cluster, at)[0]);
        Call[] calls = HostsAt(cluster, at)[0].Burst(8000, applyMs: 0);
        cluster.RunUntilCompleted(calls);

        Assert.All(calls, call => Assert.Equal(OperationOutcome.Applied, call.Outcome));
        Assert.InRange(calls[^1].Took / RoundTrip / roundTripsPerCommand, 0, 10);
    }

    [Fact]
    public void A_busy_state_machine_leaves_capacity_in_the_session_for_other_writes()
    {
        TimedCluster cluster = WarmCluster(RoundTrip);
        OpenWindow(cluster, cluster.Leader);
        cluster.Leader.Burst(5000, applyMs: 0);
        Call[] puts = [.. Enumerable.Range(0, 100).Select(_ => cluster.Leader.Put())];
        cluster.RunUntilCompleted(puts);

        Assert.All(puts, put => Assert.Equal(OperationOutcome.Applied, put.Outcome));
        Assert.InRange(puts[^1].Took / RoundTrip, 0, 1.2);
    }

    [Fact]
    public void A_state_machine_that_is_busy_at_all_members_delays_neither_puts_nor_other_state_machines()
    {
        TimedCluster cluster = WarmCluster(RoundTrip);
        OpenWindow(cluster, cluster.Leader);
        foreach (Host host in cluster.Hosts) host.Burst(3000, applyMs: 0);
        cluster.Run(seconds: 0.06);
        Call[] others = [cluster.Leader.Put(), .. cluster.Leader.BurstForSecondMachine(20)];
        cluster.RunUntilCompleted(others);

        Assert.All(others, call => Assert.Equal(OperationOutcome.Applied, call.Outcome));
        Assert.InRange(others.Max(call => call.Took) / RoundTrip, 0, 1.2);
    }

    [Fact]
    public void Two_busy_state_machines_share_the_session_equally_and_leave_capacity_for_puts()
    {
        TimedCluster cluster = WarmCluster(RoundTrip);
        Host leader = cluster.Leader;
        (Call[] first, Call[] second) = (leader.Burst(4500, applyMs: 0), leader.BurstForSecondMachine(4500));
        cluster.Run(seconds: 0.55);
        Call put = leader.Put();
        cluster.RunUntilCompleted([put, .. first, .. second]);

        Assert.All([put, .. first, .. second], call => Assert.Equal(OperationOutcome.Applied, call.Outcome));
        Assert.InRange(put.Took / RoundTrip, 0, 1.2);
        Assert.InRange((first[^1].Took - second[^1].Took) / RoundTrip, -1.2, 1.2);
    }

    [Fact]
    public void Fast_commands_from_members_and_clients_are_not_rejected_when_commits_stall()
    {
        TimedCluster cluster = WarmCluster(TimeSpan.FromMilliseconds(10));
        Host leader = cluster.Leader;
        cluster.StallDisks(seconds: 1.2);
        Call[] calls = [.. cluster.Hosts.SelectMany(host => host.Burst(1000, applyMs: 0))];
        ReadOnlyMemory<byte> payload = Host.Work(0, applyMs: 0).Fill(0, 0, 0);
        for (int i = 0; i < 1000; i++) leader.Post(now => leader.Node.SubmitCommand(1, EntryKind.Command, payload, now));
        cluster.RunUntilCompleted(calls);

        Assert.All(calls, call => Assert.Equal(OperationOutcome.Applied, call.Outcome));
        Assert.Equal(1000, leader.Commands.Count(status => status == CommandStatus.Applied));
    }

    [Theory]
    [InlineData("leader")]
    [InlineData("follower")]
    public void Commands_with_a_slow_CanApply_wait_at_their_node_and_are_not_rejected(string at)
    {
        TimedCluster cluster = WarmCluster(TimeSpan.FromMilliseconds(10));
        Call[] calls = HostsAt(cluster, at)[0].Burst(900, applyMs: 0, checkMs: 3);
        cluster.RunUntilCompleted(calls);

        Assert.All(calls, call => Assert.Equal(OperationOutcome.Applied, call.Outcome));
    }

    [Theory]
    [InlineData("leader")]
    [InlineData("follower")]
    public void A_CanApply_that_suddenly_becomes_slow_causes_no_election_and_no_unknown_outcome(string at)
    {
        TimedCluster cluster = WarmCluster(TimeSpan.FromMilliseconds(10));
        Host host = HostsAt(cluster, at)[0];
        OpenWindow(cluster, host);
        (long term, int before) = (cluster.Term, cluster.Leader.Applied.Count);
        Call[] calls = host.Burst(900, applyMs: 0, checkMs: 3);
        cluster.RunUntilCompleted(calls);

        Assert.Equal(term, cluster.Term);
        Assert.Empty(calls.Select(call => call.Outcome).Except([OperationOutcome.Applied, OperationOutcome.Overloaded]));
        Assert.Equal(before + calls.Count(call => call.Outcome == OperationOutcome.Applied), cluster.Leader.Applied.Count);
    }

    [Theory]
    [InlineData("leader")]
    [InlineData("follower")]
    public void A_node_gives_up_its_large_window_when_other_nodes_start_to_send(string at)
    {
        TimedCluster cluster = WarmCluster(RoundTrip);
        Host first = HostsAt(cluster, at)[0];
        OpenWindow(cluster, first);
        Call[] ofFirst = first.Burst(3500, applyMs: 0);
        Call[] ofOthers = [.. cluster.Hosts.Where(host => host != first).SelectMany(host => host.Burst(2000, applyMs: 0))];
        TimeSpan settledAt = cluster.Now + (4 * RoundTrip);

        Assert.InRange(LargestBacklogUntil(cluster, () => cluster.Now >= settledAt), BacklogOfOneNode, BacklogInTransition + InternalEntries);
        Assert.InRange(LargestBacklogUntil(cluster, () => cluster.Now >= settledAt + (4 * RoundTrip)), 0, BacklogOfAllNodes + InternalEntries);
        cluster.RunUntilCompleted([.. ofFirst, .. ofOthers]);
        Assert.All([.. ofFirst, .. ofOthers], call => Assert.Equal(OperationOutcome.Applied, call.Outcome));
    }

    [Fact]
    public void An_idle_node_gives_up_its_large_window()
    {
        TimedCluster cluster = WarmCluster(RoundTrip);
        OpenWindow(cluster, cluster.Leader);
        cluster.Run(seconds: 1);
        Call[] calls = [.. cluster.Hosts.SelectMany(host => host.Burst(1000, applyMs: 0))];

        Assert.InRange(LargestBacklogUntil(cluster, () => calls.All(call => call.Outcome is not null)), 0, BacklogOfAllNodes + InternalEntries);
    }

    [Theory]
    [InlineData("leader", 5, BacklogOfOneNode)]
    [InlineData("follower", 5, BacklogOfOneNode)]
    [InlineData("all", 5, BacklogOfAllNodes)]
    [InlineData("all", 1, BacklogOfAllNodes)]
    [InlineData("all", 3, BacklogInTransition)]
    public void Commands_that_suddenly_become_slow_cause_no_election_and_no_unknown_outcome(string at, byte applyMs, int backlog)
    {
        TimedCluster cluster = WarmCluster(TimeSpan.FromMilliseconds(10));
        if (backlog != BacklogOfAllNodes) OpenWindow(cluster, HostsAt(cluster, at)[0]);
        (long term, int before) = (cluster.Term, cluster.Leader.Applied.Count);
        List<Call> calls = [.. HostsAt(cluster, at).SelectMany(host => host.Burst(2000, applyMs))];
        TimeSpan filledAt = cluster.Now + TimeSpan.FromMilliseconds(50);
        Assert.InRange(LargestBacklogUntil(cluster, () => cluster.Now >= filledAt), backlog * 3 / 4, backlog + InternalEntries);

        // New commands keep arriving at every member, and compete with the retries of those that are in the log.
        for (int i = 0; i < 50; i++)
        {
            cluster.Run(seconds: 0.1);
            calls.AddRange(cluster.Hosts.SelectMany(host => host.Burst(30, applyMs)));
        }

        cluster.Run(RequestTimeout.TotalSeconds);

        Assert.Equal(term, cluster.Term);
        Assert.Empty(calls.Select(call => call.Outcome).Except([OperationOutcome.Applied, OperationOutcome.Overloaded]));
        Assert.InRange(calls.Max(call => call.Took), TimeSpan.Zero, RequestTimeout);
        int applied = calls.Count(call => call.Outcome == OperationOutcome.Applied);
        Assert.All(cluster.Hosts, host => Assert.Equal(before + applied, host.Applied.Count));
    }

    [Fact]
    public void A_canceled_command_completes_in_the_same_pass_whether_it_is_in_flight_or_waiting()
    {
        TimedCluster cluster = WarmCluster(RoundTrip);
        Host leader = cluster.Leader;
        Call[] calls = leader.Burst(2000, applyMs: 0);
        leader.Post(_ => leader.Node.CancelOperation(calls[0].Token));
        leader.Post(_ => leader.Node.CancelOperation(calls[1500].Token));
        cluster.RunUntilCompleted(calls);

        Assert.Equal((OperationOutcome.Unknown, TimeSpan.Zero), (calls[0].Outcome!.Value, calls[0].Took));
        Assert.Equal((OperationOutcome.NoLeader, TimeSpan.Zero), (calls[1500].Outcome!.Value, calls[1500].Took));
        Assert.Equal(1998, calls.Count(call => call.Outcome == OperationOutcome.Applied));
        Assert.DoesNotContain(1500, leader.Applied);
    }

    /// <summary>Returns a cluster in which every member has a session, and has measured fast commands.</summary>
    private static TimedCluster WarmCluster(TimeSpan roundTrip)
    {
        var cluster = new TimedCluster(latency: roundTrip / 2, hasSecondMachine: true);
        cluster.RunUntilCompleted(cluster.Leader.BurstForSecondMachine(20));
        cluster.RunUntilCompleted([.. cluster.Hosts.SelectMany(host => host.Burst(20, applyMs: 0))]);
        cluster.Run(seconds: 0.5);
        return cluster;
    }

    /// <summary>Sends fast commands from one node only, until it has the largest window.</summary>
    private static void OpenWindow(TimedCluster cluster, Host host) => cluster.RunUntilCompleted(host.Burst(3000, applyMs: 0));

    /// <summary>Runs the cluster until a condition holds, and returns the largest number of entries that the leader had not applied.</summary>
    private static long LargestBacklogUntil(TimedCluster cluster, Func<bool> isDone)
    {
        (Host leader, long largest) = (cluster.Leader, 0);
        cluster.RunUntil(() =>
        {
            largest = Math.Max(largest, leader.Node.Raft.Log.LastIndex - leader.Node.AppliedIndex);
            return isDone();
        });
        return largest;
    }

    private static Host[] HostsAt(TimedCluster cluster, string at) => at == "all" ? cluster.Hosts : [at == "leader" ? cluster.Leader : cluster.Follower];
}
