using DEngine.Protocol.Client;
using static DEngine.Core.Tests.Pacing.TimedCluster;

namespace DEngine.Core.Tests.Pacing;

/// <summary>Fast commands use most of the session's window, and callers still get exact outcomes if they become slow. All times are simulated.</summary>
public sealed class CommandWindowTests
{
    /// <summary>The worst backlog, as the state machine guide states it.</summary>
    private const int BacklogMax = 896;

    private static readonly TimeSpan RoundTrip = TimeSpan.FromMilliseconds(100);

    [Theory]
    [InlineData("leader", 1)]
    [InlineData("follower", 2)]
    public void Fast_commands_are_applied_at_more_than_800_per_window(string at, int roundTripsPerCommand)
    {
        TimedCluster cluster = WarmCluster(RoundTrip);
        Call[] calls = HostsAt(cluster, at)[0].Burst(8000, applyMs: 0);
        cluster.RunUntilAnswered(calls);

        Assert.All(calls, call => Assert.Equal(OperationOutcome.Applied, call.Outcome));
        Assert.InRange(calls[^1].Took / RoundTrip / roundTripsPerCommand, 0, 10);
    }

    [Fact]
    public void A_busy_state_machine_leaves_room_in_the_session_for_other_writes()
    {
        TimedCluster cluster = WarmCluster(RoundTrip);
        cluster.Leader.Burst(5000, applyMs: 0);
        Call[] puts = [.. Enumerable.Range(0, 100).Select(_ => cluster.Leader.Put())];
        cluster.RunUntilAnswered(puts);

        Assert.All(puts, put => Assert.Equal(OperationOutcome.Applied, put.Outcome));
        Assert.InRange(puts[^1].Took / RoundTrip, 0, 1.2);
    }

    [Fact]
    public void Full_windows_at_all_members_share_one_backlog_and_no_fast_command_is_rejected()
    {
        TimedCluster cluster = WarmCluster(RoundTrip);
        Host leader = cluster.Leader;
        Call[] calls = [.. cluster.Hosts.SelectMany(host => host.Burst(3000, applyMs: 0))];
        long backlog = 0;
        cluster.RunUntil(() =>
        {
            backlog = Math.Max(backlog, leader.Node.Raft.Log.LastIndex - leader.Node.AppliedIndex);
            return calls.All(call => call.Outcome is not null);
        });

        Assert.All(calls, call => Assert.Equal(OperationOutcome.Applied, call.Outcome));

        // The log also has a few entries of the nodes themselves.
        Assert.InRange(backlog, BacklogMax, BacklogMax + 10);
    }

    [Theory]
    [InlineData("leader", 5)]
    [InlineData("follower", 5)]
    [InlineData("all", 5)]
    [InlineData("all", 1)]
    public void Commands_that_suddenly_become_slow_cause_no_election_and_no_unknown_outcome(string at, byte applyMs)
    {
        TimedCluster cluster = WarmCluster(TimeSpan.FromMilliseconds(10));
        (long term, int before) = (cluster.Term, cluster.Leader.Applied.Count);
        List<Call> calls = [.. HostsAt(cluster, at).SelectMany(host => host.Burst(2000, applyMs))];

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
        Assert.InRange(applied, BacklogMax, calls.Count);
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
        cluster.RunUntilAnswered(calls);

        Assert.Equal((OperationOutcome.Unknown, TimeSpan.Zero), (calls[0].Outcome!.Value, calls[0].Took));
        Assert.Equal((OperationOutcome.NoLeader, TimeSpan.Zero), (calls[1500].Outcome!.Value, calls[1500].Took));
        Assert.Equal(1998, calls.Count(call => call.Outcome == OperationOutcome.Applied));
        Assert.DoesNotContain(1500, leader.Applied);
    }

    /// <summary>Returns a cluster in which every member has a session, and has measured fast commands.</summary>
    private static TimedCluster WarmCluster(TimeSpan roundTrip)
    {
        var cluster = new TimedCluster(latency: roundTrip / 2);
        cluster.RunUntilAnswered([.. cluster.Hosts.SelectMany(host => host.Burst(20, applyMs: 0))]);
        cluster.Run(seconds: 0.5);
        return cluster;
    }

    private static Host[] HostsAt(TimedCluster cluster, string at) => at == "all" ? cluster.Hosts : [at == "leader" ? cluster.Leader : cluster.Follower];
}
