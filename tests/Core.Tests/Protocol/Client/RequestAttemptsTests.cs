using DEngine.Protocol.Client;

namespace DEngine.Core.Tests.Client;

/// <summary>A request without a session is retried only while it is certain that it has not been executed.</summary>
public sealed class RequestAttemptsTests
{
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(5);

    [Theory]
    [InlineData(true, AttemptStep.Unknown)]
    [InlineData(false, AttemptStep.Again)]
    internal void A_request_that_got_no_response_is_retried_only_if_it_changes_nothing(bool changes, AttemptStep expected) =>
        Assert.Equal(expected, new RequestAttempts(3, changes, first: 0, Deadline).After(AttemptEnd.Broken));

    [Fact]
    public void Endpoints_are_tried_in_turn_with_a_pause_after_each_round()
    {
        var tries = new RequestAttempts(3, changes: true, first: 2, Deadline);
        var asked = new List<(int Endpoint, AttemptStep Step)>();
        for (int i = 0; i < 4; i++) asked.Add((tries.Endpoint, tries.After(i % 2 == 0 ? AttemptEnd.Refused : AttemptEnd.NotSent)));
        Assert.Equal([(2, AttemptStep.Again), (0, AttemptStep.Again), (1, AttemptStep.AgainLater), (2, AttemptStep.Again)], asked);
    }

    [Fact]
    public void A_node_that_a_response_names_is_tried_without_a_pause()
    {
        var tries = new RequestAttempts(1, changes: true, first: 0, Deadline);
        Assert.Equal(AttemptStep.AgainLater, tries.After(AttemptEnd.Refused));
        Assert.Equal(AttemptStep.Again, tries.After(AttemptEnd.Refused, namesAnother: true));
    }

    [Fact]
    public void An_endpoint_that_hangs_leaves_time_for_the_others()
    {
        var tries = new RequestAttempts(3, changes: true, first: 0, TimeSpan.FromSeconds(1.5));
        Assert.Equal(TimeSpan.FromSeconds(0.75), tries.PatienceWith(TimeSpan.Zero));
        tries.After(AttemptEnd.NotSent);
        Assert.Equal(TimeSpan.FromSeconds(0.5), tries.PatienceWith(TimeSpan.FromSeconds(0.5)));
        Assert.Equal(TimeSpan.FromSeconds(1), new RequestAttempts(3, changes: true, first: 0, TimeSpan.FromMinutes(1)).PatienceWith(TimeSpan.Zero));
    }

    [Fact]
    public void A_long_timeout_allows_for_a_slow_network_path()
    {
        var tries = new RequestAttempts(1, changes: true, first: 0, TimeSpan.FromSeconds(40));
        TimeSpan now = TimeSpan.Zero;
        while (tries.MayBegin(now) && tries.PatienceWith(now) is { TotalSeconds: > 0.1 and < 5 } timeout)
        {
            now += timeout;
            tries.After(AttemptEnd.NotSent);
        }

        Assert.InRange(tries.PatienceWith(now).TotalSeconds, 5, 20);
    }

    [Fact]
    public void No_attempt_begins_at_the_deadline_and_a_response_ends_the_attempts()
    {
        var tries = new RequestAttempts(2, changes: true, first: 0, Deadline);
        Assert.True(tries.MayBegin(Deadline - new TimeSpan(1)));
        Assert.False(tries.MayBegin(Deadline));
        Assert.Equal(AttemptStep.Done, tries.After(AttemptEnd.Answered));
    }
}
