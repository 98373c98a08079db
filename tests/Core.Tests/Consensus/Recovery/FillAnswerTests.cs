using DEngine.Core.Log;
using DEngine.Core.Recovery;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Recovery;

/// <summary>A peer that can read 3:6 to 3:8 after a gap in its own log is asked for the entries before one of them (Y5).</summary>
public sealed class FillAnswerTests
{
    private static readonly LogPiece[] Pieces = [new([Noop(6), Noop(7), Noop(8)])];

    [Theory]
    [InlineData(3, 6)]
    [InlineData(2, 7)]
    [InlineData(3, 10)]
    public void A_peer_that_knows_nothing_before_an_entry_does_not_respond(long term, long index) =>
        Assert.False(LogFill.TryCreateResponse(new FillRequest(new LogPosition(term, index), 1), new RaftLog(), Pieces, 1000, [], out _));

    [Theory]
    [InlineData(1, 1000, 2, 0)]
    [InlineData(1, 0, 1, 3)]
    [InlineData(8, 1000, 0, 3)]
    public void A_response_has_an_entry_however_small_the_limit_or_names_the_preceding_position(long from, long bytesMax, int count, long termBefore)
    {
        List<Entry> entries = [];
        Assert.True(
            LogFill.TryCreateResponse(new FillRequest(new LogPosition(3, 8), from), new RaftLog(), Pieces, bytesMax, entries, out LogPosition previous));
        Assert.Equal((count, termBefore, 7L - count), (entries.Count, previous.Term, previous.Index));
    }

    private static Entry Noop(long index) => new(new LogPosition(3, index), EntryKind.Noop, new byte[1]);
}
