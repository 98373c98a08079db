using DEngine.Core.Log;
using DEngine.Core.Recovery;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Raft.Recovery;

/// <summary>
/// Corruption can leave a gap in a log, followed by pieces, which are ranges of entries that are still readable. The node fills the gap with
/// its peers' entries, working backward from the anchor, which is the first known entry after the gap (Y5).
/// </summary>
public sealed class LogRepairTests
{
    [Fact]
    public void A_complete_log_fills_the_gap_in_one_response()
    {
        RaftLog log = Log(1, 1, 1);
        var fill = Fill(Piece(6, 3, 3));
        Assert.Equal(FillProgress.Complete, Respond(fill, log, Log(1, 1, 1, 1, 2, 3, 3)));
        Assert.Equal([new LogPosition(1, 4), new LogPosition(2, 5)], fill.GetEntriesToRestore(log).Select(entry => entry.Position));
    }

    [Fact]
    public void Two_peers_with_incomplete_logs_fill_the_gap_together()
    {
        RaftLog log = Log(1, 1, 1);
        var fill = Fill(Piece(6, 3, 3));

        // One has lost entries 2 to 4, the other everything from entry 6 on.
        Assert.Equal(FillProgress.None, Respond(fill, log, Log(1, 1, 1, 1, 2)));
        Assert.Equal(FillProgress.Some, Respond(fill, log, Log(1), Piece(5, 2, 3, 3)));
        Assert.Equal(FillProgress.Complete, Respond(fill, log, Log(1, 1, 1, 1, 2)));
        Assert.Equal([new LogPosition(1, 4), new LogPosition(2, 5)], fill.GetEntriesToRestore(log).Select(entry => entry.Position));
    }

    [Fact]
    public void Within_a_term_a_peer_that_has_lost_the_next_entry_fills_the_gap()
    {
        RaftLog log = Log(1, 1, 1);
        var fill = Fill(Piece(5, 1, 1));
        Assert.Equal(FillProgress.Complete, Respond(fill, log, Log(1), Piece(4, 1)));
        Assert.Equal([new LogPosition(1, 4)], fill.GetEntriesToRestore(log).Select(entry => entry.Position));
        Assert.Equal(FillProgress.Complete, Respond(Fill(Piece(5, 1, 1)), log, Log(1, 1, 1, 1)));
    }

    [Fact]
    public void A_peer_with_a_different_entry_at_the_anchor_index_does_not_respond()
    {
        var fill = Fill(Piece(6, 3, 3));
        RaftLog other = Log(1, 1, 1, 1, 1, 2, 2);
        Assert.False(LogFill.TryCreateResponse(fill.CreateRequest(Log(1, 1, 1)), other, [], long.MaxValue, [], out _));
    }

    /// <summary>The lost entries may also have replaced entries before the gap.</summary>
    [Fact]
    public void Superseded_entries_before_the_gap_are_replaced()
    {
        RaftLog log = Log(1, 1, 1, 1);
        var fill = Fill(Piece(6, 3));
        RaftLog peer = Log(1, 1, 2, 2, 2, 3);
        Assert.Equal(FillProgress.Some, Respond(fill, log, peer));
        Assert.Equal(FillProgress.Complete, Respond(fill, log, peer));
        Assert.Equal([new LogPosition(2, 3), new LogPosition(2, 4), new LogPosition(2, 5)], fill.GetEntriesToRestore(log).Select(entry => entry.Position));
    }

    [Fact]
    public void A_gap_without_entries_is_closed_by_the_entry_before_it()
    {
        RaftLog log = Log(1, 1, 1);
        var fill = Fill(Piece(4, 2));
        Assert.Equal(FillProgress.Complete, Respond(fill, log, Log(1, 1, 1, 2)));
        Assert.Equal(new LogPosition(1, 3), Assert.Single(fill.GetEntriesToRestore(log)).Position);
    }

    [Fact]
    public void A_late_response_to_an_earlier_request_makes_no_progress()
    {
        RaftLog log = Log(1, 1, 1);
        var fill = Fill(Piece(6, 3, 3));
        FillRequest first = fill.CreateRequest(log);
        Assert.Equal(FillProgress.Some, Respond(fill, log, Log(1), Piece(5, 2, 3, 3)));
        var late = new List<Entry>();
        Assert.True(LogFill.TryCreateResponse(first, Log(1, 1, 1, 1, 2, 3), [], long.MaxValue, late, out LogPosition previous));
        Assert.Equal(FillProgress.None, fill.Take(new FillAnswer(first.Anchor, previous, late.Count), late.ToArray(), log));
    }

    [Fact]
    public void A_response_is_as_large_as_the_limit_allows_and_the_rest_is_requested_again()
    {
        RaftLog log = Log(1);
        long[] terms = [.. Enumerable.Repeat(1L, 50)];
        var fill = Fill(Piece(51, 2));
        int rounds = 0;
        while (Respond(fill, log, Log([.. terms, 2]), null, bytesMax: 7 * Entry.HeaderSize) != FillProgress.Complete) rounds++;
        Assert.Equal(6, rounds);
        Assert.Equal(49, fill.GetEntriesToRestore(log).Count);
    }

    [Fact]
    public void A_gap_that_a_snapshot_has_overtaken_is_not_filled()
    {
        var log = new RaftLog(4, new LogPosition(2, 3));
        var fill = Fill(Piece(5, 3));
        Assert.Equal(FillProgress.Impossible, Respond(fill, log, Log(1, 1, 1, 1, 3)));
    }

    /// <summary>Every node has lost two entries, and no entry is lost on all of them.</summary>
    [Fact]
    public void Entries_between_gaps_are_used_both_locally_and_by_peers()
    {
        RaftLog log = Log(1, 1);
        var fill = Fill(Piece(4, 1, 2, 2), Piece(8, 3));
        RaftLog peer = Log(1, 1, 1, 1);
        LogPiece peersPiece = Piece(6, 2, 2, 3);
        Assert.Equal(FillProgress.Some, Respond(fill, log, peer, peersPiece));
        Assert.Equal(new LogPosition(1, 4), fill.CreateRequest(log).Anchor);
        Assert.Equal(FillProgress.Complete, Respond(fill, log, peer, peersPiece));
        Assert.Equal([(1, 3), (1, 4), (2, 5), (2, 6), (2, 7)], fill.GetEntriesToRestore(log).Select(entry => (entry.Term, entry.Index)));
        Assert.Equal([8], fill.EntriesAfterGap.Select(entry => entry.Index));
    }

    private static LogFill Fill(params LogPiece[] pieces) => new(pieces, pieces[^1]);

    private static FillProgress Respond(LogFill fill, RaftLog log, RaftLog peer, LogPiece? peersPiece = null, long bytesMax = long.MaxValue)
    {
        FillRequest request = fill.CreateRequest(log);
        var entries = new List<Entry>();
        if (!LogFill.TryCreateResponse(request, peer, peersPiece is null ? [] : [peersPiece], bytesMax, entries, out LogPosition previous))
            return FillProgress.None;
        return fill.Take(new FillAnswer(request.Anchor, previous, entries.Count), entries.ToArray(), log);
    }

    private static RaftLog Log(params long[] terms)
    {
        var log = new RaftLog(4);
        foreach (Entry entry in EntriesFrom(1, terms)) log.Append(entry);
        return log;
    }

    private static LogPiece Piece(long first, params long[] terms) => new(EntriesFrom(first, terms));

    private static List<Entry> EntriesFrom(long first, params long[] terms) =>
        [.. terms.Select((term, i) => new Entry(new LogPosition(term, first + i), EntryKind.Noop, default))];
}
