using DEngine.Core.Log;
using DEngine.Core.Recovery;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Raft.Decisions.ScriptedRaft;

namespace DEngine.Core.Tests.Recovery;

/// <summary>
/// Covers how a gap that corruption has left in the log is repaired, from its upper end downward. The entries come from the peers' responses
/// and from pieces, which are ranges of entries in the node's own log that are still readable (Y5).
/// </summary>
public sealed class GapClosingTests
{
    [Fact]
    public void Entries_are_requested_from_after_the_logs_end_and_from_its_start_if_its_end_was_superseded()
    {
        RaftLog log = LogOf(1, 1, 1);
        LogFill fill = FillBefore(Entries(6, 3, 3));
        Assert.Equal(new FillRequest(At(3, 6), 4), fill.CreateRequest(log));
        Assert.Equal(FillProgress.None, fill.Take(new FillAnswer(At(3, 6), At(2, 5), 0), [], log));
        Assert.Equal(FillProgress.Some, fill.Take(new FillAnswer(At(3, 6), At(2, 3), 2), Entries(4, 2, 2), log));
        Assert.Equal(new FillRequest(At(2, 4), 1), fill.CreateRequest(log));
        Assert.Equal(FillProgress.None, fill.Take(new FillAnswer(At(3, 6), At(2, 3), 2), Entries(4, 2, 2), log));
        Assert.Equal(FillProgress.Complete, fill.Take(new FillAnswer(At(2, 4), At(1, 1), 2), Entries(2, 1, 2), log));
        Assert.Equal([At(2, 3), At(2, 4), At(2, 5)], fill.GetEntriesToRestore(log).Select(entry => entry.Position));
        Assert.Equal([At(3, 6), At(3, 7)], fill.EntriesAfterGap.Select(entry => entry.Position));
    }

    [Theory]
    [InlineData(1, nameof(FillProgress.Complete))]
    [InlineData(2, nameof(FillProgress.Impossible))]
    [InlineData(0, nameof(FillProgress.Some))]
    public void A_response_that_reaches_the_snapshot_is_conclusive_only_if_it_knows_the_preceding_term(long previousTerm, string progress)
    {
        var response = new FillAnswer(At(3, 5), At(previousTerm, 3), 1);
        Assert.Equal(progress, FillBefore(Entries(5, 3)).Take(response, Entries(4, 2), new RaftLog(start: At(1, 3))).ToString());
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(2, 1)]
    [InlineData(3, 0)]
    public void If_nothing_is_missing_the_entry_before_the_gap_is_restored_unless_it_is_compacted(long compacted, int count)
    {
        RaftLog log = LogOf(1, 1, 1);
        if (compacted > 0) log.DropThrough(compacted);
        Assert.Equal(Enumerable.Repeat(At(1, 3), count), FillBefore(Entries(4, 1)).GetEntriesToRestore(log).Select(entry => entry.Position));
    }

    [Fact]
    public void A_piece_is_used_down_to_the_first_entry_that_the_log_has()
    {
        RaftLog log = LogOf(1, 1, 1);
        LogFill fill = FillBefore(Entries(6, 3), new LogPiece(Entries(2, 1, 1, 2, 2, 3)));
        Assert.Equal(FillProgress.Complete, fill.Take(new FillAnswer(At(3, 6), At(0, 5), 0), [], log));
        Assert.Equal([At(2, 4), At(2, 5)], fill.GetEntriesToRestore(log).Select(entry => entry.Position));
    }

    [Fact]
    public void A_response_reports_that_nothing_precedes_the_first_entry_and_holds_nothing_from_an_earlier_response()
    {
        List<Entry> entries = [.. Entries(7, 1)];
        Assert.True(LogFill.TryCreateResponse(new FillRequest(At(1, 1), 1), LogOf(1), [], 1000, entries, out LogPosition previous));
        Assert.Equal((0, LogPosition.Origin), (entries.Count, previous));
    }

    [Fact]
    public void A_piece_provides_an_entry_that_the_log_has_compacted()
    {
        List<Entry> entries = [];
        Assert.True(
            LogFill.TryCreateResponse(new FillRequest(At(1, 3), 1), new RaftLog(start: At(1, 3)), [new LogPiece(Entries(2, 1, 1))], 1000, entries, out _));
        Assert.Equal(At(1, 2), Assert.Single(entries).Position);
    }

    private static LogFill FillBefore(Entry[] end, params LogPiece[] pieces) => new(pieces, new LogPiece(end));

    private static RaftLog LogOf(params ReadOnlySpan<long> terms)
    {
        var log = new RaftLog();
        foreach (Entry entry in Entries(1, terms)) log.Append(entry);
        return log;
    }
}
