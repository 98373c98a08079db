using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Persistence;

/// <summary>Covers how a batch that exceeds the write limit is split into parts, each of which is one write. By default an entry has 100 bytes.</summary>
public sealed class LogPartsTests
{
    private readonly LogParts _parts = new();

    [Theory]
    [InlineData(300, true)]
    [InlineData(299, false)]
    public void A_batch_within_the_limit_is_written_as_it_is(long bytesMax, bool isWhole)
    {
        PersistBatch batch = new PersistBatch().WithFills(1).With(5, count: 2);
        _parts.Begin(batch, bytesMax);
        Assert.Equal(isWhole, ReferenceEquals(batch, _parts.Current));
        Assert.Equal(isWhole ? 300 : 100, _parts.CurrentBytes);
    }

    [Fact]
    public void The_truncation_goes_with_the_first_entries_and_the_end_of_the_recovery_with_the_last() => Assert.Equal(
        ["200: drop 2, term 3, cut 20, restart after 19, 20..21", "200: 22..23", "100: 24..24, recovered, committed 21"],
        Split(Everything().With(20, count: 5)));

    [Fact]
    public void Repaired_entries_come_first_and_the_last_of_them_ends_the_recovery() => Assert.Equal(
        [
            "200: drop 2, term 3, fill 5..6, through 25", "100: fill 7..7, recovered, through 25, closes the gap", "200: cut 20, restart after 19, 20..21",
            "100: 22..22, committed 21",
        ],
        Split(Everything().WithFills(5, count: 3).With(20, count: 3)));

    [Fact]
    public void Without_new_entries_the_last_repaired_entries_carry_the_truncation_and_the_commit_index() => Assert.Equal(
        [
            "200: drop 2, term 3, fill 5..6, through 25", "200: fill 7..8, through 25",
            "100: fill 9..9, cut 20, restart after 19, recovered, through 25, committed 21",
        ],
        Split(Everything().WithFills(5, count: 5)));

    [Fact]
    public void An_entry_beyond_the_limit_is_a_part_of_its_own() => Assert.Equal(
        ["500: fill 1..1", "500: fill 2..2, closes the gap", "500: 5..5", "500: 6..6"],
        Split(new PersistBatch().WithFills(1, count: 2, size: 500).With(5, count: 2, size: 500)));

    [Theory]
    [InlineData(true, 1, 3)]
    [InlineData(true, 2, 1)]
    [InlineData(false, 1, 1)]
    public void Only_the_same_batch_with_the_same_ticket_resumes_where_it_stopped(bool isSame, long ticket, long next)
    {
        PersistBatch batch = new PersistBatch { Ticket = 1 }.With(1, count: 5);
        _parts.Begin(batch, 200);
        _parts.OnWritten();
        if (!isSame) batch = new PersistBatch().With(1, count: 5);
        batch.Ticket = ticket;
        _parts.Begin(batch, 200);
        Assert.Equal(next, _parts.Current.Entries[0].Index);
    }

    [Fact]
    public void Nothing_remains_of_a_forgotten_batch()
    {
        _parts.Begin(new PersistBatch().WithFills(1).With(5, count: 2), 200);
        Assert.True(_parts.ClosesGap);
        _parts.Forget();
        Assert.True(_parts.IsDone);
        Assert.True(_parts.Current.IsEmpty);
        Assert.Equal(["100: 9..9"], Split(new PersistBatch().With(9)));
    }

    private static PersistBatch Everything() => new()
    {
        DropBefore = 2,
        HardState = new HardState(3, new NodeId(1)),
        TruncateFrom = 20,
        RestartsAfter = 19,
        Recovery = RecoveryReason.None,
        FilledThrough = 25,
        Committed = 21,
    };

    private List<string> Split(PersistBatch batch)
    {
        List<string> writes = [];
        for (_parts.Begin(batch, 200); !_parts.IsDone; _parts.OnWritten())
        {
            PersistBatch part = _parts.Current;
            List<string> words = [.. FreeSpaceLog.DescribeContents(part)];
            if (part.FilledThrough > 0) words.Add($"through {part.FilledThrough}");
            if (part.Committed > 0) words.Add($"committed {part.Committed}");
            if (_parts.ClosesGap) words.Add("closes the gap");
            writes.Add($"{_parts.CurrentBytes}: {string.Join(", ", words)}");
        }

        return writes;
    }
}
