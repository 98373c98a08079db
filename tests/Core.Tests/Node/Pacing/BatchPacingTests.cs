using DEngine.Protocol.Client;
using static DEngine.Core.Tests.Pacing.TimedCluster;

namespace DEngine.Core.Tests.Pacing;

/// <summary>A batch is paced by the time of all its commands. All times are simulated.</summary>
public sealed class BatchPacingTests
{
    private static readonly TimeSpan RoundTrip = TimeSpan.FromMilliseconds(20);

    private readonly TimedCluster _cluster = new(latency: RoundTrip / 2, hasIdentities: true);

    public BatchPacingTests() => _cluster.Run(seconds: 2);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_burst_of_batches_after_single_commands_causes_no_unknown_outcome(bool isAtLeader)
    {
        Host host = isAtLeader ? _cluster.Leader : _cluster.Follower;
        _cluster.RunUntilCompleted(host.Burst(20, applyMs: 1));
        Call[] batches = [.. Enumerable.Range(0, 200).Select(_ => host.Batch(commands: 50, applyMs: 1))];
        _cluster.RunUntilCompleted(batches);

        Assert.Equal([OperationOutcome.Applied, OperationOutcome.Overloaded], batches.Select(batch => batch.Outcome).Distinct());
        Assert.InRange(batches.Count(batch => batch.Outcome == OperationOutcome.Applied), 30, 60);
    }

    [Fact]
    public void Single_commands_after_batches_are_not_mistaken_for_slow_ones()
    {
        Host leader = _cluster.Leader;
        _cluster.RunUntilCompleted([.. Enumerable.Range(0, 16).Select(_ => leader.Batch(commands: 50, applyMs: 1))]);
        Call[] calls = leader.Burst(1000, applyMs: 1);
        _cluster.RunUntilCompleted(calls);

        Assert.All(calls, call => Assert.Equal(OperationOutcome.Applied, call.Outcome));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Slow_single_commands_never_get_a_fast_batch_rejected(bool isAtLeader)
    {
        Host host = isAtLeader ? _cluster.Leader : _cluster.Follower;
        _cluster.RunUntilCompleted(host.Burst(20, applyMs: 6));

        Assert.Equal(OperationOutcome.Applied, OutcomeOf(host.Batch(commands: 128, applyMs: 0)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Fast_batches_that_suddenly_take_2_ms_per_command_get_exact_outcomes(bool isAtLeader)
    {
        Host host = isAtLeader ? _cluster.Leader : _cluster.Follower;
        _cluster.RunUntilCompleted([.. Enumerable.Range(0, 64).Select(_ => host.Batch(commands: 128, applyMs: 0))]);
        long term = _cluster.Term;
        Call[] batches = [.. Enumerable.Range(0, 64).Select(_ => host.Batch(commands: 128, applyMs: 2))];
        _cluster.RunUntilCompleted(batches);

        Assert.Equal([OperationOutcome.Applied, OperationOutcome.Overloaded], batches.Select(batch => batch.Outcome).Distinct());
        Assert.Equal(term, _cluster.Term);
    }

    [Fact]
    public void Two_state_machines_share_the_limit_on_commands_in_flight()
    {
        var cluster = new TimedCluster(latency: RoundTrip / 2, hasIdentities: true, hasSecondMachine: true);
        cluster.Run(seconds: 2);
        Call[] Send(byte applyMs) => [.. Enumerable.Range(0, 64).Select(number => cluster.Leader.Batch(128, applyMs, number % 2 == 0 ? "work" : "second"))];
        cluster.RunUntilCompleted(Send(applyMs: 0));
        Call[] batches = Send(applyMs: 2);
        cluster.RunUntilCompleted(batches);

        Assert.DoesNotContain(batches, batch => batch.Outcome == OperationOutcome.Unknown);
    }

    [Fact]
    public void The_first_batches_are_sent_one_at_a_time_until_their_cost_is_known()
    {
        Call[] batches = [.. Enumerable.Range(0, 8).Select(_ => _cluster.Leader.Batch(commands: 128, applyMs: 6))];
        _cluster.RunUntilCompleted(batches);

        Assert.Equal([OperationOutcome.Applied, OperationOutcome.Overloaded], batches.Select(batch => batch.Outcome).Distinct());
    }

    [Fact]
    public void Batches_of_fast_commands_are_not_held_back()
    {
        Host leader = _cluster.Leader;
        _cluster.RunUntilCompleted([.. Enumerable.Range(0, 120).Select(_ => leader.Batch(commands: 16, applyMs: 0))]);
        Call[] batches = [.. Enumerable.Range(0, 120).Select(_ => leader.Batch(commands: 16, applyMs: 0))];
        _cluster.RunUntilCompleted(batches);

        Assert.All(batches, batch => Assert.Equal(OperationOutcome.Applied, batch.Outcome));
        Assert.InRange(batches[^1].Took / RoundTrip, 0, 1.5);
    }

    private OperationOutcome? OutcomeOf(Call call)
    {
        _cluster.RunUntilCompleted(call);
        return call.Outcome;
    }
}
