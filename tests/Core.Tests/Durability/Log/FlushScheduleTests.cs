using DEngine.Core.Persistence;

namespace DEngine.Core.Tests.Persistence;

public sealed class FlushScheduleTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly FlushSchedule _schedule = new(new FlushLimits(Threshold: 3, Second, BufferedEntriesMax: 5));

    [Theory]
    [InlineData("vote", true)]
    [InlineData("recovery", true)]
    [InlineData("Membership", true)]
    [InlineData("Command", false)]
    [InlineData("Noop", false)]
    [InlineData("cut", false)]
    [InlineData("drop", false)]
    public void A_promise_is_synced_before_it_is_acknowledged_whatever_is_written_after_it(string part, bool isPromise)
    {
        _schedule.OnWritten(Batches.Only(part), Second);
        Assert.Equal(isPromise, _schedule.MustSyncFirst);
        _schedule.OnWritten(Batches.Only("Command"), Second);
        Assert.Equal(isPromise, _schedule.MustSyncFirst);
    }

    [Theory]
    [InlineData(2, false, false)]
    [InlineData(3, true, false)]
    [InlineData(4, true, false)]
    [InlineData(5, true, true)]
    public void Entries_call_for_a_sync_at_the_threshold_and_wait_for_it_at_the_limit(int entries, bool isDue, bool mustSyncFirst)
    {
        _schedule.OnWritten(new PersistBatch().With(1), Second);
        _schedule.OnWritten(new PersistBatch().With(2, entries - 1), Second);
        Assert.Equal((entries, isDue, mustSyncFirst), (_schedule.BufferedEntries, _schedule.IsDue(Second), _schedule.MustSyncFirst));
    }

    [Fact]
    public void The_interval_runs_from_the_oldest_write_that_is_not_synced()
    {
        _schedule.OnWritten(Batches.Only("Command"), Second);
        _schedule.OnWritten(Batches.Only("Command"), 1.5 * Second);
        Assert.Equal(2 * Second, _schedule.Deadline);
        Assert.False(_schedule.IsDue((2 * Second) - TimeSpan.FromTicks(1)));
        Assert.True(_schedule.IsDue(2 * Second));
    }

    [Fact]
    public void A_sync_resets_the_schedule()
    {
        _schedule.OnWritten(Batches.Only("vote").With(1, 5), Second);
        _schedule.OnSynced();
        Assert.Equal((false, false, false, 0), (_schedule.IsDirty, _schedule.MustSyncFirst, _schedule.IsDue(9 * Second), _schedule.BufferedEntries));
        Assert.Null(_schedule.Deadline);
        _schedule.OnWritten(Batches.Only("Command"), 9 * Second);
        Assert.False(_schedule.MustSyncFirst);
        Assert.Equal(10 * Second, _schedule.Deadline);
    }

    [Fact]
    public void In_disk_first_mode_a_sync_is_due_immediately_after_every_write_and_not_otherwise()
    {
        var schedule = new FlushSchedule(null);
        Assert.Equal((false, false), (schedule.MustSyncFirst, schedule.IsDue(Second)));
        schedule.OnWritten(Batches.Only("Command"), Second);
        Assert.Equal((true, true), (schedule.MustSyncFirst, schedule.IsDue(Second)));
    }
}
