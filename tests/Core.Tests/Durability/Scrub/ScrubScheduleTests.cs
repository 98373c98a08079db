using DEngine.Core.Scrub;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Scrub;

/// <summary>Covers when the scrub reads the next piece of the data on disk.</summary>
public sealed class ScrubScheduleTests
{
    private static readonly TimeSpan Start = TimeSpan.FromSeconds(100);
    private static readonly ScrubLimits Limits = new(BytesPerSecond: 1000, Interval: TimeSpan.FromSeconds(60), PieceBytes: 500);

    [Fact]
    public void Without_limits_nothing_is_ever_due() => Assert.Null(new ScrubSchedule(null, Start).NextAt);

    [Fact]
    public void Without_limits_there_is_no_step()
    {
        var schedule = new ScrubSchedule(null, Start);
        Assert.Throws<InvariantViolationException>(() => schedule.OnStep(ScrubStep.Nothing, Start));
        Assert.Equal((null, 0), (schedule.NextAt, schedule.PieceBytes));
    }

    [Fact]
    public void The_interval_counts_from_the_beginning_of_each_pass_even_of_a_late_one()
    {
        var schedule = new ScrubSchedule(Limits, TimeSpan.Zero);
        foreach ((int ends, int next) in ((int, int)[])[(61, 120), (125, 180), (300, 300), (301, 360)])
        {
            schedule.OnStep(ScrubStep.Nothing, TimeSpan.FromSeconds(ends));
            Assert.Equal(TimeSpan.FromSeconds(next), schedule.NextAt);
        }
    }

    [Fact]
    public void The_first_pass_begins_an_interval_after_startup_which_has_read_everything()
    {
        var schedule = new ScrubSchedule(Limits, Start);
        Assert.Equal(Start + TimeSpan.FromSeconds(60), schedule.NextAt);
    }

    [Fact]
    public void Each_piece_delays_the_next_in_proportion_to_its_size()
    {
        var schedule = new ScrubSchedule(Limits, Start);
        TimeSpan now = Start + TimeSpan.FromSeconds(60);
        schedule.OnStep(new ScrubStep(500, EndsPass: false), now);
        Assert.Equal(now + TimeSpan.FromMilliseconds(500), schedule.NextAt);
    }

    [Fact]
    public void The_next_pass_begins_an_interval_after_the_last_began_or_as_soon_as_that_is_done()
    {
        var schedule = new ScrubSchedule(Limits, Start);
        TimeSpan begins = Start + TimeSpan.FromSeconds(60);
        schedule.OnStep(new ScrubStep(0, EndsPass: true), begins + TimeSpan.FromSeconds(5));
        Assert.Equal(begins + TimeSpan.FromSeconds(60), schedule.NextAt);

        TimeSpan late = begins + TimeSpan.FromSeconds(200);
        schedule.OnStep(new ScrubStep(1000, EndsPass: true), late);
        Assert.Equal(late + TimeSpan.FromSeconds(1), schedule.NextAt);
    }

    [Fact]
    public void Limits_out_of_range_are_rejected()
    {
        Assert.Throws<ArgumentOutOfRangeException>(() => new ScrubSchedule(Limits with { BytesPerSecond = 0 }, Start));
        Assert.Throws<ArgumentOutOfRangeException>(() => new ScrubSchedule(Limits with { Interval = TimeSpan.Zero }, Start));
        Assert.Throws<ArgumentOutOfRangeException>(() => new ScrubSchedule(Limits with { PieceBytes = 0 }, Start));
    }
}
