using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;

namespace DEngine.Core.Tests.Client;

/// <summary>The lease under test has a TTL of 300 s. It was requested at 0 s and granted at 1 s.</summary>
public sealed class LeaseRenewalSchedulerTests
{
    private static readonly HistoryId Home = new(Backup: 0, Root: 1, Branch: 1);

    private readonly LeaseRenewalScheduler _scheduler = new(At(300), At(0), Home, At(1));

    [Fact]
    public void A_lease_counts_from_when_its_last_renewal_was_sent_even_while_the_next_ones_hang()
    {
        RunUntil(At(250));

        _scheduler.OnRenewed(sentAt: At(100), At(250));

        Assert.Equal(At(370), RunUntil(At(1000)).Single(step => step.Steps.HasFlag(LeaseSteps.Lose)).At);
    }

    [Fact]
    public void A_response_that_arrives_after_the_lease_is_lost_does_not_revive_it()
    {
        RunUntil(At(270));

        _scheduler.OnRenewed(sentAt: At(250), At(271));

        Assert.True(_scheduler.IsLost);
        Assert.Empty(RunUntil(At(1000)));
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(60, false)]
    public void A_late_renewal_goes_to_another_node_unless_responses_have_been_slow_before(int grantSeconds, bool leaves)
    {
        var scheduler = new LeaseRenewalScheduler(At(300), At(0), Home, At(grantSeconds));
        Assert.Equal(LeaseSteps.Renew, scheduler.Tick(At(100)));

        Assert.Equal(leaves, scheduler.Tick(At(150)).HasFlag(LeaseSteps.LeaveNode));
    }

    [Theory]
    [InlineData(26)]
    [InlineData(99)]
    public void The_scheduler_leaves_a_silent_node_in_time_although_the_grant_was_slow(int grantSeconds)
    {
        var scheduler = new LeaseRenewalScheduler(At(300), At(0), Home, At(grantSeconds));
        scheduler.Tick(At(100));
        scheduler.Tick(At(150));

        Assert.Equal(LeaseSteps.LeaveNode | LeaseSteps.Renew, scheduler.Tick(At(200)));
    }

    [Theory]
    [InlineData(0, 1, 1, false)]
    [InlineData(0, 0, 0, false)]
    [InlineData(0, 1, 2, true)]
    [InlineData(7, 0, 0, true)]
    [InlineData(7, 2, 2, true)]
    public void A_lease_is_lost_after_an_accepted_loss_or_a_restore(ulong backup, ulong root, ulong branch, bool isLost)
    {
        _scheduler.OnHistory(new HistoryId(backup, root, branch));
        _scheduler.Tick(At(2));

        Assert.Equal(isLost, _scheduler.IsLost);
    }

    [Fact]
    public void A_revocation_is_retried_for_longer_than_the_TTL_but_not_forever()
    {
        TimeSpan last = At(2);
        _scheduler.Release(last);
        Assert.Equal(LeaseSteps.Lose | LeaseSteps.Revoke, _scheduler.Tick(last));

        for (_scheduler.OnRevocationFailed(last); _scheduler.NextDeadline is { } next && next < At(86_400); _scheduler.OnRevocationFailed(last = next))
        {
            Assert.InRange(next - last, At(0.1), At(5));
            Assert.Equal(LeaseSteps.Revoke, _scheduler.Tick(next));
        }

        Assert.InRange(last, At(302), At(3600));
    }

    private static TimeSpan At(double seconds) => TimeSpan.FromSeconds(seconds);

    private List<(TimeSpan At, LeaseSteps Steps)> RunUntil(TimeSpan end)
    {
        List<(TimeSpan, LeaseSteps)> steps = [];
        while (_scheduler.NextDeadline is { } next && next <= end) steps.Add((next, _scheduler.Tick(next)));
        return steps;
    }
}
