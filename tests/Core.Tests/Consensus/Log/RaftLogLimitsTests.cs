using System.Runtime.CompilerServices;
using DEngine.Core.Log;
using DEngine.Protocol.Log;
using static DEngine.Core.Tests.Raft.Decisions.ScriptedRaft;

namespace DEngine.Core.Tests.Log;

/// <summary>Covers the edge cases of the log's ring buffer.</summary>
public sealed class RaftLogLimitsTests
{
    /// <summary>Each entry counts for 34 bytes.</summary>
    [Theory]
    [InlineData(1, 9, 999, 3)]
    [InlineData(1, 2, 999, 2)]
    [InlineData(1, 9, 68, 2)]
    [InlineData(1, 9, 67, 1)]
    [InlineData(1, 9, 1, 1)]
    [InlineData(4, 9, 999, 0)]
    public void As_many_entries_fit_as_both_limits_allow_and_at_least_one_however_large(long from, int entriesMax, long bytesMax, int count) =>
        Assert.Equal((count, count * 34L), (LogOf(1, 1, 2).CountFitting(from, entriesMax, bytesMax, out long bytes), bytes));

    [Theory]
    [InlineData(1, false, -1)]
    [InlineData(2, true, 2)]
    [InlineData(3, true, 3)]
    [InlineData(4, false, -1)]
    public void A_term_is_known_from_the_base_to_the_last_entry(long index, bool isKnown, long term)
    {
        RaftLog log = LogOf(1, 2, 3);
        log.DropThrough(2);
        Assert.Equal((isKnown, term), (log.TryTermAt(index, out long found), found));
    }

    [Fact]
    public void A_ring_that_has_wrapped_grows_with_its_entries_in_order()
    {
        RaftLog log = LogOf(1, 1, 1);
        log.DropThrough(2);
        foreach (Entry entry in Entries(4, 2, 3, 4, 5)) log.Append(entry);
        Assert.Equal([1L, 2, 3, 4, 5], Enumerable.Range(3, 5).Select(index => log[index].Term));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_payload_of_a_dropped_or_truncated_entry_is_released(bool isDropped)
    {
        var log = new RaftLog();
        WeakReference payload = AppendPayload(log);
        if (isDropped) log.DropThrough(1);
        else log.TruncateFrom(1);
        GC.Collect();
        Assert.False(payload.IsAlive);
        Assert.Equal(0, log.Bytes);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference AppendPayload(RaftLog log)
    {
        byte[] payload = new byte[100];
        log.Append(new Entry(At(1, 1), EntryKind.Command, payload));
        return new WeakReference(payload);
    }

    private static RaftLog LogOf(params ReadOnlySpan<long> terms)
    {
        var log = new RaftLog(capacity: 4);
        foreach (Entry entry in Entries(1, terms)) log.Append(entry);
        return log;
    }
}
