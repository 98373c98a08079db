using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using static DEngine.Core.Tests.Pacing.TimedCluster;

namespace DEngine.Core.Tests.Pacing;

/// <summary>Slow commands cause no change of leader and no unknown outcome. All times are simulated.</summary>
public sealed class SlowCommandTests
{
    private readonly TimedCluster _cluster = new();

    public static TheoryData<string, bool, byte, byte> Bursts()
    {
        TheoryData<string, bool, byte, byte> bursts = [];
        foreach (string at in (string[])["leader", "follower", "all"])
        {
            bursts.Add(at, false, 5, 0);
            bursts.Add(at, true, 5, 0);
            bursts.Add(at, false, 60, 0);
            bursts.Add(at, false, 0, 5);
        }

        return bursts;
    }

    [Theory]
    [MemberData(nameof(Bursts))]
    public void A_burst_causes_no_election_and_no_unknown_outcome(string at, bool afterQuickCommands, byte applyMs, byte checkMs)
    {
        Host[] hosts = at == "all" ? _cluster.Hosts : [at == "leader" ? _cluster.Leader : _cluster.Follower];
        if (afterQuickCommands) _cluster.RunUntilCompleted(hosts[0].Burst(100, applyMs: 0));
        (long term, int before) = (_cluster.Term, _cluster.Leader.Applied.Count);

        Call[] calls = [.. hosts.SelectMany(host => host.Burst(1000 / hosts.Length, applyMs, checkMs))];
        _cluster.RunUntilCompleted(calls);
        _cluster.Run(seconds: 3);

        Assert.Equal(term, _cluster.Term);
        Assert.Empty(calls.Select(call => call.Outcome).Except([OperationOutcome.Applied, OperationOutcome.Overloaded]));
        int applied = calls.Count(call => call.Outcome == OperationOutcome.Applied);
        Assert.InRange(applied, 2000 / (applyMs + checkMs), 1000);
        Assert.All(_cluster.Hosts, host => Assert.Equal(before + applied, host.Applied.Count));
    }

    [Fact]
    public void Commands_that_cannot_be_applied_in_time_are_rejected_as_soon_as_their_cost_is_known()
    {
        Call[] first = _cluster.Follower.Burst(5000, applyMs: 5);
        _cluster.Run(seconds: 0.15);
        Assert.InRange(first.Count(call => call.Outcome == OperationOutcome.Overloaded), 4000, 4600);

        Call[] next = _cluster.Follower.Burst(100, applyMs: 5);
        _cluster.Run(seconds: 0.04);
        Assert.Equal(OperationOutcome.Overloaded, next[^1].Outcome);
    }

    [Fact]
    public void Quick_commands_are_all_applied_in_order_although_the_first_was_slow()
    {
        Host host = _cluster.Follower;
        Call[] calls = [host.Submit(Host.Work(-1, applyMs: 200)), .. host.Burst(5000, applyMs: 0)];
        _cluster.RunUntilCompleted(calls);

        Assert.All(calls, call => Assert.Equal(OperationOutcome.Applied, call.Outcome));
        Assert.Equal(Enumerable.Range(-1, 5001), _cluster.Leader.Applied);
    }

    [Fact]
    public void The_store_does_not_wait_for_a_state_machines_backlog()
    {
        _cluster.Leader.Burst(1000, applyMs: 5);
        _cluster.Run(seconds: 0.5);
        Call put = _cluster.Leader.Put();
        _cluster.RunUntilCompleted(put);

        Assert.Equal(OperationOutcome.Applied, put.Outcome);
        Assert.InRange(put.Took.TotalSeconds, 0, 0.5);
    }

    [Fact]
    public void Commands_of_the_store_do_not_each_read_the_clock()
    {
        Host leader = _cluster.Leader;
        _cluster.RunUntilCompleted([.. Enumerable.Range(0, 1000).Select(_ => leader.Put())]);
        Assert.InRange(leader.ClockReadings, 0, 100);
    }

    [Fact]
    public void A_waiting_command_that_is_cancelled_or_stopped_is_never_applied()
    {
        Host host = _cluster.Follower;
        Call[] calls = host.Burst(300, applyMs: 5);
        host.Post(_ => host.Node.CancelOperation(calls[50].Token));
        _cluster.RunUntilCompleted(calls[100]);
        host.Post(host.Node.BeginStopping);
        _cluster.Run(seconds: 2);

        Assert.Equal(OperationOutcome.NoLeader, calls[50].Outcome);
        Assert.Equal(OperationOutcome.NoLeader, calls[^1].Outcome);
        Assert.All(calls, call => Assert.NotNull(call.Outcome));
        Assert.DoesNotContain(_cluster.Leader.Applied, number => calls[number].Outcome == OperationOutcome.NoLeader);
    }

    [Fact]
    public void Commands_that_wait_for_a_leader_are_not_reported_as_overloaded()
    {
        foreach (Host host in _cluster.Hosts) host.IsCutOff = true;
        _cluster.Run(seconds: 3);
        Call[] lost = _cluster.Hosts[0].Burst(100, applyMs: 0);
        _cluster.Run(seconds: 3);
        Call[] late = _cluster.Hosts[0].Burst(100, applyMs: 0);
        _cluster.RunUntilCompleted(lost);
        foreach (Host host in _cluster.Hosts) host.IsCutOff = false;
        _cluster.RunUntilCompleted(late);

        Assert.All(lost, call => Assert.Equal((OperationOutcome.NoLeader, RequestTimeout), (call.Outcome!.Value, call.Took)));
        Assert.All(late, call => Assert.Equal(OperationOutcome.Applied, call.Outcome));
    }

    [Fact]
    public void A_leader_rejects_the_backlog_of_a_sender_that_does_not_pace_itself()
    {
        Host leader = _cluster.Leader;
        _cluster.RunUntilCompleted(leader.Burst(20, applyMs: 5));
        long term = _cluster.Term;
        ReadOnlyMemory<byte> payload = Host.Work(0, applyMs: 5).Fill(0, 0, 0);
        for (int i = 0; i < 1000; i++) leader.Post(now => leader.Node.SubmitCommand(1, EntryKind.Command, payload, now));
        _cluster.Run(seconds: 2);

        Assert.Equal((term, 1000), (_cluster.Term, leader.Commands.Count));
        Assert.Equal([CommandStatus.Overloaded, CommandStatus.Applied], leader.Commands.Distinct());
    }
}
