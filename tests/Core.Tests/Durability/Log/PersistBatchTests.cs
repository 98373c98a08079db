using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Persistence;

public sealed class PersistBatchTests
{
    [Theory]
    [InlineData("vote", false, false, false)]
    [InlineData("cut", false, false, false)]
    [InlineData("drop", false, false, false)]
    [InlineData("recovery", false, false, false)]
    [InlineData("fill", false, false, false)]
    [InlineData("committed", true, false, false)]
    [InlineData("Noop", false, false, false)]
    [InlineData("Command", false, true, false)]
    [InlineData("RegisterSession", false, true, false)]
    [InlineData("Membership", false, false, true)]
    public void A_batch_reports_which_kinds_of_content_it_has(string part, bool isEmpty, bool hasCommands, bool hasMembership)
    {
        PersistBatch batch = Batches.Only(part);
        Assert.Equal((isEmpty, hasCommands, hasMembership), (batch.IsEmpty, batch.HasCommands, batch.HasMembership));
        batch.Add(Batches.Sized(4, kind: EntryKind.Noop));
        Assert.Equal((hasCommands, hasMembership), (batch.HasCommands, batch.HasMembership));
    }

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void An_entry_that_does_not_follow_the_last_one_is_rejected(long index) =>
        Assert.Throws<InvariantViolationException>(() => new PersistBatch().With(3).With(index));

    [Theory]
    [InlineData(8, 3, null)]
    [InlineData(7, 2, null)]
    [InlineData(6, 1, null)]
    [InlineData(5, 0, 5L)]
    [InlineData(2, 0, 2L)]
    public void A_truncation_removes_the_entries_of_the_batch_first_and_reaches_the_disk_only_if_none_is_left(long from, int left, long? onDisk)
    {
        PersistBatch batch = new PersistBatch().With(5, count: 3);
        batch.Truncate(from);
        Assert.Equal((left, onDisk), (batch.EntryCount, batch.TruncateFrom));
    }

    [Theory]
    [InlineData(4, 6)]
    [InlineData(6, 4)]
    public void The_lower_of_two_truncations_applies(long first, long second)
    {
        var batch = new PersistBatch();
        batch.Truncate(first);
        batch.Truncate(second);
        Assert.Equal(4, batch.TruncateFrom);
    }

    [Theory]
    [InlineData(5, false, false)]
    [InlineData(6, false, true)]
    [InlineData(7, true, true)]
    public void Truncated_entries_require_neither_free_space_nor_a_sync(long from, bool hasCommands, bool hasMembership)
    {
        var batch = new PersistBatch();
        batch.Add(new Entry(new LogPosition(1, 5), EntryKind.Membership, default));
        batch.Add(new Entry(new LogPosition(1, 6), EntryKind.Command, default));
        batch.Truncate(from);
        Assert.Equal((hasCommands, hasMembership), (batch.HasCommands, batch.HasMembership));
    }

    [Fact]
    public void A_batch_that_is_reset_is_like_a_new_one()
    {
        var batch = new PersistBatch
        {
            Ticket = 1,
            HardState = new HardState(2, new NodeId(1)),
            TruncateFrom = 3,
            RestartsAfter = 4,
            DropBefore = 5,
            Recovery = RecoveryReason.Damaged,
            FilledThrough = 6,
            LeavesFree = 7,
            FullBelow = 8,
            IsBesideSnapshot = true,
            Committed = 9,
        };
        batch.WithFills(1).With(3).Add(Batches.Sized(4, kind: EntryKind.Membership));
        batch.Reset();
        Assert.True(batch.IsEmpty);
        Assert.Equal([0, 0, 0, 0, 0, 0], new[] { batch.Ticket, batch.RestartsAfter, batch.FilledThrough, batch.LeavesFree, batch.FullBelow, batch.Committed });
        Assert.Equal((false, false, false), (batch.IsBesideSnapshot, batch.HasCommands, batch.HasMembership));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_batch_releases_the_payloads_that_it_no_longer_has(bool isCut)
    {
        PersistBatch batch = new PersistBatch().With(5);
        ReadOnlySpan<Entry> places = batch.Entries;
        if (isCut) batch.Truncate(5);
        else batch.Reset();
        Assert.True(places[0].Payload.IsEmpty);
    }
}
