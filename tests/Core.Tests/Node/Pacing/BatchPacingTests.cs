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
        _cluster.RunUntilAnswered(host.Burst(20, applyMs: 1));
        Call[] batches = [.. Enumerable.Range(0, 200).Select(_ => host.Batch(commands: 50, applyMs: 1))];
        _cluster.RunUntilAnswered(batches);

        Assert.Equal([OperationOutcome.Applied, OperationOutcome.Overloaded], batches.Select(batch => batch.Outcome).Distinct());
        Assert.InRange(batches.Count(batch => batch.Outcome == OperationOutcome.Applied), 30, 60);
    }

    [Fact]
    public void Single_commands_after_batches_are_not_mistaken_for_slow_ones()
    {
        Host leader = _cluster.Leader;
        _cluster.RunUntilAnswered([.. Enumerable.Range(0, 16).Select(_ => leader.Batch(commands: 50, applyMs: 1))]);
        Call[] calls = leader.Burst(1000, applyMs: 1);
        _cluster.RunUntilAnswered(calls);

        Assert.All(calls, call => Assert.Equal(OperationOutcome.Applied, call.Outcome));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_batch_that_would_block_the_event_loop_is_rejected_with_a_size_that_is_accepted(bool isAtLeader)
    {
        Host host = isAtLeader ? _cluster.Leader : _cluster.Follower;
        _cluster.RunUntilAnswered(host.Burst(20, applyMs: 20));
        long term = _cluster.Term;
        Call[] batches = [host.Batch(commands: 120, applyMs: 20), host.Batch(commands: 25, applyMs: 20)];
        _cluster.RunUntilAnswered(batches);

        Assert.Equal([OperationOutcome.Malformed, OperationOutcome.Applied], batches.Select(batch => batch.Outcome));
        Assert.Contains("Split it into batches of at most 25 commands", batches[0].Refusal!.Subject, StringComparison.Ordinal);
        Assert.Equal((term, 20 + 25), (_cluster.Term, host.Applied.Count));
    }

    [Theory]
    [InlineData(0, OperationOutcome.Applied)]
    [InlineData(6, OperationOutcome.Malformed)]
    public void After_a_slowdown_one_batch_is_tried_again_and_decides_about_the_next_ones(byte applyMs, OperationOutcome ofNext)
    {
        Host leader = _cluster.Leader;
        _cluster.RunUntilAnswered(leader.Burst(20, applyMs: 6));
        Assert.Equal(OperationOutcome.Malformed, OutcomeOf(leader.Batch(commands: 128, applyMs)));

        _cluster.Run(seconds: 11);
        Assert.Equal(OperationOutcome.Applied, OutcomeOf(leader.Batch(commands: 128, applyMs)));
        Assert.Equal(ofNext, OutcomeOf(leader.Batch(commands: 128, applyMs)));
    }

    [Fact]
    public void A_batch_that_is_always_too_slow_is_tried_less_and_less_often()
    {
        Host leader = _cluster.Leader;
        _cluster.RunUntilAnswered(leader.Burst(20, applyMs: 6));
        int accepted = 0;
        for (int i = 0; i < 7; i++)
        {
            _cluster.Run(seconds: 11);
            if (OutcomeOf(leader.Batch(commands: 128, applyMs: 6)) == OperationOutcome.Applied) accepted++;
        }

        Assert.InRange(accepted, 2, 3);
    }

    [Fact]
    public void One_fast_command_among_slow_ones_does_not_let_a_slow_batch_through()
    {
        Host leader = _cluster.Leader;
        _cluster.RunUntilAnswered([.. leader.Burst(20, applyMs: 20), .. leader.Burst(1, applyMs: 0)]);

        Assert.Equal(OperationOutcome.Malformed, OutcomeOf(leader.Batch(commands: 128, applyMs: 20)));
    }

    [Fact]
    public void The_first_batches_are_sent_one_at_a_time_until_their_cost_is_known()
    {
        Call[] batches = [.. Enumerable.Range(0, 8).Select(_ => _cluster.Leader.Batch(commands: 128, applyMs: 6))];
        _cluster.RunUntilAnswered(batches);

        Assert.DoesNotContain(batches, batch => batch.Outcome == OperationOutcome.Unknown);
        Assert.InRange(_cluster.Leader.Applied.Count, 128, 3 * 128);
    }

    [Fact]
    public void Batches_of_fast_commands_are_not_held_back()
    {
        Host leader = _cluster.Leader;
        _cluster.RunUntilAnswered(leader.Burst(20, applyMs: 0));
        Call[] batches = [.. Enumerable.Range(0, 125).Select(_ => leader.Batch(commands: 16, applyMs: 0))];
        _cluster.RunUntilAnswered(batches);

        Assert.All(batches, batch => Assert.Equal(OperationOutcome.Applied, batch.Outcome));
        Assert.InRange(batches[^1].Took / RoundTrip, 0, 1.5);
    }

    private OperationOutcome? OutcomeOf(Call call)
    {
        _cluster.RunUntilAnswered(call);
        return call.Outcome;
    }
}
