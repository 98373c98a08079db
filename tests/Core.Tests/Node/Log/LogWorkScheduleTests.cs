using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Persistence;

/// <summary>Covers when log work is due, when it measures free space, and how it ends.</summary>
public sealed class LogWorkScheduleTests : IDisposable
{
    private static readonly TimeSpan Now = TimeSpan.FromSeconds(100);
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Tick = TimeSpan.FromTicks(1);
    private static readonly LogWorkOptions Options = new() { FullRetryInterval = Second, RoomMarginBytes = 0 };

    private readonly FreeSpaceLog _log = new() { FreeSpace = 10_000 };

    [Fact]
    public void Options_out_of_range_are_rejected()
    {
        LogWorkOptions[] wrong =
        [
            Options with { FullRetryInterval = TimeSpan.Zero },
            Options with { WriteBytesMax = 0 },
            Options with { RoomLookBytes = 0 },
            Options with { RoomMarginBytes = -1 },
            Options with { Scrub = new ScrubLimits(0, Second, 1) },
        ];
        Assert.All(wrong, options => Assert.Throws<ArgumentOutOfRangeException>(options.Validate));
        Assert.All(wrong, options => Assert.Throws<ArgumentOutOfRangeException>(() => Begin(options)));
        Assert.Throws<ArgumentNullException>(() => Begin(null!));
        Assert.Throws<ArgumentNullException>(() => Begin(Options).Add(null!));
        (Options with { FullRetryInterval = Tick, WriteBytesMax = 1, RoomLookBytes = 1 }).Validate();
    }

    /// <summary>The next measurement of free space is due after eight times the retry interval for a full device.</summary>
    [Theory]
    [InlineData(true, 0, null)]
    [InlineData(true, 20, 20)]
    [InlineData(false, 0, 8)]
    [InlineData(false, 3, 3)]
    [InlineData(false, 20, 8)]
    public void The_next_step_is_due_with_the_next_sync_or_the_next_free_space_check_of_a_device_with_a_limit(
        bool isBoundless, int flushSeconds, int? dueSeconds)
    {
        _log.IsBoundless = isBoundless;
        LogWork work = Written(Options with { Flush = flushSeconds == 0 ? null : new FlushLimits(5, flushSeconds * Second, 9) });
        Assert.Equal(Now + (dueSeconds * Second), work.NextAt);
        if (work.NextAt is not { } due) return;
        Assert.Equal((false, true), (work.IsDue(due - Tick), work.IsDue(due)));
    }

    [Fact]
    public void A_sync_is_due_immediately_at_the_threshold_but_not_when_the_work_is_over()
    {
        LogWork work = Written(Options with { Flush = new FlushLimits(1, Second, 9) });
        Assert.Equal((true, 1), (work.IsDue(Now), work.BufferedEntries));
        work.BeginStop();
        Assert.False(work.IsDue(Now));
        Assert.Null(work.NextAt);
    }

    [Fact]
    public void A_group_that_has_reached_its_limit_exactly_takes_no_further_batch()
    {
        LogWork work = Begin(Options with { WriteBytesMax = 200 });
        for (int i = 1; i <= 3; i++) work.Add(new PersistBatch { Ticket = i }.With(i));
        Assert.Equal((2, 1), (work.Step(Now).Ticket, work.Waiting));
    }

    [Fact]
    public void A_log_becomes_full_and_has_free_space_again_without_a_write()
    {
        LogWork work = Written(Options);
        _log.FreeSpace = 999;
        work.Step(Now + (8 * Second) - Tick);
        Assert.False(work.IsFull);
        Assert.Equal(default, work.Step(Now + (8 * Second)));
        Assert.True(work.IsFull);
        Assert.Equal(Now + (9 * Second), work.NextAt);
        _log.FreeSpace = 1000;
        work.Step(Now + (9 * Second));
        Assert.False(work.IsFull);
    }

    [Theory]
    [InlineData(100, null, 10_000)]
    [InlineData(1000, null, 8900)]
    [InlineData(100, 2L, 9800)]
    public void Free_space_is_measured_again_after_a_long_write_and_after_a_drop(int size, long? drop, long free)
    {
        LogWork work = Written(Options with { RoomLookBytes = 1000 });
        work.Add(new PersistBatch { Ticket = 2, DropBefore = drop }.With(2, size: size));
        work.Step(Now);
        Assert.Equal((free, drop ?? 0), (work.FreeBytes, work.DroppedBefore));
    }

    [Fact]
    public void The_log_is_scrubbed_at_the_configured_rate_until_the_work_stops()
    {
        Assert.False(Begin(Options).IsScrubDue(TimeSpan.MaxValue));
        LogWork work = Begin(Options with { Scrub = new ScrubLimits(BytesPerSecond: 100, 60 * Second, PieceBytes: 300) });
        TimeSpan due = Now + (60 * Second);
        Assert.Equal((false, true), (work.IsScrubDue(due - Tick), work.IsScrubDue(due)));
        Assert.Equal(300, work.Scrub(due).Bytes);
        Assert.Equal(due + (3 * Second), work.NextScrubAt);
        work.BeginStop();
        Assert.Null(work.NextScrubAt);
    }

    [Fact]
    public void Nothing_is_added_after_a_stop_and_nothing_is_finished_before_it()
    {
        LogWork work = Written(Options);
        Assert.Throws<InvariantViolationException>(() => work.Add(new PersistBatch { Ticket = 1 }));
        Assert.Throws<InvariantViolationException>(() => work.Finish());
        work.BeginStop();
        Assert.Throws<InvariantViolationException>(() => work.Add(new PersistBatch { Ticket = 2 }));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Finish_returns_whether_there_was_space_for_the_final_record(bool isRejected)
    {
        LogWork work = Begin(Options);
        _log.RejectsFinish = isRejected;
        work.BeginStop(committed: 1);
        Assert.Equal(!isRejected, work.Finish());
        Assert.Equal([1], _log.Committed);
    }

    [Fact]
    public void A_stop_that_gives_up_does_not_write_the_commit_index()
    {
        LogWork work = Begin(Options);
        work.Add(new PersistBatch { Ticket = 1 }.With(1, size: 20_000));
        work.BeginStop(committed: 1);
        work.Step(Now);
        Assert.True(work.Finish());
        Assert.Equal(["stop"], _log.Calls);
    }

    public void Dispose() => _log.Dispose();

    private LogWork Begin(LogWorkOptions options) => new(_log, options, Now);

    private LogWork Written(LogWorkOptions options)
    {
        LogWork work = Begin(options);
        work.Add(new PersistBatch { Ticket = 1, FullBelow = 1000 }.With(1));
        work.Step(Now);
        return work;
    }
}
