using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Tests.Persistence;

/// <summary>
/// A truncation ("cut") removes the end of the log, and a drop removes its start. Both free disk space, so they may be written before an
/// earlier batch that waits for space. These tests cover when they may overtake such a batch (D7, D9).
/// </summary>
public sealed class LogWorkOvertakingTests : IDisposable
{
    private const int TooLong = 1000;

    private readonly FreeSpaceLog _log = new() { FreeSpace = 500 };
    private readonly LogWork _work;

    public LogWorkOvertakingTests() => _work = new LogWork(_log, new LogWorkOptions { RoomMarginBytes = 0 }, TimeSpan.Zero);

    [Theory]
    [InlineData(5, "cut 5 | cut 5 | sync")]
    [InlineData(6, "cut 6 | cut 6 | sync")]
    [InlineData(7, "")]
    public void A_truncation_overtakes_only_batches_that_it_removes_entirely(long from, string calls) =>
        Assert.Equal(calls, Step(Stuck(), new PersistBatch { TruncateFrom = from }));

    [Fact]
    public void The_furthest_truncation_overtakes_with_the_newest_vote_that_precedes_it()
    {
        string calls = Step(
            new PersistBatch { HardState = new HardState(2, default) }.With(6, size: TooLong),
            new PersistBatch { HardState = new HardState(3, default), TruncateFrom = 6 },
            new PersistBatch { TruncateFrom = 1, RestartsAfter = 9 },
            new PersistBatch { HardState = new HardState(4, default) });
        Assert.Equal("term 3, cut 1, restart after 9 | cut 1, restart after 9 | term 4 | sync", calls);
    }

    [Fact]
    public void No_truncation_overtakes_a_repair() => Assert.Equal("", Step(Stuck(), new PersistBatch().WithFills(3), new PersistBatch { TruncateFrom = 1 }));

    [Fact]
    public void No_truncation_overtakes_the_end_of_a_recovery() =>
        Assert.Equal("", Step(Stuck(), new PersistBatch { Recovery = RecoveryReason.None }, new PersistBatch { TruncateFrom = 1 }));

    [Fact]
    public void A_truncation_that_also_finds_no_free_space_leaves_every_batch_waiting()
    {
        _log.RejectsCuts = true;
        Assert.Equal("", Step(Stuck(), new PersistBatch { TruncateFrom = 1 }));
        Assert.Equal(2, _work.Waiting);
    }

    [Theory]
    [InlineData(6, "drop 5 | drop 5, cut 6 | cut 6 | sync")]
    [InlineData(5, "drop 5 | drop 5, cut 5 | cut 5 | sync")]
    [InlineData(4, "drop 5 | cut 4 | cut 4 | sync")]
    public void A_truncation_includes_the_drop_of_a_batch_that_it_overtakes_unless_the_drop_is_beyond_it(long from, string calls) =>
        Assert.Equal(calls, Step(Stuck(), new PersistBatch { DropBefore = 5 }, new PersistBatch { TruncateFrom = from }));

    [Theory]
    [InlineData(6, "drop 6")]
    [InlineData(7, "drop 6 | cut 6 | drop 7 | sync")]
    public void The_truncation_of_the_first_batch_is_written_early_only_to_let_a_drop_go_further(long drop, string calls) =>
        Assert.Equal(calls, Step(new PersistBatch { TruncateFrom = 6 }.With(31, size: TooLong), new PersistBatch { DropBefore = drop }));

    [Fact]
    public void A_drop_overtakes_no_repair_of_the_entries_that_it_drops() =>
        Assert.Equal("drop 3", Step(new PersistBatch().WithFills(3).With(6, size: TooLong), new PersistBatch { DropBefore = 9 }));

    [Fact]
    public void The_furthest_drop_overtakes_and_the_space_that_it_frees_is_known_immediately()
    {
        _log.SpaceFreedByDrop = 100;
        Assert.Equal("drop 5", Step(Stuck(), new PersistBatch { DropBefore = 5 }, new PersistBatch { DropBefore = 3 }));
        Assert.Equal((5, 600), (_work.DroppedBefore, _work.FreeBytes));
    }

    [Fact]
    public void A_rejected_drop_has_dropped_nothing()
    {
        _log.RejectsDrops = true;
        Assert.Equal("", Step(Stuck(), new PersistBatch { DropBefore = 5 }));
        Assert.Equal(0, _work.DroppedBefore);
    }

    [Fact]
    public void A_batch_that_frees_no_space_does_not_bring_the_next_attempt_forward()
    {
        Step(Stuck());
        _work.Add(new PersistBatch { Ticket = 2 }.With(7));
        Assert.False(_work.IsDue(TimeSpan.Zero));
    }

    public void Dispose() => _log.Dispose();

    private static PersistBatch Stuck() => new PersistBatch().With(6, size: TooLong);

    private string Step(params PersistBatch[] batches)
    {
        for (int i = 0; i < batches.Length; i++)
        {
            batches[i].Ticket = i + 1;
            _work.Add(batches[i]);
        }

        _work.Step(TimeSpan.Zero);
        return string.Join(" | ", _log.Calls);
    }
}
